#include "assembly/admission.hpp"

#include <algorithm>

#include "base/admin_command.hpp"
#include "base/text/text.hpp"
#include "placement/join_policy.hpp"

namespace raftkit::assembly {

namespace {

std::string described(const Membership& membership) {
  std::string all;
  for (const Member& member : membership.members)
    all += (all.empty() ? "" : ", ") + (member.name.empty() ? to_string(member.id) : member.name) +
           "=" + config::join(member.peer_urls);
  return all;
}

}  // namespace

Result<PeerAnswer> ask_the_others(const config::InitialCluster& described,
                                  const config::ClusterMember& self,
                                  std::chrono::milliseconds timeout,
                                  StartPort& port) {
  std::string failures;
  for (const config::ClusterMember& other : described.members) {
    if (other.id == self.id) continue;
    auto known = port.members(other.peer_urls, timeout);
    if (known) return known;
    failures += "; " + other.name + ": " + known.error().message();
  }
  return Error(Errc::peer_unreachable,
               failures.empty() ? "--initial-cluster names no other member"
                                : "no other member of --initial-cluster answers" + failures);
}

bool is_founded(const RemoteCluster& answer) {
  if (answer.host != NodeId{0})
    return placement::Greeting::parse(answer.greeting).stage == placement::Greeting::Stage::founded;
  return std::ranges::any_of(answer.membership.members,
                             [](const Member& each) { return !each.name.empty(); });
}

Result<Admission> find_admission(const RemoteCluster& cluster,
                                 const config::ClusterMember& self,
                                 const config::HostLookup& look_up,
                                 const std::string& admin_tool,
                                 JoinBy by) {
  const auto& members = cluster.membership.members;
  const auto found = std::find_if(members.begin(), members.end(), [&](const Member& member) {
    return member.peer_urls == self.peer_urls;
  });
  if (found != members.end()) return Admission{cluster.cluster, found->id};
  // As in etcd, the member may have been added by its name and started by its address.
  std::vector<NodeId> alike;
  for (const Member& member : members) {
    if (config::are_same_urls(member.peer_urls, self.peer_urls, look_up))
      alike.push_back(member.id);
  }
  if (alike.size() == 1) return Admission{cluster.cluster, alike.front()};
  const std::string urls = config::join(self.peer_urls);
  const std::string option =
      by == JoinBy::url ? "--initial-join" : "--initial-cluster-state existing";
  const std::string list =
      by == JoinBy::url ? "--initial-advertise-peer-urls" : "--initial-cluster";
  return Error(
      Errc::invalid_option,
      option + ": cluster " + to_string(cluster.cluster) + " has no member with the peer URLs " +
          urls + ", which " + list + " lists for " + self.name + ". Add it to the cluster first" +
          base::admin_command(admin_tool, "member add " + self.name + " --peer-urls=" + urls) +
          " (the members are " + described(cluster.membership) + ")");
}

Result<void> check_never_started(const RemoteCluster& cluster,
                                 NodeId id,
                                 const std::string& missing,
                                 std::chrono::milliseconds timeout,
                                 StartPort& port) {
  const Member* const known = cluster.membership.find(id);
  if (known == nullptr || known->name.empty()) return {};
  const std::string member = "member " + to_string(id) + " (--name " + known->name + ")";
  // This one was given the options of another host's member, which must not be removed for that.
  const auto answer = port.members(known->peer_urls, timeout);
  if (answer && answer->cluster == cluster.cluster) {
    return Error(Errc::store_mismatch,
                 member + " is already running at " + config::join(known->peer_urls) +
                     ": give this one a --name, a --data-dir and URLs of its own");
  }
  return Error(
      Errc::store_mismatch,
      member + " has already been bootstrapped according to the other members, but there is no " +
          missing +
          ". Start it with its original data directory. If that is lost, remove the member from "
          "the cluster and add it again");
}

}  // namespace raftkit::assembly
