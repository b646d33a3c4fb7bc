// The reports that a member sends and receives, and what it knows about its peers from them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "raftkit/message.hpp"

#include "driver/driver_state.hpp"
#include "driver/ports.hpp"
#include "driver/reports/history_checks.hpp"
#include "driver/reports/member_report.hpp"
#include "driver/reports/probation.hpp"
#include "driver/side_messages.hpp"
#include "driver/snapshot_sends.hpp"

namespace raftkit::driver {

class LeaderHandover;
class LogRetention;
class Repairs;
class ResultChecks;

/// Carries out the rules X1 to X5 and H2 of docs/protocol.md. Owner: driver.
class ReportExchange {
 public:
  static constexpr std::uint64_t kNoLimit = std::numeric_limits<std::uint64_t>::max();

  /// What is known from a peer's reports.
  struct Known {
    MemberHealth health;
    std::uint64_t max_payload_bytes = 0;
    std::uint64_t lease_nanoseconds = kNoLimit;
    std::uint64_t heard_at = 0;       ///< in ticks
    std::uint64_t progressed_at = 0;  ///< when it last showed that it is catching up
    bool has_verdict = false;

    /// A restore shows no progress, so a caller's move also waits for a member that is busy. (C2)
    [[nodiscard]] std::uint64_t awaited_at() const {
      return health.condition == Condition::busy ? heard_at : progressed_at;
    }
  };

  /// Hears at once of what must not wait for a tick.
  class Listener : public base::Interface {
   public:
    virtual void on_settings_changed() = 0;
    virtual void on_peer_failed() = 0;
    /// The peer has a verdict, and takes no part until somebody vouches for it.
    virtual void on_peer_waits(NodeId peer) = 0;
    virtual void on_older_copy(NodeId accuser) = 0;
    /// Gives this member and its peers a verdict, because two histories have met. (H6)
    virtual void contest(NodeId accuser, const std::string& why) = 0;
  };

  struct Needs {
    HistoryChecks& checks;
    const SnapshotSends& sends;
    const LeaderHandover& handover;
    const Repairs& repairs;
    ResultChecks& results;
    const LogRetention& retention;
    Probation& probation;
    Listener& listener;
    Ports& ports;
  };

  ReportExchange(const DriverState& state, const Needs& needs);

  /// Adds a report to the messages that need one. Call it right before they leave.
  void attach(std::span<Envelope> envelopes);
  /// Sends a message that is not the core's at once, with a report if one is due.
  void send(NodeId to, SideMessage message);
  /// Checks the report of `envelope`. Returns false if the message must be ignored.
  [[nodiscard]] bool admit(const Envelope& envelope) {
    return (envelope.report.empty() && !has_ignored_ && !awaits_first_report_) || judge(envelope);
  }
  /// Ignores `peer` for the rest of the term (H2).
  void on_proof_of_loss(NodeId peer, const std::string& proof);
  /// Ignores the peer until a report shows that the two agree.
  void ignore(NodeId id, const std::string& why);
  /// The next message for `peer` asks for its report.
  void ask(NodeId peer);
  /// All peers need a new report.
  void renew();
  void on_members_changed();
  void on_connection(NodeId id);
  /// The host of `id` says that it has failed.
  void on_failed(NodeId id, const Error& error);
  void send_last_report(const Error& failure);
  /// Asks all peers to take the verdict that this member is about to store.
  void send_contest();
  void tick();

  /// Returns null if `peer` has not reported, as an older release never does.
  [[nodiscard]] const Known* find(NodeId peer) const;
  /// Returns whether the peer may have a later cluster time that this member has yet to take.
  [[nodiscard]] bool awaits_time_of(NodeId peer) const;
  /// Returns whether the peer has reported a history that agrees with this member's.
  [[nodiscard]] bool shares_history(NodeId peer) const;
  /// Returns whether the messages of `peer` are ignored (H2).
  [[nodiscard]] bool is_ignored(NodeId peer) const;
  [[nodiscard]] std::size_t differing_peers() const {
    return has_ignored_
               ? static_cast<std::size_t>(std::ranges::count(peers_, true, &Peer::is_ignored))
               : 0;
  }
  /// Returns whether a connected peer serves another history, and neither is provably outdated.
  [[nodiscard]] bool has_rival() const;
  /// Returns a connected member that has committed an entry which this member's log lacks (H5).
  [[nodiscard]] std::optional<NodeId> member_ahead() const;
  /// Returns this member's own health, or the last one that `member` has reported, or else `works`.
  [[nodiscard]] MemberHealth health_of(NodeId member) const;
  [[nodiscard]] bool lacks_room_for_snapshot() const {
    return own_snapshot_.error == Errc::out_of_space;
  }
  /// Returns whether this follower's condition has changed since its last report to the leader.
  [[nodiscard]] bool owes_leader_a_report() const;
  /// Returns whether a connected peer has yet to confirm a report, or awaits an echo (X3).
  [[nodiscard]] bool is_exchanging() const;
  [[nodiscard]] bool knows_one_that_cannot_write() const;
  /// Returns whether the leader of this term, which may be this member, is blocked.
  [[nodiscard]] bool knows_blocked_leader() const {
    return blocked_in_ && is_blocked_in_this_term();
  }
  [[nodiscard]] bool knows_replaceable_leader() const {
    return is_replaceable_ && knows_blocked_leader();
  }
  /// Returns the longest lease that all voters allow (S1).
  [[nodiscard]] std::uint64_t shortest_lease() const { return shortest_lease_; }
  /// Returns by which factor a follower must lengthen its election timeout for its leader (S7).
  [[nodiscard]] std::uint64_t timeout_factor() const { return timeout_factor_; }
  /// Returns the longest round trip between the leader and a voter, as it was last known.
  [[nodiscard]] std::uint32_t round_trip_milliseconds() const {
    return round_trip_microseconds_ / 1'000;
  }

 private:
  enum class Awaited : std::uint8_t { none, echo, confirmation };
  static constexpr std::uint32_t kUnmeasured = std::numeric_limits<std::uint32_t>::max();

  struct Peer {
    NodeId id;
    std::optional<Known> known = {};
    std::uint64_t awaited_since = 0;  // the first stamp whose echo counts
    std::uint64_t newest_stamp = 0;   // of its reports
    std::uint64_t owed_echo = 0;
    std::uint64_t forget_at = 0;  // in ticks, unless it reports on its new connection; 0: never
    std::uint32_t round_trip_microseconds = kUnmeasured;
    std::uint32_t silent_ticks = 0;  // in which it has sent messages, while it has not reported
    SnapshotNews snapshot = {};      // what this leader has told it
    std::optional<Term> disproved_in = {};
    std::optional<EntryId> committed = {};  // in this history, as told on this connection
    Index most_applied = {};                // by any of its processes
    Awaited awaited = Awaited::confirmation;
    Condition told = Condition::works;  // in the last report for it
    bool is_update_due = false;
    bool is_ignored = false;
    bool is_rival = false;
    bool has_later_time = false;           // but had another log, so that it could not be taken
    bool is_heard_without_report = false;  // since the last tick
  };

  [[nodiscard]] Peer& peer_of(NodeId id);
  void await(Peer& peer, Awaited awaited) const;
  [[nodiscard]] std::uint64_t clock_microseconds() const;
  [[nodiscard]] MemberReport describe_self();
  [[nodiscard]] Bytes compose(Peer& peer, MessageClass carrier);
  void send_to_all(const MemberReport& report);
  [[nodiscard]] bool judge(const Envelope& envelope);
  void on_difference(Peer& peer,
                     const Envelope& envelope,
                     const MemberReport& report,
                     const std::string& difference);
  [[nodiscard]] bool on_agreement(Peer& peer, const Envelope& envelope, const MemberReport& report);
  void forget(Peer& peer);
  void note_silence(Peer& peer);
  /// Returns whether the peer's release or transport drops reports.
  [[nodiscard]] bool is_unchecked(const Peer& peer) const;
  void compare_clocks(Peer& peer, const ClockReading& reading);
  void follow_heartbeats(const MemberReport& report, NodeId leader);
  /// Returns whether `echo` confirms a report.
  [[nodiscard]] bool take_echo(Peer& peer, const Envelope& envelope, std::uint64_t echo);
  void remember(Peer& peer, const MemberReport& report);
  [[nodiscard]] bool is_blocked_in_this_term() const;
  void tick_leader();
  void review_settings();

  const DriverState& state_;
  HistoryChecks& checks_;
  const SnapshotSends& sends_;
  const LeaderHandover& handover_;
  const Repairs& repairs_;
  ResultChecks& results_;
  const LogRetention& retention_;
  Probation& probation_;
  Listener& listener_;
  Ports& ports_;
  std::vector<Peer> peers_;
  std::uint64_t clock_offset_;  // It keeps the stamps of different processes far apart.
  std::uint64_t last_stamp_ = 0;
  MemberHealth told_;
  std::uint64_t shortest_lease_ = kNoLimit;
  Term leader_term_;  // of the last report from a leader
  std::uint64_t timeout_factor_ = 1;
  std::uint32_t round_trip_microseconds_ = 0;
  SnapshotNews own_snapshot_;       // from this member's leader
  std::optional<Term> blocked_in_;  // the term of the latest leader that said so, if it still does
  bool is_replaceable_ = false;
  bool has_ignored_ = false;
  bool awaits_first_report_ = true;  // of any peer
};

}  // namespace raftkit::driver
