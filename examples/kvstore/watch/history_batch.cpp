#include "watch/history_batch.hpp"

#include <algorithm>
#include <utility>

#include "watch/change_cursor.hpp"

namespace kvstore::watch {

using mvcc::Change;
using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

namespace {

// The limit on the events of one revision. Clients cannot decode more than 2 GiB.
constexpr std::size_t kMaxBytes = std::size_t{1} << 30;
// The limit on the distinct messages of one batch. The remaining watchers wait for a later batch.
constexpr std::size_t kMaxBuiltBytes = std::size_t{4} << 20;

}  // namespace

HistoryBatch::HistoryBatch(const History& history,
                           std::vector<LaggingWatcher>& lagging,
                           std::size_t bytes)
    : view_(*history.view),
      oldest_(history.oldest),
      lagging_(lagging),
      matcher_(index_),
      wanted_bytes_(bytes),
      begin_(view_.revision() + 1),
      end_(0) {
  for (LaggingWatcher& each : lagging_) {
    each.end = each.next < oldest_ ? each.next : view_.revision() + 1;
    if (each.end <= each.next) continue;
    begin_ = std::min(begin_, each.next);
    index_.insert(each);
  }
  end_ = begin_;
}

Result<void> HistoryBatch::read(std::optional<std::size_t> max_memory) {
  max_memory_ = max_memory;
  std::vector<mvcc::KeyRange> ranges;
  for (const LaggingWatcher& each : lagging_) {
    if (each.subscription->wants_deletions) ranges.push_back(each.subscription->range());
  }
  ChangeCursor changes(view_, begin_, std::move(ranges));
  auto next = changes.revision();
  // Versions of kvstore without watches also removed the changes of the compacted revision, so the
  // watcher would silently miss it. Revisions 0 and 1 have no changes.
  if (next && begin_ == oldest_ && oldest_ > 1 && *next != begin_) {
    const auto imported = view_.database().get(mvcc::kImportedKey, view_.snapshot());
    if (!imported) return imported.error();
    if (*imported != mvcc::encode_number(static_cast<std::uint64_t>(begin_)))
      return Error(Errc::not_found, "the changes of the compacted revision were removed");
  }
  for (; next && *next; next = changes.revision()) {
    const std::int64_t revision = **next;
    if (revision >= begin_ + kMaxRevisions || bytes_ >= wanted_bytes_) break;
    auto added =
        changes.read(revision, [&](const Change& change) { return add(revision, change); });
    if (!added) return added;
  }
  if (!next) return next.error();
  end_ = next->value_or(view_.revision() + 1);
  return {};
}

Result<void> HistoryBatch::add(std::int64_t revision, const Change& change) {
  const bool is_deletion = change.kind == Change::Kind::erase;
  const Forms forms = matcher_.add(change.key, is_deletion, events_.size());
  if (!forms.with_previous && !forms.without_previous) return {};
  const auto event = find(revision, change, forms.with_previous);
  if (!event) return event.error();
  const bool is_gone = event->is_deletion() && !is_deletion;
  const EncodedEvent& encoded = events_.emplace_back(*event, is_gone ? Forms() : forms);
  bytes_ += encoded.bytes(false).size() + encoded.bytes(true).size();
  if (bytes_ > kMaxBytes) return Error(Errc::out_of_space, "a revision has too many events");
  // Each event is copied into a message.
  if (max_memory_ && 2 * bytes_ + events_.capacity() * sizeof(EncodedEvent) > *max_memory_)
    return Errc::overloaded;
  return {};
}

Result<mvcc::Event> HistoryBatch::find(std::int64_t revision,
                                       const Change& change,
                                       bool with_previous) const {
  const auto version = [&](std::int64_t written) -> Result<std::optional<mvcc::KeyValue>> {
    auto found = view_.version(change.key, written);
    // A version that the compacted revision superseded is gone, even if that revision also wrote
    // it.
    const bool may_be_gone = revision <= oldest_;
    if (found && !*found && !may_be_gone)
      return view_.database().corruption("a version of a key is missing from the history");
    if (found && *found) {
      if (auto loaded = load_value(view_.values(), **found); !loaded) return loaded.error();
    }
    return found;
  };
  mvcc::Event event;
  event.now.key = change.key;
  event.now.info.mod_revision = revision;
  if (change.kind == Change::Kind::put) {
    auto now = version(revision);
    if (!now) return std::move(now).error();
    if (*now) event.now = **std::move(now);
  }
  // What the compacted revision superseded is gone for clients, even while the view still has it.
  if (with_previous && change.previous != 0 && revision > oldest_) {
    auto previous = version(change.previous);
    if (!previous) return std::move(previous).error();
    event.previous = *std::move(previous);
  }
  return event;
}

std::span<const std::uint32_t> HistoryBatch::wanted(const LaggingWatcher& watcher,
                                                    std::span<const std::uint32_t> events) const {
  const auto find = [&](std::int64_t revision) {
    return std::partition_point(events.begin(), events.end(), [&](std::uint32_t number) {
      return events_[number].revision() < revision;
    });
  };
  const auto first = find(watcher.next);
  return {first, std::max(first, find(std::min(watcher.end, end_)))};
}

void HistoryBatch::build_responses(ResponseBuilder& builder) {
  std::vector<const LaggingWatcher*> left;
  matcher_.for_each([&](const auto& node, std::span<const std::uint32_t> events) {
    for (LaggingWatcher* each : node.members) {
      const auto chosen = wanted(*each, events);
      if (chosen.empty()) continue;
      if (builder.built_bytes() > kMaxBuiltBytes) {
        left.push_back(each);
      } else {
        each->messages = builder.build(events_, chosen, *each->subscription);
      }
    }
  });
  std::sort(left.begin(), left.end());
  for (LaggingWatcher& each : lagging_) {
    if (std::binary_search(left.begin(), left.end(), &each)) continue;
    each.next = std::max(each.next, std::min(each.end, end_));
  }
}

}  // namespace kvstore::watch
