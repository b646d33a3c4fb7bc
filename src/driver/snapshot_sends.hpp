// Which snapshots are on their way to whom.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "raftkit/error.hpp"
#include "raftkit/types.hpp"

namespace raftkit::driver {

/// One snapshot per follower at a time, and a pause after a failure that doubles with each further
/// one: capturing and sending a whole state is the most expensive thing that a follower can ask
/// for. Whoever is refused here hears of the end of what runs, or of the pause, as a failure, and
/// asks again then.
///
/// Owner: driver.
class SnapshotSends {
 public:
  explicit SnapshotSends(std::uint32_t pause_ticks) : pause_ticks_(pause_ticks) {}

  /// May a transfer begin? Then it counts as running until it succeeded() or failed().
  [[nodiscard]] bool begin(NodeId peer) {
    Send& send = sends_[peer];
    if (send.is_running || send.paused_until) return false;
    send.advanced_at.reset();
    return send.is_running = true;
  }

  void advanced(NodeId peer, std::uint64_t now, std::uint64_t bytes_left) {
    if (!is_running(peer)) return;
    sends_.at(peer).advanced_at = now;
    sends_.at(peer).bytes_left = bytes_left;
  }

  void succeeded(NodeId peer) { sends_.erase(peer); }

  void failed(NodeId peer, std::uint64_t now, Errc error = Errc::peer_unreachable) {
    // With these errors, the transfer only came at a bad moment.
    constexpr std::array passing = {Errc::not_leader,
                                    Errc::overloaded,
                                    Errc::invalid_argument,
                                    Errc::already_exists,
                                    Errc::unavailable,
                                    Errc::stopped};
    Send& send = sends_[peer];
    send.error = std::ranges::contains(passing, error) ? Errc{} : error;
    send.is_running = false;
    send.paused_until = now + (std::uint64_t{pause_ticks_} << send.failures);
    send.failures = std::min(send.failures + 1, kMaxDoublings);
  }

  /// It is there again: no reason to wait.
  void connected(NodeId peer) {
    const auto at = sends_.find(peer);
    if (at != sends_.end() && at->second.paused_until) at->second.paused_until = 0;
  }

  [[nodiscard]] bool is_running(NodeId peer) const {
    const auto at = sends_.find(peer);
    return at != sends_.end() && at->second.is_running;
  }

  /// Returns whether a transfer waits for its turn, or has sent bytes within `ticks`.
  [[nodiscard]] bool is_on_its_way(NodeId peer, std::uint64_t now, std::uint64_t ticks) const {
    return is_running(peer) && now <= sends_.at(peer).advanced_at.value_or(now) + ticks;
  }

  /// Returns 0 unless a transfer has begun whose size is known.
  [[nodiscard]] std::uint64_t bytes_left(NodeId peer) const {
    return is_running(peer) && sends_.at(peer).advanced_at ? sends_.at(peer).bytes_left : 0;
  }

  /// During the pause after the third failure in a row, or a later one, returns its error.
  [[nodiscard]] Errc lasting_error(NodeId peer) const {
    const auto at = sends_.find(peer);
    const bool lasts = at != sends_.end() && at->second.paused_until && at->second.failures >= 3;
    return lasts ? at->second.error : Errc{};
  }

  /// Whether a transfer or a pause is running.
  [[nodiscard]] bool is_busy() const {
    return std::any_of(sends_.begin(), sends_.end(), [](const auto& each) {
      return each.second.is_running || each.second.paused_until;
    });
  }

  /// Those whose pause is over.
  [[nodiscard]] std::vector<NodeId> take_due(std::uint64_t now) {
    std::vector<NodeId> due;
    for (auto& [peer, send] : sends_) {
      if (!send.paused_until || *send.paused_until > now) continue;
      send.paused_until.reset();
      due.push_back(peer);
    }
    return due;
  }

 private:
  struct Send {
    bool is_running = false;
    std::uint32_t failures = 0;
    Errc error = {};                            // of the last failure
    std::optional<std::uint64_t> paused_until;  // in ticks, as is the next one
    std::optional<std::uint64_t> advanced_at;
    std::uint64_t bytes_left = 0;
  };
  static constexpr std::uint32_t kMaxDoublings = 5;

  std::uint32_t pause_ticks_;
  std::map<NodeId, Send> sends_;
};

}  // namespace raftkit::driver
