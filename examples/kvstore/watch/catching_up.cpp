// The part of Registry that serves lagging watchers from the store's history.
#include <algorithm>
#include <new>

#include "watch/registry.hpp"

namespace kvstore::watch {

using State = Watcher::State;

namespace {

constexpr std::size_t kMaxTogether = 1000;
constexpr std::size_t kBatchBytes = std::size_t{256} << 10;

raftkit::Result<void> read_batch(const History& history,
                                 std::vector<LaggingWatcher>& lagging,
                                 const HistoryBatch::Sizes& sizes,
                                 ResponseBuilder& builder,
                                 mvcc::KeptViews& views) try {
  HistoryBatch batch(history, lagging, sizes);
  auto read = batch.read();
  if (read) batch.build_responses(builder, views);
  return read;
} catch (const std::bad_alloc&) {
  return raftkit::Errc::out_of_space;
}

}  // namespace

void Registry::read() {
  std::vector<LaggingWatcher> lagging;
  History history;
  std::optional<ResponseBuilder> builder;
  {
    const Lock lock(*this);
    reading_ = Reading::none;
    if (is_ended_ || watchers_.behind().empty()) return;
    reading_ = Reading::running;
    recent_.begin_at(revision_ + 1);
    lagging = choose_lagging(history);
    builder.emplace(header(std::max(revision_, history.view->revision())),
                    options_.max_message_bytes,
                    history_bytes_);
  }
  const Outbox::Admission admission = admission_now();
  const std::size_t max_bytes = max_loaded_bytes();
  const auto has_read =
      read_batch(history,
                 lagging,
                 {std::min(max_bytes, kBatchBytes), max_bytes, options_.max_sorted_bytes},
                 *builder,
                 machine_.kept_views());
  history = {};  // end() promises that the store may be closed
  {
    const Lock lock(*this);
    reading_ = Reading::none;
    if (!is_ended_) {
      has_read ? deliver_batch(lagging, admission) : handle_failed_read(lagging, has_read.error());
      release_history();
    }
    can_end_.notify_all();
  }
}

/// Picks watchers that need nearby revisions, and sets `history` to the view that holds these. It
/// alternates between the watchers furthest behind and those nearest to the present, so that a
/// short catch-up does not wait for a long one and no watcher starves.
std::vector<LaggingWatcher> Registry::choose_lagging(History& history) {
  const WatcherTable::Queue& behind = watchers_.behind();
  takes_nearest_ = !takes_nearest_;
  auto at = behind.begin();
  if (takes_nearest_) {
    at = behind.lower_bound({behind.rbegin()->first - HistoryBatch::kMaxRevisions + 1, nullptr});
  }
  std::int64_t end = at->first + HistoryBatch::kMaxRevisions;
  if (const Retained* retained = retained_for(at->first)) {
    history = retained->history;
    end = std::min(end, history.view->compacted() + 1);
  } else {
    history.view = machine_.view();
    history.oldest = history.view->compacted();
  }
  const std::size_t most = rounds_alone_ > 0 ? 1 : kMaxTogether;
  rounds_alone_ -= rounds_alone_ > 0 ? 1 : 0;
  std::vector<LaggingWatcher> lagging;
  while (at != behind.end() && at->first < end && lagging.size() < most) {
    Watcher& watcher = *(at++)->second;
    lagging.push_back({.watcher = watcher.stream.watchers.at(watcher.id),
                       .subscription = watcher.subscription,
                       .next = watcher.next});
    watchers_.place(watcher, State::reading, watcher.next);
  }
  return lagging;
}

void Registry::deliver_batch(const std::vector<LaggingWatcher>& lagging,
                             Outbox::Admission admission) {
  std::vector<Watcher*> joining;
  for (const LaggingWatcher& each : lagging) {
    Watcher& watcher = *each.watcher;
    if (watcher.state == State::gone) continue;
    if (!each.messages.empty() && !deliver(watcher, each.messages, admission)) {
      watcher.next < oldest_revision() ? cancel_compacted(watcher)
                                       : wait_for_room(watcher, watcher.next);
    } else if (each.next <= revision_ && each.next >= recent_.begin()) {
      watchers_.place(watcher, State::reading, each.next);
      joining.push_back(&watcher);
    } else {
      resume_from(watcher, each.next);
    }
  }
  if (!joining.empty()) make_live(joining);
}

/// Sends `watchers` the events that were committed during the history read, and makes them live.
void Registry::make_live(const std::vector<Watcher*>& watchers) {
  IntervalIndex<Watcher> index;
  for (Watcher* each : watchers)
    index.insert(*each);
  recent_.for_each([&](std::int64_t revision, std::span<const mvcc::Event> events) {
    announce(index, revision, events);
  });
  for (Watcher* each : watchers) {
    if (each->state == State::reading) resume_from(*each, revision_ + 1);
  }
}

/// After a failed read, the watchers are retried one by one. Only a watcher whose own read fails is
/// canceled.
void Registry::handle_failed_read(const std::vector<LaggingWatcher>& lagging,
                                  const raftkit::Error& error) {
  const bool lacks_memory = error == raftkit::Errc::overloaded;
  if (lagging.size() > 1) rounds_alone_ = lagging.size();
  for (const LaggingWatcher& each : lagging) {
    Watcher& watcher = *each.watcher;
    if (watcher.state == State::gone) continue;
    if (lagging.size() > 1) {
      resume_from(watcher, watcher.next);
      continue;
    }
    if (lacks_memory) options_.on_refusal("the keys of a deletion that a watcher must sort");
    etcdserverpb::WatchResponse response;
    *response.mutable_header() = header(revision_);
    response.set_watch_id(watcher.id);
    response.set_canceled(true);
    response.set_cancel_reason(
        lacks_memory
            ? "kvstore: too many keys of a large deletion were written again at once to sort its "
              "events within this member's memory limit; list the keys again"
            : "mvcc: the history cannot be read");
    send_response(watcher.stream, response);
    remove(watcher);
  }
}

Outbox::Admission Registry::admission_now() const {
  return *history_bytes_ < options_.held_history_bytes ? Outbox::Admission::unless_full
                                                       : Outbox::Admission::only_if_empty;
}

/// Large events may use only half of the memory, so that they do not slow down the small ones.
std::size_t Registry::max_loaded_bytes() const {
  const std::size_t half = options_.held_history_bytes / 2;
  const std::size_t free = half - std::min<std::size_t>(half, *history_bytes_);
  return std::max(options_.small_message_bytes, free / 4);
}

}  // namespace kvstore::watch
