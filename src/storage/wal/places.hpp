// Where a group's entries lie in the segments.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "raftkit/types.hpp"

namespace raftkit::storage::wal {

/// Of a frame or a record.
struct Place {
  std::uint64_t sequence = 0;
  std::uint64_t offset = 0;

  friend auto operator<=>(const Place&, const Place&) = default;
};

/// The record of a batch as it lies in a segment.
struct StoredBatch {
  Place frame;
  std::uint64_t offset = 0;  ///< of the record in the segment
  std::string_view record;
};

/// An index of one group's entries. In a log with several groups it has the position and checksum
/// of each batch, so that a read fetches nothing of other groups. A group that is alone in its log
/// needs much less memory: the index has only the start of each *run* of about 64 KiB of frames.
/// Owner: the log.
class Places {
 public:
  /// Entries [first, last], all of them in one batch or in one run.
  struct Piece {
    Index first;
    Index last;
    Place from;  ///< of the batch's record, or of the run's first frame
    bool is_run = false;
    std::uint32_t length = 0;  ///< of the batch's record
    std::uint32_t crc = 0;     ///< of the batch's record
  };

  /// Entries from `first` on were appended by `batch`.
  void appended(Index first, const StoredBatch& batch, bool is_alone);
  /// Entries from `from` on are gone.
  void truncated(Index from);
  void cleared() { *this = {}; }
  /// Entries before `first` are gone.
  void forgot_before(Index first);

  /// Where [first, last] lie, in this order, or where its front does, about `bytes` of it; empty if
  /// `first` is not known.
  [[nodiscard]] std::vector<Piece> find(Index first, Index last, std::size_t bytes) const;
  [[nodiscard]] std::optional<Place> place_of(Index index) const;
  /// Returns the first entry in a later segment than `sequence`.
  [[nodiscard]] std::optional<Index> first_after(std::uint64_t sequence) const;
  /// Estimates the size on disk of the entries [first, last], which are all that the group holds.
  [[nodiscard]] std::uint64_t live_bytes(Index first, Index last) const;

 private:
  /// What has to be read to reach an entry of a run is at most this much, and a frame.
  static constexpr std::uint64_t kApartBytes = 64 << 10;

  struct Point {
    Index first;
    Place place;
    std::uint32_t length = 0;  // of the batch, or of all batches of the run
    std::uint32_t crc = 0;
  };
  /// The position of the last point that does not lie behind `index`, or the number of points.
  [[nodiscard]] std::size_t point_of(Index index) const;

  std::vector<Point> points_;  // ascending
  std::size_t runs_ = 0;       // so many points at the front are runs
  std::uint64_t bytes_ = 0;    // the sum of the points' lengths
  bool is_continued_ = false;
};

}  // namespace raftkit::storage::wal
