// The checks and waits that come before an embedder's membership change is proposed.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "driver/driver_state.hpp"
#include "driver/ports.hpp"
#include "driver/proposals.hpp"

namespace raftkit::driver {

class LeaderHandover;
class ReportExchange;
class RequestPort;

/// Carries out a request as a series of simpler ones: a read, a leadership transfer and a proposal.
/// Each handler is called when the change is applied here, with an empty result. Owner: driver.
class MembershipRequests {
 public:
  struct Needs {
    Proposals& proposals;
    const LeaderHandover& handover;
    const ReportExchange& reports;
    RequestPort& requests;
    const Ports& ports;
  };

  MembershipRequests(const DriverState& state, const Needs& needs)
      : state_(state),
        proposals_(needs.proposals),
        handover_(needs.handover),
        reports_(needs.reports),
        requests_(needs.requests),
        ports_(needs.ports) {}

  /// Errors: those of Driver::propose() · invalid_argument (it cannot be carried out on what this
  /// node knows of the membership) · command_too_large (snapshots could not hold the result) ·
  /// proposal_dropped also if another change was under way.
  void propose(const MembershipChange& change, ProposeHandler handler);
  /// propose() as embedders get it: checks new peer URLs against the newest membership, and a
  /// leader that would lose its vote hands over first. Errors, too: invalid_argument (the transport
  /// cannot use a URL) · already_exists (another member has it).
  void request_change(MembershipChange change, ProposeHandler handler);
  /// Makes a voter of a learner once it has caught up, and removes `replaced` in the same change.
  /// Errors: those of propose() · peer_not_found · not_caught_up · the error that the learner
  /// reports.
  void promote(NodeId learner, ProposeHandler handler, std::optional<NodeId> replaced = {});
  /// Errors: those of request_change() · peer_not_found.
  void remove(NodeId member, ProposeHandler handler);
  /// Returns whether the leader may append what another member has checked and forwarded.
  [[nodiscard]] bool are_still_valid(const SmallVector<Proposal, 1>& proposals) const;
  /// Returns whether a learner whose log keeps up has the state for a promotion (C1). The first
  /// call sets its goal.
  [[nodiscard]] bool has_reached_goal(NodeId learner);
  void note_progress(const Envelope& envelope);
  void tick_resignations();
  void tick_promotions();
  void fail_all();
  [[nodiscard]] bool is_empty() const { return resignations_.empty() && promotions_.empty(); }

 private:
  /// A change that takes this node's vote, and waits for the successor to be ready for it.
  struct Resignation {
    MembershipChange change;
    ProposeHandler handler;
    std::uint64_t deadline = 0;  // in ticks
  };
  /// A promotion that waits for its learner to reach `goal`.
  struct Promotion {
    NodeId learner;
    ProposeHandler handler;
    Index goal;
    std::uint64_t began = 0;  // in ticks
    std::optional<NodeId> replaced;
  };

  template <class Next>
  void when_up_to_date(ProposeHandler handler, Next next);
  /// Errors: not_caught_up.
  [[nodiscard]] Result<void> check_copies(const MembershipChange& change) const;
  void hand_over_and_change(MembershipChange change, ProposeHandler handler);
  void propose_promotion(NodeId learner, ProposeHandler handler, std::optional<NodeId> replaced);

  const DriverState& state_;
  Proposals& proposals_;  // answers and counts the refusals
  const LeaderHandover& handover_;
  const ReportExchange& reports_;
  RequestPort& requests_;
  const Ports& ports_;
  std::vector<Resignation> resignations_;
  std::vector<Promotion> promotions_;
  std::map<NodeId, Index> goals_;  // for the states of the learners
};

}  // namespace raftkit::driver
