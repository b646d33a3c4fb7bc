#include "control/readiness.hpp"

#include <algorithm>

namespace raftkit::control {

namespace {

/// A host that has lost its directory is not back until its predecessor's replicas are rebuilt.
bool is_owed_replica(const placement::HostList& list,
                     const HostReport& own,
                     NodeId self,
                     std::uint32_t wanted) {
  const Member& listed = list.hosts.at(self).member;
  const auto is_other_host = [&](NodeId id) {
    const auto host = list.hosts.find(id);
    return host != list.hosts.end() && !host->second.is_dead &&
           host->second.member.name != listed.name &&
           host->second.member.peer_urls != listed.peer_urls;
  };
  const auto votes_in = [&own](GroupId id) {
    const auto replica = own.replicas.find(id);
    return replica != own.replicas.end() &&
           std::ranges::any_of(replica->second.members, [&](const MemberReport& each) {
             return each.id == replica->second.id && each.is_voter;
           });
  };
  return std::ranges::any_of(list.groups, [&](const auto& each) {
    const auto& [id, group] = each;
    return id != kHostListGroup && !list.is_removed(id) && !votes_in(id) &&
           std::cmp_less(std::ranges::count_if(group.hosts, is_other_host), wanted);
  });
}

}  // namespace

std::optional<StartWait> Readiness::check(const HostReport& own,
                                          runtime::Engine& engine,
                                          const placement::Placement* cluster) {
  constexpr std::uint64_t timeouts_of_patience = 30;
  if (has_passed_) return {};
  const std::uint64_t ticks = engine.hub().links().now();
  if (cluster != nullptr && !cluster->has_joined()) return StartWait{"waiting for the cluster"};
  const std::uint64_t patience = timeouts_of_patience * engine.options().hub.election_timeout_ticks;
  if (auto wait = check_replicas(own, ticks < patience)) return wait;
  if (cluster != nullptr) {
    // The cluster may have no way to give this host replicas, so the wait must end without moves.
    const ClusterStatus status = cluster->status();
    const PlacementOptions& options = cluster->options();
    if (!status.moves.empty()) moved_at_ = ticks;
    const bool is_young =
        is_new_ && ticks * engine.options().heartbeat_interval < options.replace_after;
    if (!status.is_paused && (is_young || ticks < moved_at_ + patience) &&
        is_owed_replica(*cluster->list(), own, engine.options().identity.node, options.replicas))
      return StartWait{"waiting for the replicas that its groups lack", true};
  }
  has_passed_ = true;
  return {};
}

/// A replica without a leader, or one that the program does not start, counts only for a while.
std::optional<StartWait> Readiness::check_replicas(const HostReport& own, bool is_patient) {
  std::size_t behind = 0;
  std::size_t idle = 0;
  bool is_full = false;
  for (const auto& [id, replica] : own.replicas) {
    if (replica.is_ready && replica.behind_seconds == 0) caught_up_.insert(id);
    is_full = is_full || replica.code == Code::disk_full || replica.code == Code::no_descriptors;
    const bool may_recover = replica.code == Code::none || replica.code == Code::replica_stalled ||
                             replica.code == Code::replica_stopped;
    if (may_recover && !caught_up_.contains(id)) ++(replica.leader == NodeId{0} ? idle : behind);
  }
  if (behind > 0)
    return StartWait{"replicas that are catching up: " + std::to_string(behind), true};
  if ((idle == 0 || !is_patient) && (still_serves(own) || is_full)) return {};
  const auto opens = [](const auto& each) { return each.second.code == Code::replica_stopped; };
  return std::ranges::any_of(own.replicas, opens) ? StartWait{"opening the replicas", true}
                                                  : StartWait{"waiting for a leader"};
}

bool still_serves(const HostReport& own) {
  const std::map<NodeId, LinkReport>& links = own.details.links;
  if (std::ranges::contains(own.details.findings, Code::host_refused, &Finding::code)) return false;
  const auto works = [](const auto& link) { return link.second.error.empty(); };
  if (own.replicas.empty()) return links.empty() || std::ranges::any_of(links, works);
  return std::ranges::any_of(own.replicas, [&](const auto& each) {
    const ReplicaReport& replica = each.second;
    const auto leader = std::ranges::find(replica.members, replica.leader, &MemberReport::id);
    const auto link = leader == replica.members.end() ? links.end() : links.find(leader->host);
    return replica.is_ready && (link == links.end() || works(*link));
  });
}

}  // namespace raftkit::control
