// The membership changes that a member proposes without being asked.
#pragma once

#include <cstdint>
#include <optional>

#include "driver/driver_state.hpp"
#include "driver/peers/contacts.hpp"
#include "driver/proposals.hpp"

namespace raftkit::driver {

class MembershipRequests;
class ReportExchange;

/// Promotes learners, records new peer URLs, and asks for this member's conversion into a witness.
/// Each change is safe to repeat, so one that is refused waits for a later tick. Owner: driver.
class MembershipUpkeep {
 public:
  struct Needs {
    RawNode& node;
    Contacts& contacts;
    Proposals& proposals;
    MembershipRequests& membership_requests;
    const ReportExchange& reports;
    Ports& ports;
  };

  MembershipUpkeep(const DriverState& state, const Needs& needs)
      : state_(state),
        node_(needs.node),
        contacts_(needs.contacts),
        proposals_(needs.proposals),
        membership_requests_(needs.membership_requests),
        reports_(needs.reports),
        ports_(needs.ports) {}

  void tick();
  void on_leader_changed() { promotion_goal_.reset(); }

 private:
  void ask_for_conversion();
  void promote_learners();
  void record_urls();

  const DriverState& state_;
  RawNode& node_;
  Contacts& contacts_;
  Proposals& proposals_;
  MembershipRequests& membership_requests_;
  const ReportExchange& reports_;
  Ports& ports_;
  std::optional<Index> promotion_goal_;  // committed when the present round of promotions began
  std::uint64_t next_conversion_ = 0;    // in ticks; 0: none was asked for
};

}  // namespace raftkit::driver
