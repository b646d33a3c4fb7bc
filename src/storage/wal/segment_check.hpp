// The verification of one segment while the log is open.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "storage/wal/segment.hpp"

namespace raftkit::storage::wal {

/// Owner: the log's writer.
class SegmentCheck {
 public:
  /// Opens the file again, because the log's own descriptor would not notice a deletion. `end` is
  /// where the frames end, unless the segment is sealed. Errors: corrupt_data · as Disk.
  [[nodiscard]] static Result<std::unique_ptr<SegmentCheck>> begin(
      Disk& disk, const Segment& segment, std::optional<std::uint64_t> end) {
    auto opened = Segment::open(disk, segment.path());
    if (!opened && opened.error() == Errc::not_found)
      return segment.damaged(0, "the file is missing");
    if (!opened) return std::move(opened).error();
    const SegmentId& found = (*opened)->id();
    if (found.log != segment.id().log || found.sequence != segment.id().sequence)
      return segment.damaged(0, "another segment has taken its place");
    return std::make_unique<SegmentCheck>(*std::move(opened), end);
  }

  SegmentCheck(std::shared_ptr<const Segment> segment, std::optional<std::uint64_t> end)
      : segment_(std::move(segment)), end_(end) {}

  /// Verifies about `bytes` more, and returns whether frames remain. Errors: corrupt_data · as
  /// Disk.
  [[nodiscard]] Result<bool> step(std::size_t bytes) {
    for (const std::uint64_t first = scan_.offset(); scan_.offset() - first < bytes;) {
      if (end_ && scan_.offset() >= *end_) return false;
      const auto frame = scan_.next();
      if (!frame) return frame.error();
      const std::optional<Segment::Frame>& found = *frame;
      if (!found)
        return segment_->damaged(scan_.offset(),
                                 "the frame that was written there is unreadable or has changed");
      if (found->header.kind == FrameKind::seal) return false;
    }
    return true;
  }

 private:
  static constexpr std::size_t kWindowBytes = std::size_t{256} << 10;

  std::shared_ptr<const Segment> segment_;
  std::optional<std::uint64_t> end_;
  SegmentScan scan_{*segment_, kWindowBytes};
};

}  // namespace raftkit::storage::wal
