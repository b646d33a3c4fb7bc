#include "testing/simulation/sim_hung_leader.hpp"

#include <memory>

#include "testing/check.hpp"

namespace raftkit::testing {

namespace {

/// Asks `node` again and again until it has answered one proposal and one read.
void await_service(SimCluster& cluster, SimNode& node, const SpareCommands& command) {
  // A late answer may come when this function has returned.
  const auto has_written = std::make_shared<bool>(false);
  const auto has_read = std::make_shared<bool>(false);
  SimTime next_attempt = cluster.now();
  within(
      cluster,
      seconds(10),
      "a healthy member does not answer requests while another member hangs",
      [&] {
        if (node.is_up() && cluster.now() >= next_attempt) {
          next_attempt = cluster.now() + milliseconds(500);
          node.propose(command(node, 0), [has_written](error_code code, const driver::Proposed&) {
            *has_written = *has_written || !code;
          });
          node.read_index([has_read](error_code code, Index) { *has_read = *has_read || !code; });
        }
        return *has_written && *has_read;
      });
}

}  // namespace

void check_hung_leader(SimCluster& cluster, const SpareCommands& command, std::uint64_t choice) {
  SimNode* const hung = cluster.settled_leader();
  if (hung == nullptr || cluster.is_cut_short()) return;
  const MembershipPtr members = hung->driver().membership();
  if (members->is_joint() || members->voters.size() < 3) return;

  hung->set_disk({.is_hung = choice % 2 == 0, .is_state_hung = choice % 2 == 1});
  hung->propose(command(*hung, 0), [](error_code, const driver::Proposed&) {});
  // Five stall timeouts if the disk was slow a moment ago, and a few attempts to hand over.
  within(cluster, seconds(20), "a hung leader does not step down", [&] { return !hung->leads(); });
  const Term deposed_in = hung->driver().term();
  for (SimNode* node : cluster.members_up()) {
    if (node != hung && members->is_voter(node->id())) await_service(cluster, *node, command);
  }
  cluster.run_until(cluster.now() + seconds(3));
  require(!hung->leads(),
          "liveness: node ",
          hung->id(),
          " stepped down in term ",
          deposed_in,
          " and leads again while it hangs");
  hung->set_disk({});
}

}  // namespace raftkit::testing
