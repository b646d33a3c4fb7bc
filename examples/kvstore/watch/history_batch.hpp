// A batch of revisions that is read from the store's history for lagging watchers.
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

/// A view of the store and the oldest revision whose changes it holds.
struct History {
  std::shared_ptr<const mvcc::View> view;
  /// The versions that this revision superseded may be compacted away. All later revisions are
  /// complete.
  std::int64_t oldest = -1;
};

/// A copy of a lagging watcher's position, which the reader thread uses without the registry's
/// mutex.
struct LaggingWatcher {
  std::shared_ptr<Watcher> watcher;
  std::shared_ptr<const Subscription> subscription;
  /// The first revision that the watcher has not seen. build_responses() advances it past
  /// `messages`.
  std::int64_t next = 0;
  std::int64_t end = 0;  ///< the first revision that this batch cannot provide
  Messages messages = {};
  std::uint32_t place = 0;  ///< for IntervalIndex
};

/// Serves several lagging watchers with one scan of the changes. Owner: one thread at a time.
class HistoryBatch {
 public:
  /// The maximum number of revisions in a batch.
  static constexpr std::int64_t kMaxRevisions = 1000;

  /// `history` and `lagging` must outlive the batch. The batch ends with the revision at which its
  /// events reach `bytes`.
  HistoryBatch(const History& history, std::vector<LaggingWatcher>& lagging, std::size_t bytes);

  /// Reads whole revisions, starting at the oldest that a watcher needs.
  /// Errors: io_error, corrupt_data, not_found (the changes were compacted away), out_of_space (a
  /// revision has more events than can be sent), overloaded (they need more memory than
  /// `max_memory`).
  [[nodiscard]] raftkit::Result<void> read(std::optional<std::size_t> max_memory = {});
  /// Fills in `messages` and `next` of the lagging watchers. If the messages grow too large, some
  /// watchers stay unchanged and are served by a later batch.
  void build_responses(ResponseBuilder& builder);

 private:
  [[nodiscard]] raftkit::Result<void> add(std::int64_t revision, const mvcc::Change& change);
  /// Loads the event of `change`. A put whose version was compacted away looks like a deletion.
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
  std::optional<std::size_t> max_memory_;
  std::int64_t begin_;
  std::int64_t end_;  // all earlier revisions were read
};

}  // namespace kvstore::watch
