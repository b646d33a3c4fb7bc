// The checks and waits that come before an embedder's membership change is proposed.
#pragma once

#include <cstdint>
#include <vector>

#include "driver/ports.hpp"
#include "driver/proposals.hpp"

namespace raftkit::driver {

class Driver;

/// Carries out Driver::request_change(), promote() and remove() as a series of the driver's simpler
/// requests: a read, a leadership transfer, and change_membership().
///
/// Owner: driver.
class MembershipRequests {
 public:
  MembershipRequests(Driver& driver,
                     Proposals& proposals,
                     const Ports& ports,
                     const std::uint64_t& now)
      : driver_(driver), proposals_(proposals), ports_(ports), now_(now) {}

  void request_change(MembershipChange change, ProposeHandler handler);
  void promote(NodeId learner, ProposeHandler handler, std::optional<NodeId> replaced);
  void remove(NodeId member, ProposeHandler handler);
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
  void hand_over_and_change(MembershipChange change, ProposeHandler handler);
  void propose_promotion(NodeId learner, ProposeHandler handler, std::optional<NodeId> replaced);

  Driver& driver_;
  Proposals& proposals_;  // answers and counts the refusals
  const Ports& ports_;
  const std::uint64_t& now_;  // the driver's, in ticks
  std::vector<Resignation> resignations_;
  std::vector<Promotion> promotions_;
};

}  // namespace raftkit::driver
