#include "testing/simulation/placement/sim_diagnosis.hpp"

#include <algorithm>

namespace raftkit::testing {

using control::ClusterView;

ClusterView SimDiagnosis::view_from(SimHost& asked) const {
  ClusterView::Reports reports;
  std::vector<NodeId> hosts = asked.engine().hub().links().hosts();
  hosts.push_back(asked.id());
  for (const NodeId id : hosts) {
    SimHost& host = *world_.hosts.at(id);
    if (!asked.engine().host_requests().can_reach(id)) {
      reports.emplace(id, Errc::peer_unreachable);
    } else if (!host.is_responsive()) {
      reports.emplace(id, Errc::timed_out);
    } else {
      reports.emplace(id, control::report_of(host.engine(), &host.manager(), &host.placement()));
    }
  }
  ClusterView view{asked.id(), true};
  view.take(asked.placement());
  view.take(std::move(reports));
  return view;
}

/// The simulation's record of the members may be ahead of all replicas that have reported. So it
/// counts the replicas that work, and does not name one.
std::string SimDiagnosis::fault_of(const SimGroup& group, const ClusterView& view) const {
  const std::size_t wanted = world_.settings.placement.replicas;
  // The host that is asked may not have heard of a new group yet.
  if (!view.groups.contains(group.id) || view.wanted_voters(group.id) == 0) return {};
  const auto works = [](const auto& each) {
    const SimReplica& replica = *each.second;
    return replica.is_up() && replica.host().is_responsive() && !replica.driver().lacks_room() &&
           !replica.driver().handover().is_stalled();
  };
  const auto working = static_cast<std::size_t>(std::ranges::count_if(group.replicas, works));
  if (working >= (group.id == kHostListGroup ? std::min<std::size_t>(wanted, 3) : wanted))
    return {};
  return "group " + std::to_string(group.id.value) + " has only " + std::to_string(working) +
         " working replicas";
}

void SimDiagnosis::check_faults_are_seen() {
  if (world_.now() < next_check_ || world_.returns != nullptr) return;
  next_check_ = world_.now() + milliseconds(700);
  SimHost& asked =
      *std::next(world_.hosts.begin(), static_cast<std::ptrdiff_t>(++turn_ % world_.hosts.size()))
           ->second;
  if (!asked.is_responsive()) return;
  const ClusterView view = view_from(asked);
  // Under load some follower always trails, which must not stand in for a real fault.
  const bool is_unwell = std::ranges::any_of(view.problems, [](const control::Problem& each) {
    return each.severity() != control::Severity::warning &&
           each.code != control::Code::replica_lags;
  });
  for (const auto& [id, group] : world_.groups) {
    const std::string fault = fault_of(group, view);
    world_.marks.hit_if(!fault.empty(), "diagnosis: a fault is seen");
    if (!fault.empty() && !is_unwell)
      world_.miss_budget("diagnosis: host " + to_string(asked.id()) +
                         " lists no problem, although " + fault + world_.describe());
  }
}

std::string SimDiagnosis::any_problem() const {
  for (const auto& [id, host] : world_.hosts) {
    if (!host->is_responsive()) continue;
    const ClusterView view = view_from(*host);
    // The others no longer call a host that they have forgotten after its retirement.
    if (!view.list->hosts.contains(id) || view.list->hosts.at(id).is_retired) continue;
    if (!view.problems.empty())
      return "host " + to_string(id) + " lists a problem: " + view.problems.front().text;
  }
  return {};
}

}  // namespace raftkit::testing
