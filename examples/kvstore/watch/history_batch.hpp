// A batch of revisions that is read from the store's history for lagging watchers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "raftkit/result.hpp"

#include "mvcc/records.hpp"
#include "mvcc/view.hpp"
#include "watch/change_cursor.hpp"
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

/// Returns the event of `change`, without the values that are in value files. It returns nothing
/// for a put whose version was compacted away. `oldest` is that of the History.
[[nodiscard]] raftkit::Result<std::optional<mvcc::Event>> find_event(const mvcc::View& view,
                                                                     std::int64_t oldest,
                                                                     std::int64_t revision,
                                                                     const mvcc::Change& change,
                                                                     bool with_previous);

/// Serves several lagging watchers with one scan of the changes. Owner: one thread at a time.
class HistoryBatch {
 public:
  /// The maximum number of revisions in a batch.
  static constexpr std::int64_t kMaxRevisions = 1000;

  struct Sizes {
    /// The batch ends with the revision at which its events reach this size.
    std::size_t wanted_bytes = 0;
    /// A revision with more bytes of events is not loaded, and becomes a LargeRevision.
    std::size_t max_revision_bytes = 0;
    std::size_t max_sorted_bytes = 0;  ///< for ChangeCursor::limit_memory()
  };

  /// `history` and `lagging` must outlive the batch.
  HistoryBatch(const History& history, std::vector<LaggingWatcher>& lagging, const Sizes& sizes);

  /// Reads whole revisions, starting at the oldest that a watcher needs.
  /// Errors: io_error, corrupt_data, not_found (the changes were compacted away), overloaded (see
  /// Sizes::max_sorted_bytes).
  [[nodiscard]] raftkit::Result<void> read();
  /// Fills in `messages` and `next` of the lagging watchers. If the messages grow too large, some
  /// watchers stay unchanged and are served by a later batch.
  void build_responses(ResponseBuilder& builder, mvcc::KeptViews& views);

 private:
  [[nodiscard]] raftkit::Result<void> add(std::int64_t revision, const mvcc::Change& change);
  /// Counts a change of the large revision for each subscription that wants it.
  void count(std::string_view key, bool is_deletion);
  void add_large_revision(const ResponseBuilder& builder, mvcc::KeptViews& views);
  [[nodiscard]] std::span<const std::uint32_t> wanted(const LaggingWatcher& watcher,
                                                      std::span<const std::uint32_t> events) const;

  const std::shared_ptr<const mvcc::View>& shared_view_;
  const mvcc::View& view_;
  std::int64_t oldest_;
  std::vector<LaggingWatcher>& lagging_;
  IntervalIndex<LaggingWatcher> index_;
  EventMatcher<LaggingWatcher> matcher_;
  std::vector<EncodedEvent> events_;
  const Sizes sizes_;
  std::size_t bytes_ = 0;
  std::size_t revision_bytes_ = 0;
  // The revision end_, if it is too large: the number of its events for each subscription.
  std::optional<std::map<const IntervalIndex<LaggingWatcher>::Node*, std::uint32_t>> large_;
  ChangeCursor::Surveys surveys_;  // of that revision
  std::int64_t begin_;
  std::int64_t end_;  // all earlier revisions were read
};

}  // namespace kvstore::watch
