// What a member with a stored verdict may do, and when that verdict is lifted.
#pragma once

#include <map>
#include <optional>

#include "base/verdict.hpp"
#include "driver/driver_state.hpp"
#include "driver/reports/member_report.hpp"

namespace raftkit::driver {

/// Carries out the rule H4 of docs/protocol.md. The member first waits for a peer that vouches for
/// it, and then catches up with what that peer has committed. Owner: driver.
class Probation {
 public:
  Probation(const DriverState& state, const Recovered& recovered);

  /// Begins the wait anew. Returns whether `verdict` has taken the place of one with another
  /// reason, or of none, and so must be stored.
  [[nodiscard]] bool impose(base::Verdict verdict);
  /// The sender of `report` has confirmed a report of this process, and has the same history up to
  /// `committed`.
  void on_accepted(NodeId peer, const MemberReport& report, EntryId committed);
  /// Lifts the verdict, and returns true, if its cause is gone. The entries that the core holds
  /// must be on their way to the log. Needs a verdict.
  [[nodiscard]] bool maybe_lift();

  [[nodiscard]] const std::optional<base::Verdict>& verdict() const { return verdict_; }
  /// Returns whether no peer has vouched yet, so that the core must get no input.
  [[nodiscard]] bool is_waiting() const { return verdict_ && !is_vouched_for_; }
  /// Returns whether the core must not see this message. Needs a verdict.
  [[nodiscard]] bool bars(const Message& message) const;
  /// Returns whether `report` shows that the other process of this member has come further.
  [[nodiscard]] bool is_older_copy(const MemberReport& report) const;

 private:
  [[nodiscard]] bool may_vouch(NodeId peer, const MemberReport& report, EntryId committed) const;
  [[nodiscard]] bool is_accepted_by_all() const;
  [[nodiscard]] bool is_behind(EntryId last) const;

  const DriverState& state_;
  std::optional<base::Verdict> verdict_;
  std::map<NodeId, EntryId> accepted_by_;  // with what each may have committed
  bool is_vouched_for_;
};

}  // namespace raftkit::driver
