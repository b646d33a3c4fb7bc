// The comparison of a member's history and membership with those of a peer.
#pragma once

#include <optional>
#include <string>

#include "raftkit/raw_node.hpp"

#include "driver/driver_state.hpp"
#include "driver/ports.hpp"
#include "driver/reports/member_report.hpp"

namespace raftkit::driver {

class FailurePort;
class Repairs;

/// Carries out the rules H1, H3, H6, S5 and S6 of docs/protocol.md. Owner: driver.
class HistoryChecks {
 public:
  struct Needs {
    const RawNode& node;
    const Repairs& repairs;
    FailurePort& failures;
    Ports& ports;
  };

  /// The driver has replayed, or will replay, all entries after `snapshot`.
  HistoryChecks(const DriverState& state, Index snapshot, const Needs& needs)
      : state_(state),
        node_(needs.node),
        repairs_(needs.repairs),
        failures_(needs.failures),
        ports_(needs.ports),
        since_(snapshot + 1) {}

  /// The snapshot may come from a release that drops the lineage.
  void on_snapshot(Index last) { since_ = std::max(since_, last + 1); }
  /// Returns how the sender of `report` differs from this member, if it does. Stops this member if
  /// the group has gone on without it.
  [[nodiscard]] std::optional<std::string> judge(NodeId peer, const MemberReport& report);

  /// Stops this member, and returns true, if it lacks entries that it has acknowledged to the
  /// leader of `report`, whose heartbeat commits up to `commit`.
  [[nodiscard]] bool finds_own_loss(NodeId peer, const MemberReport& report, Index commit);

  /// Returns whether the differing sender of `report` serves too, and nothing shows it to be wrong.
  [[nodiscard]] bool is_rival(NodeId peer, const MemberReport& report) const;

  /// Returns whether a rival's `report` shows this leader that both sides must stop. (H6)
  [[nodiscard]] bool proves_fork(const MemberReport& report) const;

  [[nodiscard]] core::History history() const;
  [[nodiscard]] MembersDigest members() const;
  /// Returns whether this member's log begins with other founders than the leader's.
  [[nodiscard]] bool needs_snapshot() const {
    return has_other_founders_ && node_.status().last <= Index{1};
  }

 private:
  [[nodiscard]] std::optional<std::string> compare_histories(const MemberReport& report) const;
  [[nodiscard]] std::optional<std::string> compare_members(const MemberReport& report) const;
  /// Returns whether `member` is alone in `stale`, and has returned to older data than the side
  /// with `moved`.
  [[nodiscard]] bool is_outdated(NodeId member,
                                 const MembersDigest& stale,
                                 const MembersDigest& moved,
                                 const MemberReport& report) const;
  /// Returns whether this member leads, and has applied every committed change of the members.
  [[nodiscard]] bool is_current() const;
  [[nodiscard]] bool has_joined_with_other_founders(const MemberReport& report) const;

  const DriverState& state_;
  const RawNode& node_;
  const Repairs& repairs_;
  FailurePort& failures_;
  Ports& ports_;
  Index since_;
  bool has_other_founders_ = false;
};

}  // namespace raftkit::driver
