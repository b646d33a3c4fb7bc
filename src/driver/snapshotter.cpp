#include "driver/snapshotter.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace raftkit::driver {

void Snapshotter::on_dispatched(Index index, std::size_t bytes) {
  if (marks_.empty() || bytes_ - marks_.back().bytes >= kMarkEvery)
    marks_.push_back({index, bytes_});
  bytes_ += bytes;
  // One mark beyond the retained bytes is enough to know where they begin.
  constexpr std::size_t most_marks = 65'536;
  const std::uint64_t covered =
      std::max({limits_.retained_bytes,
                std::min(most_bytes(kTransferFactor), most_marks * kMarkEvery),
                worth_bytes_});
  while (marks_.size() > 1 && bytes_ - std::next(marks_.begin())->bytes >= covered)
    marks_.pop_front();
}

Index Snapshotter::begin_of_newest(std::uint64_t bytes) const {
  const auto found = std::find_if(marks_.rbegin(), marks_.rend(), [&](const Mark& mark) {
    return bytes_ - mark.bytes >= bytes;
  });
  return found == marks_.rend() ? Index{0} : found->index;
}

void Snapshotter::set_sizes(std::uint64_t room_bytes, std::uint64_t state_bytes) {
  room_bytes_ = room_bytes;
  const std::uint64_t worth = std::min(room_bytes, state_bytes);
  worth_bytes_ = worth > limits_.retained_bytes ? worth : 0;
}

std::optional<Index> Snapshotter::oldest_worth_keeping() const {
  const auto found = std::find_if(marks_.begin(), marks_.end(), [this](const Mark& mark) {
    return bytes_ - mark.bytes < worth_bytes_;
  });
  return found == marks_.end() ? std::nullopt : std::optional(found->index);
}

std::uint64_t Snapshotter::most_bytes(std::uint64_t factor) const {
  return saturated_product(factor, std::max(limits_.max_retained_bytes, limits_.retained_bytes));
}

bool Snapshotter::should_begin(Index dispatched) const {
  const Index since = std::max(last_snapshot_, last_attempt_);
  if (is_saving_ || dispatched <= since) return false;
  return is_wanted_ || dispatched - since > limits_.snapshot_count ||
         bytes_ - bytes_at_attempt_ > limits_.snapshot_bytes;
}

void Snapshotter::begun(Index snapshot) {
  is_saving_ = true;
  is_wanted_ = false;
  last_attempt_ = snapshot;
  bytes_at_attempt_ = bytes_;
}

void Snapshotter::saved(Index snapshot) {
  is_saving_ = false;
  is_awaited_ = false;
  last_snapshot_ = std::max(last_snapshot_, snapshot);
}

void Snapshotter::installed(Index snapshot) {
  last_snapshot_ = std::max(last_snapshot_, snapshot);
  bytes_at_attempt_ = bytes_;
  marks_.clear();
}

void Snapshotter::transfer_ended(NodeId peer) {
  const auto at = transfers_.find(peer);
  if (at != transfers_.end()) at->second.has_ended = true;
}

std::vector<NodeId> Snapshotter::catching_up() const {
  std::vector<NodeId> peers;
  for (const auto& [peer, transfer] : transfers_) {
    if (transfer.has_ended) peers.push_back(peer);
  }
  return peers;
}

void Snapshotter::follow(NodeId peer, Index match, bool is_connected) {
  Transfer& transfer = transfers_.at(peer);
  const bool is_idle = match <= transfer.held && !is_connected;
  transfer.held = std::max(transfer.held, match);
  if (std::exchange(transfer.was_idle, is_idle) && is_idle) forget(peer);
}

Index Snapshotter::keep_from(Index snapshot, Index cut) const {
  const auto before = [](Index index, std::uint64_t count) {
    return Index{index.value - std::min(index.value - 1, count)};
  };
  // Before the first mark the sizes are not known. Keeping too much for a while is better than
  // sending a snapshot to a follower that misses a few entries.
  const Index marked = begin_of_newest(limits_.retained_bytes);
  const Index by_bytes = limits_.retained_bytes == 0 ? snapshot + 1
                         : marked != Index{0}
                             ? marked
                             : before(snapshot + 1, kUnknownFactor * limits_.retained_entries);
  Index keep = std::min(before(snapshot + 1, limits_.retained_entries), by_bytes);
  keep = std::max({keep, cut, begin_of_newest(most_bytes(1))});
  const Index bound =
      begin_of_newest(std::min(room_bytes_, std::max(most_bytes(kTransferFactor), worth_bytes_)));
  for (const auto& [peer, transfer] : transfers_)
    keep = std::min(keep, std::max(transfer.held + 1, bound));
  return std::min(keep, snapshot + 1);
}

}  // namespace raftkit::driver
