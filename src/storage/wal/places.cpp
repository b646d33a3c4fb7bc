#include "storage/wal/places.hpp"

#include <algorithm>

#include "storage/encoding.hpp"
#include "wire/crc32c.hpp"

namespace raftkit::storage::wal {

void Places::appended(Index first, const StoredBatch& batch, bool is_alone) {
  const auto length = static_cast<std::uint32_t>(batch.record.size());
  const Place& frame = batch.frame;
  if (!is_alone || runs_ < points_.size()) {
    const std::uint32_t crc = wire::crc32c(bytes_of(batch.record), 0);
    points_.push_back({first, {frame.sequence, batch.offset}, length, crc});
  } else if (!is_continued_ || points_.empty() || points_.back().place.sequence != frame.sequence ||
             frame.offset - points_.back().place.offset >= kApartBytes) {
    points_.push_back({first, frame, length});
    ++runs_;
  } else {
    points_.back().length += length;
  }
  bytes_ += length;
  is_continued_ = true;
}

void Places::truncated(Index from) {
  for (; !points_.empty() && points_.back().first >= from; points_.pop_back())
    bytes_ -= points_.back().length;
  runs_ = std::min(runs_, points_.size());
  // What follows replaces entries that still lie behind the last place.
  is_continued_ = false;
}

void Places::forgot_before(Index first) {
  const std::size_t gone = point_of(first);
  if (gone == points_.size()) return;
  for (std::size_t at = 0; at < gone; ++at)
    bytes_ -= points_[at].length;
  points_.erase(points_.begin(), points_.begin() + static_cast<std::ptrdiff_t>(gone));
  runs_ -= std::min(runs_, gone);
  // A group that was busy once must not keep that memory while it is idle.
  if (points_.capacity() > 4 * points_.size()) points_.shrink_to_fit();
}

std::vector<Places::Piece> Places::find(Index first, Index last, std::size_t bytes) const {
  std::vector<Piece> pieces;
  std::uint64_t found = 0;
  for (std::size_t at = point_of(first);
       at < points_.size() && points_[at].first <= last && found <= bytes;
       ++at) {
    const Point& point = points_[at];
    const bool is_run = at < runs_;
    // The first piece does not count, because the range may begin at its very end.
    if (!pieces.empty()) found += is_run ? kApartBytes : point.length;
    const Index end = at + 1 == points_.size() ? last : std::min(last, points_[at + 1].first - 1);
    pieces.push_back(
        {std::max(first, point.first), end, point.place, is_run, point.length, point.crc});
  }
  return pieces;
}

std::optional<Place> Places::place_of(Index index) const {
  const std::size_t at = point_of(index);
  return at == points_.size() ? std::nullopt : std::optional(points_[at].place);
}

std::optional<Index> Places::first_after(std::uint64_t sequence) const {
  const auto at = std::ranges::partition_point(
      points_, [sequence](const Point& point) { return point.place.sequence <= sequence; });
  return at == points_.end() ? std::nullopt : std::optional(at->first);
}

std::uint64_t Places::live_bytes(Index first, Index last) const {
  if (points_.empty() || first <= points_.front().first) return bytes_;
  // A compaction has removed the front of the first batch, which is large after a move.
  const Point& front = points_.front();
  const Index end = points_.size() > 1 ? points_[1].first : last + 1;
  const std::uint64_t entries = std::max<std::uint64_t>(1, end - front.first);
  return bytes_ - front.length * std::min<std::uint64_t>(first - front.first, entries) / entries;
}

std::size_t Places::point_of(Index index) const {
  const auto behind =
      std::upper_bound(points_.begin(), points_.end(), index, [](Index wanted, const Point& point) {
        return wanted < point.first;
      });
  return behind == points_.begin() ? points_.size()
                                   : static_cast<std::size_t>(behind - points_.begin()) - 1;
}

}  // namespace raftkit::storage::wal
