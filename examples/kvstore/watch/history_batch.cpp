#include "watch/history_batch.hpp"

#include <algorithm>
#include <utility>

#include "state_machine/field_encoding.hpp"
#include "watch/change_cursor.hpp"

namespace kvstore::watch {

using mvcc::Change;
using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

namespace {

// The limit on the distinct messages of one batch. The remaining watchers wait for a later batch.
constexpr std::size_t kMaxBuiltBytes = std::size_t{4} << 20;

}  // namespace

Result<std::optional<mvcc::Event>> find_event(const mvcc::View& view,
                                              std::int64_t oldest,
                                              std::int64_t revision,
                                              const Change& change,
                                              bool with_previous) {
  const auto version = [&](std::int64_t written) -> Result<std::optional<mvcc::KeyValue>> {
    if (const mvcc::RecordedPut* put = change.recorded) {
      const auto known = written == change.previous ? put->replaced : put->now;
      if (known) return std::optional<mvcc::KeyValue>(*known);
    }
    auto found = view.version(change.key, written);
    // A version that the compacted revision superseded is gone, even if that revision also wrote
    // it.
    const bool may_be_gone = revision <= oldest;
    if (found && !*found && !may_be_gone)
      return view.database().corruption("a version of a key is missing from the history");
    return found;
  };
  std::optional<mvcc::Event> event(std::in_place);
  event->now.key = change.key;
  event->now.info.mod_revision = revision;
  if (change.kind == Change::Kind::put) {
    auto now = version(revision);
    if (!now) return std::move(now).error();
    if (!*now) return std::optional<mvcc::Event>();
    event->now = **std::move(now);
  }
  // What the compacted revision superseded is gone for clients, even while the view still has it.
  if (with_previous && change.previous != 0 && revision > oldest) {
    auto previous = version(change.previous);
    if (!previous) return std::move(previous).error();
    event->previous = *std::move(previous);
  }
  return event;
}

HistoryBatch::HistoryBatch(const History& history,
                           std::vector<LaggingWatcher>& lagging,
                           const Sizes& sizes)
    : shared_view_(history.view),
      view_(*history.view),
      oldest_(history.oldest),
      lagging_(lagging),
      matcher_(index_),
      sizes_(sizes),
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

Result<void> HistoryBatch::read() {
  std::vector<mvcc::KeyRange> ranges;
  for (const LaggingWatcher& each : lagging_) {
    if (each.subscription->wants_deletions) ranges.push_back(each.subscription->range());
  }
  ChangeCursor changes(view_, begin_, std::move(ranges));
  changes.limit_memory(sizes_.max_sorted_bytes);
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
    if (revision >= begin_ + kMaxRevisions || bytes_ >= sizes_.wanted_bytes) break;
    revision_bytes_ = 0;
    auto added =
        changes.read(revision, [&](const Change& change) { return add(revision, change); });
    if (!added) return added;
    if (!large_) continue;
    surveys_ = changes.surveys();
    break;
  }
  if (!next) return next.error();
  end_ = next->value_or(view_.revision() + 1);
  return {};
}

Result<void> HistoryBatch::add(std::int64_t revision, const Change& change) {
  const bool is_deletion = change.kind == Change::Kind::erase;
  if (large_) {
    count(change.key, is_deletion);
    return {};
  }
  const Forms forms = matcher_.add(change.key, is_deletion, events_.size());
  if (!forms.with_previous && !forms.without_previous) return {};
  auto found = find_event(view_, oldest_, revision, change, forms.with_previous);
  if (!found) return found.error();
  const bool is_gone = !*found;
  mvcc::Event event = is_gone ? mvcc::Event() : **std::move(found);
  event.now.info.mod_revision = revision;
  revision_bytes_ += sizeof(EncodedEvent) + encoded_size(event.now.view()) +
                     (event.previous ? encoded_size(event.previous->view()) : 0);
  if (revision_bytes_ > sizes_.max_revision_bytes) {
    events_.emplace_back(event, Forms());
    large_.emplace();
    matcher_.for_each([&](const auto& node, std::span<const std::uint32_t> events) {
      const auto earlier = std::ranges::count_if(
          events, [&](std::uint32_t number) { return events_[number].revision() == revision; });
      if (earlier > 0) (*large_)[&node] = static_cast<std::uint32_t>(earlier);
    });
    return {};
  }
  auto loaded = load_value(view_.values(), event.now);
  if (loaded && event.previous) loaded = load_value(view_.values(), *event.previous);
  if (!loaded) return loaded;
  const EncodedEvent& encoded = events_.emplace_back(event, is_gone ? Forms() : forms);
  bytes_ += encoded.bytes(false).size() + encoded.bytes(true).size();
  return {};
}

void HistoryBatch::count(std::string_view key, bool is_deletion) {
  index_.find(key, [&](const auto& node) {
    if (is_deletion ? node.subscription->wants_deletions : node.subscription->wants_puts)
      ++(*large_)[&node];
  });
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

void HistoryBatch::build_responses(ResponseBuilder& builder, mvcc::KeptViews& views) {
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
  if (large_) add_large_revision(builder, views);
}

void HistoryBatch::add_large_revision(const ResponseBuilder& builder, mvcc::KeptViews& views) {
  // The place of a change within a large deletion differs between views.
  const auto oldest = surveys_.empty() ? std::optional(end_ - 1) : std::nullopt;
  for (const auto& [node, events] : *large_) {
    for (LaggingWatcher* each : node->members) {
      if (each->next != end_) continue;
      each->messages.push_back(builder.build(
          {views.keep(shared_view_, oldest), oldest_, end_, each->subscription, surveys_}, events));
    }
  }
  for (LaggingWatcher& each : lagging_)
    each.next += each.next == end_ && each.end > end_ ? 1 : 0;
}

}  // namespace kvstore::watch
