// The frames of a damaged write-ahead log that are still intact.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "storage/wal/recovery.hpp"

namespace raftkit::storage::wal {

/// Owner: one thread at a time.
class Remains {
 public:
  struct Visitor {
    /// Frames are missing before the next one.
    std::function<void()> gap;
    std::function<Result<void>(const Segment::Frame&, const Place&)> frame;
  };

  /// Errors: corrupt_data: the files are not those of one log that this release can read · as Disk.
  [[nodiscard]] static Result<Remains> open(Disk& disk, const std::string& directory);

  /// Visits the frames in order, up to the end of the log.
  /// Errors: corrupt_data: the end is damaged · those of `visitor` · as Disk.
  [[nodiscard]] Result<void> walk(const Visitor& visitor);

  /// Has the highest sequence number and version of all files.
  [[nodiscard]] const SegmentId& newest() const { return newest_; }
  /// The segments that open() and walk() have found damaged or missing.
  [[nodiscard]] const std::set<std::uint64_t>& damaged() const { return damaged_; }

 private:
  /// Returns whether the segment has its seal.
  [[nodiscard]] Result<bool> walk(const Segment& segment, const Visitor& visitor);
  [[nodiscard]] Result<void> check_end(const Segment& segment,
                                       std::uint64_t offset,
                                       const Segment::Rest& rest) const;
  [[nodiscard]] Result<void> find_last_used();

  Segments segments_;
  SegmentId newest_;
  std::uint64_t last_used_ = 0;     // the newest segment that has frames
  std::set<std::uint64_t> unsure_;  // their headers are guessed, so they may have been longer
  std::set<std::uint64_t> damaged_;
};

}  // namespace raftkit::storage::wal
