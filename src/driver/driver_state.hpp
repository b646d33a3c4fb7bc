// The facts about a node that all parts of its driver may read.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>

#include "raftkit/raw_node.hpp"

#include "driver/life.hpp"
#include "driver/options.hpp"
#include "driver/peers/contacts.hpp"
#include "driver/recovered.hpp"

namespace raftkit::driver {

[[nodiscard]] inline bool have_same_members(const Membership& one, const Membership& other) {
  return one.voters == other.voters && one.voters_outgoing == other.voters_outgoing &&
         one.learners == other.learners;
}

/// The lack of disk space in a group whose quorum needs a voter with a full disk.
enum class Shortage : std::uint8_t {
  none,
  elsewhere,
  here,  ///< This member writes into the reserve of its log.
};

/// Only Driver changes it, and it leads to none of the parts. Owner: driver.
class DriverState {
 public:
  DriverState(const DriverOptions& options, const Recovered& recovered, RawNode node);

  [[nodiscard]] const DriverOptions& options() const { return options_; }
  [[nodiscard]] bool takes_requests() const { return life_.takes_requests(); }
  /// Returns why no request is taken that ends in the log, if so.
  [[nodiscard]] std::optional<Errc> refusal() const;
  /// As refusal(), for the embedder's requests. A witness still publishes itself.
  [[nodiscard]] std::optional<Errc> refusal_of_callers() const;
  [[nodiscard]] bool has_dispatched_this_term() const { return dispatched_.last.term == term(); }
  [[nodiscard]] RaftStatus status() const { return node_.status(); }
  void read_status(RaftStatus& status) const { node_.read_status(status); }
  [[nodiscard]] SoftState soft_state() const { return node_.soft_state(); }
  [[nodiscard]] bool leads() const { return soft_state().role == Role::leader; }
  [[nodiscard]] std::uint64_t now() const { return now_; }  ///< in ticks
  [[nodiscard]] const Life& life() const { return life_; }
  [[nodiscard]] bool is_sound() const { return is_sound_; }
  [[nodiscard]] Term term() const { return node_.term(); }
  [[nodiscard]] const MembershipPtr& membership() const { return dispatched_.membership; }
  /// Returns an index since which the voters and learners have not changed. It is that of the last
  /// change, unless a snapshot hides it.
  [[nodiscard]] Index members_since() const { return members_since_; }
  [[nodiscard]] EntryId last_entry() const;
  /// What the state machine holds; behind status().applied while a snapshot is being restored.
  [[nodiscard]] Index applied_index() const { return applied_; }
  /// Returns the state after the last entry that was passed to the state machine.
  [[nodiscard]] const SnapshotMeta& dispatched() const { return dispatched_; }
  /// Returns the state that the state machine will have after the jobs that the ports have been
  /// given so far. Errors: stopped · damaged · not_caught_up (a joining member has no state yet).
  [[nodiscard]] Result<SnapshotMeta> state_to_capture() const;
  [[nodiscard]] bool is_witness() const { return options_.self.is_witness; }
  [[nodiscard]] bool relies_on_witness() const { return node_.relies_on_witness(); }
  [[nodiscard]] bool is_log_full() const { return is_log_full_; }
  /// Returns whether the state machine pauses for lack of disk space.
  [[nodiscard]] bool is_state_full() const { return is_state_full_; }
  /// Returns whether this member's disk is full, although its log may go on.
  [[nodiscard]] bool lacks_room() const {
    return is_log_full_ || is_state_full_ || shortage_ == Shortage::here;
  }
  [[nodiscard]] Shortage shortage() const { return shortage_; }
  [[nodiscard]] bool takes_commands() const {
    return !is_state_full_ && shortage_ == Shortage::none;
  }
  [[nodiscard]] bool is_connected(NodeId peer) const {
    return contacts_.connected().contains(peer);
  }
  /// What is committed of the members up to here, this node knows or is about to apply: after a
  /// restart it calls the others before it has.
  [[nodiscard]] Index knows_up_to() const {
    if (contacts_.insists(now_) && leads()) return Index{std::numeric_limits<std::int64_t>::max()};
    return std::max(dispatched_.last.index, status().commit);
  }
  /// Returns whether the node had taken part in no term when it started.
  [[nodiscard]] bool is_new() const { return is_new_; }

 private:
  friend class Driver;

  DriverOptions options_;
  RawNode node_;
  std::uint64_t now_ = 0;  // in ticks
  Life life_;
  SnapshotMeta dispatched_;  // the state after the last entry handed to the state machine
  Index applied_;            // what the state machine has reported
  Contacts contacts_;
  bool is_short_of_memory_ = false;
  bool is_log_full_ = false;
  bool is_state_full_ = false;
  Shortage shortage_ = Shortage::none;
  bool is_new_;
  bool is_sound_;
  Index members_since_;
};

}  // namespace raftkit::driver
