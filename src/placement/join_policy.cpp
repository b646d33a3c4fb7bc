#include "placement/join_policy.hpp"

#include <algorithm>
#include <array>
#include <sstream>
#include <utility>

#include "base/text/percent.hpp"
#include "base/text/text.hpp"

namespace raftkit::placement {

namespace {

constexpr std::array<std::string_view, 3> kStages = {"starting", "empty", "founded"};

/// Returns why a new host does not belong to the cluster, or an empty text. What either side does
/// not know is no difference.
std::string difference(const ServiceMark& cluster, const ServiceMark& own) {
  if (cluster.token != 0 && own.token != 0 && cluster.token != own.token)
    return "the cluster has another --initial-cluster-token. Check the addresses, or give this "
           "host the cluster's token";
  if (!cluster.program.empty() && !own.program.empty() && cluster.program != own.program)
    return "the cluster runs the program " + config::quoted(cluster.program) + ", but this is " +
           config::quoted(own.program) +
           ". Check the addresses. If it is the same service, give this host the cluster's name in "
           "--program-name";
  return {};
}

/// Returns why a new host would carry the cluster's data in clear text, or an empty text.
std::string lack_of_tls(const HostList& list, const Member& self) {
  const auto is_plain = [](const std::string& url) { return !url.starts_with("https://"); };
  const auto has_plain = [&](const auto& each) {
    return std::ranges::any_of(each.second.member.peer_urls, is_plain);
  };
  const auto url = std::ranges::find_if(self.peer_urls, is_plain);
  if (url == self.peer_urls.end() || list.hosts.empty() ||
      std::ranges::any_of(list.hosts, has_plain))
    return {};
  return "all hosts of the cluster use https, but this one advertises " + *url +
         ". Use https in --listen-peer-urls and --initial-advertise-peer-urls";
}

}  // namespace

Greeting Greeting::parse(const std::string& text) {
  Greeting parsed;
  std::string stage;
  std::string program;
  std::istringstream(text) >> stage >> std::hex >> parsed.service.token >> parsed.service.backup >>
      program;
  if (const auto* known = std::ranges::find(kStages, stage); known != kStages.end())
    parsed.stage = static_cast<Stage>(known - kStages.begin());
  parsed.service.program = config::unescape(program, config::UrlPart::fragment).value_or("");
  return parsed;
}

std::string Greeting::text() const {
  return std::string(kStages.at(static_cast<std::size_t>(stage))) + " " + to_hex(service.token) +
         " " + to_hex(service.backup) + " " +
         config::escape(service.program, config::UrlPart::fragment);
}

std::vector<PeerAddress> hosts_of(ClusterId cluster, const std::vector<FoundHost>& found) {
  std::vector<PeerAddress> hosts;
  for (const FoundHost& each : found) {
    if (each.cluster == cluster &&
        !std::ranges::contains(hosts, each.address.node, &PeerAddress::node))
      hosts.push_back(each.address);
  }
  return hosts;
}

bool has_other_cluster(ClusterId own, const std::vector<FoundHost>& found) {
  return std::ranges::any_of(found, [own](const FoundHost& each) {
    return each.cluster != own && each.greeting.stage == Greeting::Stage::founded;
  });
}

/// A host that may not found also joins a cluster whose founders are still waiting for each other.
Result<std::optional<ClusterId>> JoinPolicy::choose_cluster(const std::vector<FoundHost>& answers,
                                                            const ServiceMark& own,
                                                            bool may_found) {
  const auto stage_of = [](const FoundHost& each) { return each.greeting.stage; };
  const bool is_founded = std::ranges::contains(answers, Greeting::Stage::founded, stage_of);
  if (may_found && !is_founded) return std::optional<ClusterId>();
  std::optional<ClusterId> chosen;
  bool has_backup = own.backup == 0;
  std::string where;
  for (const FoundHost& each : answers) {
    if (stage_of(each) != (is_founded ? Greeting::Stage::founded : Greeting::Stage::empty))
      continue;
    where = "a host answers at " + config::join(each.address.peer_urls) + ", but ";
    if (chosen.value_or(each.cluster) != each.cluster)
      return Error(Errc::cluster_mismatch,
                   where + "hosts of the clusters " + to_string(*chosen) + " and " +
                       to_string(each.cluster) + " answer: name only the hosts of one cluster");
    if (const std::string why = difference(each.greeting.service, own); !why.empty())
      return Error(Errc::cluster_mismatch, where + why);
    chosen = each.cluster;
    has_backup = has_backup || each.greeting.service.backup == own.backup;
  }
  if (!chosen || has_backup) return chosen;
  return Error(
      Errc::cluster_mismatch,
      where +
          "nothing shows that its cluster was restored from this --initial-backup, whose MANIFEST "
          "must be readable. To join it, remove "
          "--initial-backup. To restore, leave that cluster's addresses out of the options");
}

/// Without the origin, the list could be that of a second founding.
bool JoinPolicy::may_erase(const HostList& list, GroupId group, std::uint64_t origin) {
  return list.is_removed(group) && origin != 0 && list.origin == origin;
}

/// A founder that has reached no host at its first start has the ID of its predecessor. Only the
/// origin shows that its directory is not part of a second cluster.
JoinPolicy::Standing JoinPolicy::standing_of(const HostList& list, const HostReport& report) {
  const auto listed = list.hosts.find(report.self.member.id);
  const StoreId store = listed == list.hosts.end() ? StoreId() : listed->second.member.store;
  if (store == StoreId{0} || store == report.self.member.store) return Standing::member;
  return list.origin != 0 && report.origin == list.origin ? Standing::replaced : Standing::twin;
}

JoinPolicy::Verdict JoinPolicy::on_list(const HostList& list, const Directory& own) {
  if (is_final() || (own.origin != 0 && list.origin != 0 && list.origin != own.origin)) return {};
  StoreId listed;
  if (list.hosts.contains(self_.id)) {
    listed = list.hosts.at(self_.id).member.store;
  } else if (own.is_unclaimed() && list.former_founders.contains(self_.id)) {
    listed = list.former_founders.at(self_.id).store;
  } else if (own.origin == 0 && !own.has_replicas) {
    difference_ = difference(list.service, service_);
    if (difference_.empty()) difference_ = lack_of_tls(list, self_);
    if (!difference_.empty()) standing_ = Standing::stranger;
  }
  on_listed(listed, own);
  if (is_final()) return {};
  // During an upgrade, a twin may be the first to answer. Data belong to the list that has them.
  const bool has_directory = list.hosts.contains(self_.id) && listed == self_.store;
  return {true, own.origin == 0 && list.origin != 0 && (has_directory || !own.has_replicas)};
}

void JoinPolicy::on_listed(StoreId listed, const Directory& own) {
  if (is_final()) return;
  standing_ = Standing::member;
  if (listed != StoreId{0} && listed != self_.store)
    standing_ = own.is_unclaimed() ? Standing::twin : Standing::replaced;
}

std::string_view JoinPolicy::refusal() const {
  switch (standing()) {
    case Standing::replaced:
      return "the cluster knows this host with another data directory; put that back, or wait "
             "until the cluster has given it up and rebuilds its replicas";
    case Standing::twin:
      return "this host has founded a second cluster, and the first knows it with another data "
             "directory; keep this directory if it has taken writes, and start with the original "
             "or an empty one";
    case Standing::contested:
      return "a host of another cluster calls this only initial member, which may have founded a "
             "second "
             "cluster without its volume; if so, keep this directory and start with the original "
             "or an empty one, and otherwise stop the host that the log names as foreign or "
             "rejected";
    case Standing::stranger:
      return difference_;
    case Standing::member:
      break;
  }
  return {};
}

}  // namespace raftkit::placement
