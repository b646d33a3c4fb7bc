// The segments of an open write-ahead log: it appends to the newest one and frees the oldest ones.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>

#include "raftkit/storage.hpp"

#include "base/worker.hpp"
#include "storage/failure_latch.hpp"
#include "storage/wal/group_index.hpp"
#include "storage/wal/log.hpp"
#include "storage/wal/recovery.hpp"
#include "storage/wal/reserve_disk.hpp"
#include "storage/wal/segment_check.hpp"
#include "storage/wal/supply.hpp"
#include "storage/wal/writer.hpp"

namespace raftkit::storage::wal {

/// The priority of a write when the disk is full, in ascending order.
enum class Need : std::uint8_t { entries, hard_state, compaction };

struct AppendOptions {
  Need need = Need::hard_state;
  bool needs_sync = false;
  std::uint32_t version = kFirstVersion;  ///< the format version that the records need
};

/// Owner: the log's writer. Any thread may call failure() and segment().
class SegmentChain {
 public:
  /// `index` supplies the checkpoints, and says which segments are still needed.
  SegmentChain(Disk& disk, WalLogOptions options, WalInternals internals, const GroupIndex& index);
  /// Marks the end of the log as durable, so that the next start can tell damage from a torn write.
  ~SegmentChain();
  SegmentChain(const SegmentChain&) = delete;
  SegmentChain(SegmentChain&&) = delete;
  SegmentChain& operator=(const SegmentChain&) = delete;
  SegmentChain& operator=(SegmentChain&&) = delete;

  /// Continues the log that recovery found, or creates one. The index must hold its groups already.
  /// Errors: corrupt_data · as Disk.
  [[nodiscard]] Result<void> open(Recovered found);
  /// Returns the place of the first frame. Errors: out_of_space: nothing happened · storage_failed.
  [[nodiscard]] Result<Place> append(Frames& frames, const AppendOptions& options);
  /// Gives up the segments before the first one that holds an entry. Errors: storage_failed.
  [[nodiscard]] Result<void> free_unused();
  /// Checks that the device has WalLogOptions::reserve_bytes left. Errors: out_of_space.
  [[nodiscard]] Result<void> check_reserve();

  /// As LogStorage::scrub().
  [[nodiscard]] Result<bool> scrub(std::size_t bytes);

  /// The error after which the log must not be used again.
  [[nodiscard]] std::optional<Error> failure() const { return latch_.first(); }
  /// The segment must hold an entry that the index knows.
  [[nodiscard]] std::shared_ptr<const Segment> segment(std::uint64_t sequence) const;
  [[nodiscard]] std::uint64_t oldest_sequence() const { return segments_.begin()->first; }
  [[nodiscard]] std::uint64_t newest_sequence() const { return writer_.segment().sequence; }
  [[nodiscard]] std::uint64_t used_bytes() const { return used_bytes_; }

 private:
  [[nodiscard]] Result<void> start(Recovered found);
  [[nodiscard]] Result<void> create();
  [[nodiscard]] Result<void> resume(Recovered found);
  [[nodiscard]] Result<void> roll_over(std::uint64_t bytes, const AppendOptions& options);
  [[nodiscard]] Result<void> begin_segment(const SegmentId& next,
                                           std::unique_ptr<WritableFile> file);
  [[nodiscard]] Result<void> maybe_summarize(std::uint64_t next_bytes);
  [[nodiscard]] Result<void> free_segments();
  [[nodiscard]] Result<bool> check_more(std::size_t bytes);
  void prepare_next();
  [[nodiscard]] Error give_up_write(const Error& error);
  Error fail(const Error& error);

  [[nodiscard]] SegmentId next_id() const;
  [[nodiscard]] std::uint64_t usual_bytes() const;
  [[nodiscard]] std::uint64_t reserve(Need need) const;

  ReserveDisk disk_;
  const WalLogOptions options_;
  WalInternals internals_;
  const GroupIndex& index_;
  FailureLatch latch_;
  Supply supply_;
  Writer writer_;
  bool has_given_up_write_ = false;  // since the last mark with a random number
  std::uint64_t used_bytes_ = 0;     // of segments_
  std::uint64_t summarized_at_ = 0;  // the offset of the newest segment's last summary, if known
  std::uint64_t checking_ = 0;       // the segment that scrub() is at; 0 between two passes
  std::uint64_t last_to_check_ = 0;  // so that a pass ends even if the log grows faster
  std::unique_ptr<SegmentCheck> check_;
  std::uint64_t newest_damaged_ = 0;  // the files up to this one are not used again

  mutable std::mutex mutex_;  // guards segments_, which only the writer changes
  Segments segments_;

  std::unique_ptr<base::FunctionWorker> worker_;  // ends first
};

}  // namespace raftkit::storage::wal
