// What a member tells a peer about its options, its history and its health, and its encoding.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "raftkit/result.hpp"

#include "core/lineage.hpp"
#include "driver/repair/result_checksums.hpp"
#include "driver/timekeeper.hpp"

namespace raftkit::driver {

/// On the wire: never reuse a value. A member reports the highest one that applies.
enum class Condition : std::uint8_t {
  works = 0,
  busy = 1,             ///< its state machine is stalled, perhaps by a long command or a restore
  cannot_catch_up = 2,  ///< the snapshots that it needs fail again and again
  cannot_write = 3,     ///< its disk is full or hangs
  unsound = 4,
  failed = 5,
};

struct MemberHealth {
  Index applied;
  Condition condition = Condition::works;
  Errc error = {};               ///< the cause, unless it works
  bool awaits_snapshot = false;  ///< its leader has one on the way

  [[nodiscard]] bool works() const { return condition == Condition::works; }
  [[nodiscard]] bool has_state() const { return condition < Condition::unsound; }
  /// An unsound member whose disk is full or hangs gives that as its cause.
  [[nodiscard]] bool cannot_write() const {
    return condition == Condition::cannot_write ||
           (condition == Condition::unsound &&
            (error == Errc::out_of_space || error == Errc::timed_out));
  }
  /// Returns whether it may be promoted (C1). Every member starts with index 1, without a state.
  [[nodiscard]] bool works_up_to(Index goal) const {
    return works() && applied >= goal && applied > Index{1};
  }
  /// Returns the error for a request that has waited for this member in vain.
  [[nodiscard]] Errc refusal() const {
    return is_hopeless() || (!works() && error != Errc::timed_out) ? error : Errc::not_caught_up;
  }
  /// Returns whether there is no point in waiting for it.
  [[nodiscard]] bool is_hopeless() const {
    return condition == Condition::failed || condition == Condition::cannot_catch_up;
  }
};

/// What a leader does for one follower that needs a snapshot.
struct SnapshotNews {
  bool is_on_its_way = false;
  Errc error = {};  ///< of the last transfer, if several have failed in a row

  friend bool operator==(const SnapshotNews&, const SnapshotNews&) = default;
};

/// A digest of the voters and learners, which holds from one index to another. It is 0 while the
/// sender is none of them.
struct MembersDigest {
  std::uint64_t digest = 0;
  Index from;
  Index to;
};

/// docs/protocol.md has the rules and the field numbers.
struct MemberReport {
  std::uint64_t stamp = 0;
  std::uint64_t echo = 0;  ///< the stamp of the receiver's report that this one confirms, or 0
  bool wants_echo = false;
  Term term;
  bool leads = false;
  bool has_leader = false;  ///< which may be the sender itself

  std::uint64_t max_payload_bytes = 0;
  std::uint64_t lease_nanoseconds = 0;
  std::uint32_t heartbeat_milliseconds = 0;
  std::uint64_t founding_digest = 0;
  MembersDigest members;
  std::optional<core::History> history;  ///< absent once the receiver has confirmed it

  MemberHealth health;
  std::string failure;  ///< the message of the error, in a last report
  bool has_verdict = false;
  bool contests = false;  ///< The sender has just met another history, so the receiver stops too.
  /// For a receiver with a verdict: the most that any process of it has reported as applied.
  Index receiver_applied;
  EntryId last;  ///< likewise: the end of the log, if the sender is a data voter without a leader
  ClockReading clock;  ///< all zeros if the commands carry no time, and from raftkit 0.6.0
  ResultReport results;

  // Only a leader sets the following.
  bool is_blocked = false;
  bool is_replaceable = false;  ///< it is blocked, and the others may be a quorum that can write
  bool lacks_entries = false;   ///< the receiver has acknowledged more than this leader holds
  std::uint32_t round_trip_microseconds = 0;
  SnapshotNews snapshot;
};

[[nodiscard]] Bytes encode(const MemberReport& report);
/// Errors: malformed.
[[nodiscard]] Result<MemberReport> decode_report(const Bytes& bytes);

/// Returns the code that stands for `error` in a report or a notice.
[[nodiscard]] inline Errc code_of(const Error& error) {
  const bool is_ours = error.code().category() == error_category();
  return is_ours ? static_cast<Errc>(error.code().value()) : Errc::io_error;
}

}  // namespace raftkit::driver
