#include "watch/watcher_table.hpp"

namespace kvstore::watch {

using State = Watcher::State;

void WatcherTable::place(Watcher& watcher, State state, std::int64_t next) {
  leave(watcher);
  watcher.state = state;
  watcher.next = next;
  enter(watcher);
}

void WatcherTable::leave(Watcher& watcher) {
  if (watcher.state == State::gone) return;
  --size_;
  if (watcher.state == State::live) return live_.erase(watcher);
  --slow_;
  --watcher.stream.behind;
  if (watcher.state == State::behind) behind_.erase({watcher.next, &watcher});
  if (watcher.state == State::reading) reading_.erase({watcher.next, &watcher});
  if (watcher.state == State::waiting) waiting_.erase({watcher.next, &watcher});
}

void WatcherTable::enter(Watcher& watcher) {
  if (watcher.state == State::gone) return;
  ++size_;
  if (watcher.state == State::live) return live_.insert(watcher);
  ++slow_;
  ++watcher.stream.behind;
  if (watcher.state == State::behind) behind_.emplace(watcher.next, &watcher);
  if (watcher.state == State::reading) reading_.emplace(watcher.next, &watcher);
  if (watcher.state == State::waiting) waiting_.emplace(watcher.next, &watcher);
}

std::vector<Watcher*> WatcherTable::live_on_deletion(const mvcc::KeyRange& range) const {
  std::vector<Watcher*> found;
  live_.find(range, [&](const auto& node) {
    if (!node.subscription->wants_deletions) return;
    found.insert(found.end(), node.members.begin(), node.members.end());
  });
  return found;
}

std::vector<Watcher*> WatcherTable::all_live() const {
  std::vector<Watcher*> found;
  live_.find(mvcc::KeyRange{"", std::nullopt}, [&](const auto& node) {
    found.insert(found.end(), node.members.begin(), node.members.end());
  });
  return found;
}

}  // namespace kvstore::watch
