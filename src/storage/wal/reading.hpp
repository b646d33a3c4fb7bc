// Reads a group's entries back from the segments of a write-ahead log.
#pragma once

#include <memory>
#include <vector>

#include "raftkit/log_storage.hpp"

#include "storage/wal/places.hpp"
#include "storage/wal/segment.hpp"

namespace raftkit::storage::wal {

/// Some entries and their segment. The log does not reuse the segment's file while this exists.
struct PinnedPiece {
  Places::Piece where;
  std::shared_ptr<const Segment> segment;
};

/// Returns the piece's entries, verified. It may return only the first ones if they have more than
/// `max_bytes`. Errors: corrupt_data, with path and offset · as Disk.
[[nodiscard]] Result<std::vector<Entry>> read_piece(GroupId group,
                                                    const PinnedPiece& piece,
                                                    std::size_t max_bytes);

}  // namespace raftkit::storage::wal
