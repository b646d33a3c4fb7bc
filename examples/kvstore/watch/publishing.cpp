// The part of Registry that delivers commits to live watchers.
#include <algorithm>

#include "watch/registry.hpp"

namespace kvstore::watch {

using mvcc::Event;
using mvcc::Events;
using State = Watcher::State;

bool Registry::wants_events() const {
  const std::lock_guard lock(mutex_);
  return watchers_.size() > 0;
}

void Registry::committed(const mvcc::View::Position& position, std::optional<Events> events) {
  const Lock lock(*this);
  const bool is_compaction = position.compacted != compacted_;
  const bool has_events = events.has_value();
  note_store(position, !has_events);
  if (has_events) {
    publish(*events, position);
    if (reading_ == Reading::running) recent_.add(*std::move(events), revision_);
  } else {
    skip_to(position.revision);
  }
  // In other cases, tick() and read() release the history.
  if (is_compaction || !has_events) release_history();
}

void Registry::publish(const Events& events, const mvcc::View::Position& position) {
  const mvcc::Deletions& deletions = position.deletions;
  auto deletion =
      std::partition_point(deletions.begin(), deletions.end(), [this](const mvcc::Deletion& each) {
        return each.revision <= revision_;
      });
  const auto pass = [&](std::int64_t revision) {
    revision_ = std::max(revision_, revision);
    for (; deletion != deletions.end() && deletion->revision <= revision; ++deletion)
      pass_deletion(*deletion);
  };
  for_each_revision(events, [&](std::int64_t revision, std::span<const Event> its_events) {
    pass(revision);
    announce(watchers_.live(), revision, its_events);
  });
  pass(position.revision);
}

/// A commit brings no events for a large deletion. The watchers that want to see it get its whole
/// revision from the reader, which does not wait until the deletion is carried out.
void Registry::pass_deletion(const mvcc::Deletion& deletion) {
  recent_.begin_at(deletion.revision + 1);
  for (Watcher* watcher : watchers_.live_on_deletion(deletion.range())) {
    if (watcher->next <= deletion.revision) resume_from(*watcher, deletion.revision);
  }
}

/// Advances to `revision` without events. Live watchers must read the skipped revisions from the
/// store.
void Registry::skip_to(std::int64_t revision) {
  if (revision <= revision_) return;
  const std::int64_t first = revision_ + 1;
  revision_ = revision;
  recent_.begin_at(revision + 1);
  for (Watcher* each : watchers_.all_live()) {
    const std::int64_t next = std::max(first, each->next);
    if (next <= revision) resume_from(*each, next);
  }
}

void Registry::announce(const IntervalIndex<Watcher>& index,
                        std::int64_t revision,
                        std::span<const Event> events) {
  EventMatcher<Watcher> matcher(index);
  std::vector<EncodedEvent> encoded;
  for (const Event& each : events) {
    const Forms forms = matcher.add(each.now.key, each.is_deletion(), encoded.size());
    if (forms.with_previous || forms.without_previous) encoded.emplace_back(each, forms);
  }
  if (matcher.is_empty()) return;

  ResponseBuilder builder(header(revision), options_.max_message_bytes, history_bytes_);
  std::vector<Watcher*> refused;
  std::vector<Watcher*> too_large;
  matcher.for_each([&](const auto& node, std::span<const std::uint32_t> chosen) {
    std::size_t bytes = 0;
    for (const std::uint32_t number : chosen)
      bytes += encoded[number].bytes(node.subscription->wants_previous).size();
    const Outbox::Admission admission = admission_now();
    const Messages* const messages =
        bytes > max_loaded_bytes() ? nullptr : &builder.build(encoded, chosen, *node.subscription);
    for (Watcher* watcher : node.members) {
      const bool is_for_it = watcher->next <= revision &&
                             (watcher->state == State::live || watcher->state == State::reading);
      if (!is_for_it) continue;
      if (messages == nullptr) {
        too_large.push_back(watcher);
      } else if (!deliver(*watcher, *messages, admission)) {
        refused.push_back(watcher);
      }
    }
  });
  for (Watcher* watcher : refused)
    wait_for_room(*watcher, revision);
  for (Watcher* watcher : too_large)
    resume_from(*watcher, revision);
}

/// Returns false if the messages are not admitted. The caller then calls wait_for_room().
bool Registry::deliver(Watcher& watcher, const Messages& messages, Outbox::Admission admission) {
  const Outbox::Outcome outcome = watcher.stream.outbox.offer(messages, watcher.id, admission);
  if (outcome == Outbox::Outcome::refused) return false;
  wake_after_unlock(watcher.stream, outcome);
  watcher.has_news = true;
  for (const Message& message : messages)
    events_ += message.events;
  return true;
}

}  // namespace kvstore::watch
