// When to take a snapshot, and how much of the log to keep behind it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <list>
#include <map>
#include <optional>
#include <vector>

#include "raftkit/types.hpp"

namespace raftkit::driver {

/// The largest number where the product would be larger: an option may be as good as infinite.
[[nodiscard]] constexpr std::uint64_t saturated_product(std::uint64_t left, std::uint64_t right) {
  constexpr auto kMost = std::numeric_limits<std::uint64_t>::max();
  return right != 0 && left > kMost / right ? kMost : left * right;
}

/// Followers that are a little behind should be served from the log, so a tail of it is kept behind
/// the snapshot; and what a follower needs after the snapshot that it is being sent must not vanish
/// before it has that, or it would be sent snapshots for ever.
///
/// Owner: driver.
class Snapshotter {
 public:
  struct Limits {
    std::uint64_t snapshot_count = 0;  ///< applied entries between snapshots: taken after count + 1
    std::uint64_t snapshot_bytes = 0;  ///< the same by size; whichever comes first
    std::uint64_t retained_entries = 0;  ///< kept behind a snapshot: this many entries
    /// Or this many bytes, whichever keeps more. While their sizes are not known, as after a start:
    /// kUnknownFactor times as many entries.
    std::uint64_t retained_bytes = 0;
    /// Limits what `retained_entries` keeps. A transfer may keep kTransferFactor times as much.
    std::uint64_t max_retained_bytes = std::uint64_t{128} << 20;
  };

  static constexpr std::uint64_t kTransferFactor = 20;

  Snapshotter(Limits limits, Index last_snapshot)
      : limits_(limits), last_snapshot_(last_snapshot) {}

  /// Entries up to `index` were handed to the state machine.
  void on_dispatched(Index index, std::size_t bytes);

  /// Whether it is time for one; then it counts as begun until saved() or failed().
  [[nodiscard]] bool should_begin(Index dispatched) const;
  /// Whether a requested snapshot that reaches `goal` is needed and can begin now, even if the last
  /// attempt at the same index has failed.
  [[nodiscard]] bool can_begin(Index goal) const { return !is_saving_ && goal > last_snapshot_; }
  [[nodiscard]] std::uint64_t bytes_since_attempt() const { return bytes_ - bytes_at_attempt_; }
  void begun(Index snapshot);
  /// The next one is due at once, if anything was dispatched since the last one: a follower cannot
  /// catch up without it.
  void await() { is_wanted_ = is_awaited_ = true; }
  [[nodiscard]] bool is_awaited() const { return is_awaited_; }
  /// The next attempt is due as far from this one as it would be from a success.
  void failed() { is_saving_ = false; }
  void saved(Index snapshot);
  /// A snapshot from the leader takes the place of an own one.
  void installed(Index snapshot);

  /// The first entry to keep, given a snapshot at `snapshot`. Only a transfer keeps entries before
  /// `cut`.
  [[nodiscard]] Index keep_from(Index snapshot, Index cut = {}) const;

  /// The log may take `room_bytes` of the disk. Up to `state_bytes` of it are cheaper for a voter
  /// than a snapshot. A small state is cheap to send, so the options alone decide about its log.
  void set_sizes(std::uint64_t room_bytes, std::uint64_t state_bytes);
  [[nodiscard]] bool has_transfers() const { return !transfers_.empty(); }
  /// Returns the first entry from which on the log is known to be within that size.
  [[nodiscard]] std::optional<Index> oldest_worth_keeping() const;

  /// A snapshot goes to `peer`, and at `snapshot` the log has to go on for it.
  void transfer_started(NodeId peer, Index snapshot) { transfers_[peer] = {snapshot}; }
  /// It has arrived, so that `peer` needs the log behind it; or it has not, as far as is known.
  void transfer_ended(NodeId peer);
  /// Those to which a transfer has ended, and that have not caught up yet.
  [[nodiscard]] std::vector<NodeId> catching_up() const;
  /// Before the log is cut: how far such a one has got. If it is not connected, it is given up at
  /// the second cut without an advance.
  void follow(NodeId peer, Index match, bool is_connected);
  /// It has caught up, or is no follower any more.
  void forget(NodeId peer) { transfers_.erase(peer); }
  /// Nobody is waited for; whoever needs what is cut now gets another snapshot.
  void forget_all() { transfers_.clear(); }

 private:
  struct Transfer {
    Index held;  // what follows it is kept
    bool has_ended = false;
    bool was_idle = false;
  };
  struct Mark {
    Index index;
    std::uint64_t bytes = 0;  // handed to the state machine before this index
  };
  static constexpr std::uint64_t kMarkEvery = std::uint64_t{1} << 20;
  static constexpr std::uint64_t kUnknownFactor = 20;

  /// Returns where the newest `bytes` of the log begin, or 0 if the marks do not reach that far.
  [[nodiscard]] Index begin_of_newest(std::uint64_t bytes) const;
  [[nodiscard]] std::uint64_t most_bytes(std::uint64_t factor) const;

  Limits limits_;
  Index last_snapshot_;
  Index last_attempt_;
  bool is_saving_ = false;
  bool is_wanted_ = false;
  bool is_awaited_ = false;
  std::uint64_t bytes_ = 0;  // handed to the state machine since the start
  std::uint64_t bytes_at_attempt_ = 0;
  std::uint64_t room_bytes_ = std::numeric_limits<std::uint64_t>::max();
  std::uint64_t worth_bytes_ = 0;
  std::list<Mark> marks_;  // about one per MiB, covering all that may be retained
  std::map<NodeId, Transfer> transfers_;
};

}  // namespace raftkit::driver
