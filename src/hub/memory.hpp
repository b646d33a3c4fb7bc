// The limit on the memory that all groups together hold for proposals and entries.
#pragma once

#include <algorithm>
#include <cstddef>

namespace raftkit::hub {

/// Cached entries go first, at a sixteenth of the limit. Above half of it, the groups that hold
/// more than their share take no more. The other half is left for the others, so that a group whose
/// state machine hangs does not stop them.
///
/// Owner: hub.
class Memory {
 public:
  explicit Memory(std::size_t limit) : limit_(limit) {}

  /// Records that a group now holds `bytes`. `held` is what it held before, and is updated.
  void update(std::size_t& held, std::size_t bytes) {
    total_ = total_ - held + bytes;
    excess_ = excess_ - excess_of(held) + excess_of(bytes);
    holders_ = holders_ - (held > 0 ? 1U : 0U) + (bytes > 0 ? 1U : 0U);
    held = bytes;
  }

  [[nodiscard]] bool allows_caches() const { return total_ <= limit_ / 16; }
  /// Returns whether a group that holds `held` bytes must take no more.
  [[nodiscard]] bool refuses(std::size_t held) const {
    if (total_ <= limit_ / 2) return false;
    return total_ - excess_ >= limit_ || held > limit_ / 2 / std::max(holders_, kLeastShares);
  }
  [[nodiscard]] std::size_t total() const { return total_; }

 private:
  static constexpr std::size_t kLeastShares = 16;

  /// A group can overshoot by one large append, or by the entries that it loads at its start. That
  /// does not come out of the half of the others.
  [[nodiscard]] std::size_t excess_of(std::size_t held) const {
    return held - std::min(held, limit_ / 2);
  }

  std::size_t limit_;
  std::size_t total_ = 0;
  std::size_t excess_ = 0;
  std::size_t holders_ = 0;
};

}  // namespace raftkit::hub
