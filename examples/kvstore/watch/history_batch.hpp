// A piece of the history, read for watchers that are behind.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "raftkit/result.hpp"

#include "mvcc/records.hpp"
#include "mvcc/view.hpp"
#include "watch/response_builder.hpp"
#include "watch/stream_state.hpp"

namespace kvstore::watch {

/// A view, and how far back its changes reach.
struct History {
  std::shared_ptr<const mvcc::View> view;
  /// The versions that this revision ended may be gone; all later revisions are complete.
  std::int64_t oldest = -1;
};

/// A watcher that is behind, for the thread that reads for it.
struct LaggingWatcher {
  std::shared_ptr<Watcher> watcher;
  std::shared_ptr<const Subscription> subscription;
  std::int64_t next = 0;  ///< the first revision that it has not seen; then, if `messages` are sent
  std::int64_t end = 0;   ///< the first revision that this piece cannot show it
  Messages messages = {};
  std::uint32_t place = 0;  ///< for IntervalIndex
};

/// One walk over the changes serves them all. Owner: one thread at a time.
class HistoryBatch {
 public:
  /// That many revisions are read at most.
  static constexpr std::int64_t kMaxRevisions = 1000;

  /// Both must outlive it. It ends with the revision at which `bytes` of events are reached.
  HistoryBatch(const History& history, std::vector<LaggingWatcher>& lagging, std::size_t bytes);

  /// From the first revision that one of them needs, whole revisions. Errors: io_error ·
  /// corrupt_data · not_found: they are gone · out_of_space: a revision has more events than can be
  /// sent.
  [[nodiscard]] raftkit::Result<void> read();
  /// Fills in `messages` and `next` of the seekers. Some may be left as they are, for the next
  /// piece.
  void build_responses(ResponseBuilder& builder);

 private:
  [[nodiscard]] raftkit::Result<void> add(std::int64_t revision, const mvcc::Change& change);
  /// A put that is gone looks like a deletion.
  [[nodiscard]] raftkit::Result<mvcc::Event> find(std::int64_t revision,
                                                  const mvcc::Change& change,
                                                  bool with_previous) const;
  [[nodiscard]] std::span<const std::uint32_t> wanted(const LaggingWatcher& watcher,
                                                      std::span<const std::uint32_t> events) const;

  const mvcc::View& view_;
  std::int64_t oldest_;
  std::vector<LaggingWatcher>& lagging_;
  IntervalIndex<LaggingWatcher> index_;
  EventMatcher<LaggingWatcher> matcher_;
  std::vector<EncodedEvent> events_;
  std::size_t wanted_bytes_;
  std::size_t bytes_ = 0;
  std::int64_t begin_;
  std::int64_t end_;  // everything before it was read
};

}  // namespace kvstore::watch
