// A cluster in virtual time whose one group keeps a lease.
#pragma once

#include <memory>
#include <string>

#include "support/leases.hpp"
#include "support/virtual_cluster.hpp"

namespace raftkit::test {

class LeasedCluster : public VirtualCluster {
 public:
  explicit LeasedCluster(std::size_t founders, bool is_placed = false) : VirtualCluster(founders) {
    machine = [] { return std::make_unique<Leases>(); };
    placement = is_placed ? std::optional(PlacementOptions{
                                .groups = 1, .replicas = static_cast<std::uint32_t>(founders)})
                          : std::nullopt;
    found("time");
  }

  /// Asks the leader's state machine, which wakes no group.
  std::string peek(std::string_view question) {
    return std::string(
        must(leader_of({}).replica({})->state_machine().answer_query(Bytes::copy_of(question)))
            .view());
  }
  bool sleeps() {
    return leader_of({}).replica({})->replica().state() == hub::Replica::State::asleep;
  }
};

}  // namespace raftkit::test
