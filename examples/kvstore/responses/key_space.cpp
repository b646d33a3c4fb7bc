#include "responses/key_space.hpp"

#include <algorithm>
#include <optional>

#include "state_machine/ranges.hpp"

namespace kvstore {

using mvcc::KeyRange;
using mvcc::KeyValueView;
using raftkit::Result;

namespace {

Result<void> scan_at(const mvcc::View& view,
                     std::int64_t revision,
                     const KeyRange& range,
                     const mvcc::Visitor& visit,
                     const mvcc::Pace& pace) {
  if (!range.is_single) return view.scan(range, revision, visit, pace);
  pace();
  const auto found = view.get(range.begin, revision);
  if (!found) return found.error();
  if (*found) visit((*found)->view());
  return {};
}

}  // namespace

void KeySpace::add_deletion(const std::string& key, const std::string& range_end) {
  const KeyRange range = range_of(key, range_end);
  for (auto put = puts_.lower_bound(key); put != puts_.end() && range.is_before_end(*put);)
    put = puts_.erase(put);
  deletions_.emplace_back(key, range_end);
}

KeySpace KeySpace::within(const KeyRange& range) const {
  KeySpace part(revision_);
  for (auto put = puts_.lower_bound(range.begin); put != puts_.end() && range.is_before_end(*put);)
    part.puts_.insert(*put++);
  for (const auto& [key, range_end] : deletions_) {
    if (range.contains(key) || range_of(key, range_end).contains(range.begin))
      part.deletions_.emplace_back(key, range_end);
  }
  return part;
}

std::size_t KeySpace::bytes() const {
  std::size_t sum = 0;
  for (const std::string& key : puts_)
    sum += key.size();
  for (const auto& [key, range_end] : deletions_)
    sum += key.size() + range_end.size();
  return sum;
}

bool KeySpace::is_changed(std::string_view key) const {
  return puts_.contains(key) || std::ranges::any_of(deletions_, [&](const auto& each) {
           return range_of(each.first, each.second).contains(key);
         });
}

Result<void> KeySpace::scan(const mvcc::View& view,
                            const KeyRange& range,
                            const mvcc::Visitor& visit,
                            const mvcc::Pace& pace) const {
  if (puts_.empty() && deletions_.empty()) return scan_at(view, revision_, range, visit, pace);
  Result<void> outcome;
  bool goes_on = true;
  auto put = puts_.lower_bound(range.begin);
  const auto show_puts_before = [&](std::optional<std::string_view> key) {
    for (; goes_on && put != puts_.end() && range.is_before_end(*put) && (!key || *put < *key);
         ++put) {
      const auto written = view.version(*put, revision_ + 1);
      if (!written) outcome = written.error();
      goes_on = written && (!*written || visit((*written)->view()));
    }
  };
  const auto show = [&](const KeyValueView& version) {
    show_puts_before(version.key);
    if (goes_on && !is_changed(version.key)) goes_on = visit(version);
    return goes_on;
  };
  if (auto scanned = scan_at(view, revision_, range, show, pace); !scanned) return scanned;
  show_puts_before(std::nullopt);
  return outcome;
}

}  // namespace kvstore
