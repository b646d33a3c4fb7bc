#include "testing/simulation/placement/sim_cordons.hpp"

#include <algorithm>
#include <utility>

#include "core/quorum.hpp"

namespace raftkit::testing {

bool SimCordons::begin(const std::set<NodeId>& hosts, const Stop& stop) {
  used_.insert_range(hosts);
  return cordons_.emplace(hosts, Cordon{{{hosts.begin(), hosts.end()}}, stop}).second;
}

void SimCordons::end(const std::set<NodeId>& hosts) {
  cordons_.at(hosts).has_ended = true;
}

void SimCordons::send(Cordon& cordon, placement::Placement& layer) {
  cordon.is_sent = true;
  const auto note = [&marks = world_.marks](const Result<void>& outcome) {
    marks.hit_if(!outcome && outcome.error().message().contains("no quorum without"),
                 "placement: a cordon is refused");
  };
  layer.change({.cordoned = {cordon.listed}}, {note, layer.executor()});
}

/// The list takes a host that it forgets out of its cordons, so they may have shrunk.
void SimCordons::end_listed(placement::Placement& layer) const {
  placement::ListChange change{.uncordoned = layer.list()->cordons};
  std::erase_if(change.uncordoned, [this](const placement::Cordon& listed) {
    return std::ranges::any_of(cordons_, [&listed](const auto& each) {
      return !each.second.has_ended && std::ranges::includes(each.first, listed.hosts);
    });
  });
  if (!change.uncordoned.empty())
    layer.change(change, {[](const Result<void>&) {}, layer.executor()});
}

void SimCordons::look_after(placement::Placement& layer) {
  if (cordons_.empty()) return;
  const placement::HostListPtr list = layer.list();
  const std::vector<NodeId> may_stop = layer.overview().may_stop;
  const auto is_free = [&may_stop](NodeId host) { return std::ranges::contains(may_stop, host); };
  std::vector<const Cordon*> released;
  for (auto& [hosts, cordon] : cordons_) {
    const bool is_in_force = std::ranges::contains(list->cordons, cordon.listed);
    if (!list->cordons.empty() || !cordon.has_ended) busy_until_ = world_.now() + seconds(2);
    if (!cordon.has_ended && !cordon.is_sent) send(cordon, layer);
    if (cordon.has_ended || !is_in_force || !std::ranges::all_of(hosts, is_free) ||
        std::exchange(cordon.is_released, true))
      continue;
    released.push_back(&cordon);
  }
  end_listed(layer);
  // These may end the process of `layer`.
  for (const Cordon* cordon : released) {
    for (const NodeId each : cordon->listed.hosts)
      cordon->stop(*world_.hosts.at(each));
  }
}

/// A group that has given up a lost voter had no quorum without these hosts before that either.
void SimCordons::check_quorums() const {
  std::set<NodeId> away;
  for (const auto& [hosts, cordon] : cordons_) {
    if (cordon.is_released && !cordon.has_ended) away.insert_range(hosts);
  }
  if (away.empty()) return;
  for (const auto& [id, group] : world_.groups) {
    const Membership& members = group.membership();
    const auto stays = [&](NodeId voter) { return !away.contains(members.find(voter)->host_id()); };
    const std::size_t wanted = id == kHostListGroup ? 3 : world_.settings.placement.replicas;
    if (members.voters.size() < wanted || core::is_quorum(members, stays)) continue;
    fail(
        message_from("cordon: group ", id.value, " needs a host that may stop", world_.describe()));
  }
}

}  // namespace raftkit::testing
