#include "control/report.hpp"

#include "base/text/text.hpp"
#include "control/cluster_view.hpp"

namespace raftkit::control {

namespace {

std::uint64_t seconds_in(const runtime::Engine& engine, std::uint64_t ticks) {
  return ticks * static_cast<std::uint64_t>(engine.options().heartbeat_interval.count()) / 1'000;
}

ReplicaReport replica_report(const NodeStatus& status) {
  const Membership& members = *status.membership;
  const bool is_sound = !status.failure && status.health == ReplicaHealth::sound;
  ReplicaReport report{.id = status.id,
                       .problem = {},
                       .is_sound = is_sound && !members.is_witness(status.id),
                       .is_ready = is_sound && status.published && status.leader &&
                                   !status.history_contested && !status.has_verdict,
                       .leader = status.leader.value_or(NodeId()),
                       .term = status.term,
                       .first = status.first,
                       .last = {status.last_term, status.last},
                       .commit = status.commit,
                       .applied = status.applied,
                       .level = members.level,
                       .code = fault_of(status)};
  for (const Member& each : members.members) {
    MemberReport& member = report.members.emplace_back(
        MemberReport{each.id, each.host_id(), members.is_voter(each.id), each.is_witness});
    member.has_run = each.store != StoreId{0};
    for (const FollowerProgress& follower : status.followers) {
      if (follower.node != each.id) continue;
      member.is_connected = follower.connected;
      member.match = follower.match;
      if (follower.problem) member.problem = driver::code_of(follower.problem);
    }
  }
  return report;
}

void name_shortage(ReplicaReport& own, runtime::Group& group) {
  const base::Lacking lacking =
      group.replica().driver().is_state_full() ? group.state_lacks() : group.engine().log_lacks();
  if (lacking == base::Lacking::descriptors) own.code = Code::no_descriptors;
  if (lacking != base::Lacking::something_else) return;
  own.code = Code::other;
  own.problem = "the replica pauses, because its database cannot write";
}

void add_replica(HostReport& report, runtime::Group& group, const placement::Placement* cluster) {
  const NodeStatus& status = group.status().latest();
  ReplicaReport& own = report.replicas[group.id()] = replica_report(status);
  const hub::HostedReplica* hosted = group.replica().hosted();
  if (own.code == Code::disk_full) name_shortage(own, group);
  if (own.code == Code::none && !group.replica().driver().takes_requests()) {
    own.code = Code::replica_stopped;
    own.is_ready = false;
  }
  if (own.code == Code::none && hosted != nullptr && !hosted->works(status.id)) {
    own.code = Code::replica_stalled;
    own.problem = "the replica cannot write, or cannot catch up";
  }
  if (cluster != nullptr && cluster->is_left_behind(group.id())) {
    own.is_left_behind = true;
    own.leader = {};
    own.code = Code::replica_left_behind;
    own.problem.clear();
  }
  if (own.problem.empty()) own.problem = kind_of(own.code).text;
  if (status.failure) own.problem += ": " + status.failure->message();
  own.unchanged_seconds = seconds_in(group.engine(), group.status().unchanged_ticks());
  const driver::Distances& distances = group.replica().driver().distances();
  own.behind_seconds =
      distances.is_current(status.id)
          ? 0
          : std::max<std::uint64_t>(1, seconds_in(group.engine(), distances.ticks_behind()));
  report.has_failed = status.failure.has_value();
  if (group.id() != kHostListGroup && !report.details.held_level)
    report.details.held_level = group.replica().driver().options().held_level;
  for (const Member& each : status.membership->members) {
    if (Member& known = report.hosts[each.host_id()]; known.name.empty())
      known = {each.host_id(), each.name, each.peer_urls};
  }
}

void add_host(HostReport& report, runtime::GroupManager& host) {
  const HostStatus status = host.status();
  std::vector<Finding>& findings = report.details.findings;
  report.log_bytes = status.log_bytes;
  report.has_failed = status.failure.has_value();
  report.details.owns_replicas = host.owns_replicas();
  if (status.failure)
    findings.push_back({Code::host_failed, "the host has failed: " + status.failure->message()});
  if (!status.holding_log.empty())
    findings.push_back(
        {Code::log_held, describe(status.holding_log) + " keeps the log above its limit"});
  const auto add_idle = [&report](GroupId group, NodeId member, Code code, const std::string& why) {
    report.replicas[group] = {
        .id = member, .problem = std::string(kind_of(code).text) + why, .code = code};
  };
  for (const FailedReplica& each : status.failed)
    add_idle(each.group, each.member, Code::replica_failed, ": " + each.error.message());
  const hub::Catalog& catalog = host.engine().hub().catalog();
  for (const GroupId group : catalog.groups()) {
    if (!report.replicas.contains(group))
      add_idle(group, catalog.member_of(group).value(), Code::replica_stopped, "");
  }
}

void add_holders(HostReport& report,
                 runtime::GroupManager& host,
                 const placement::Placement* cluster) {
  struct Held {
    std::vector<GroupId> groups;
    std::uint64_t ticks = 0;
  };
  std::map<std::string_view, Held> by_holder;
  for (const auto& [group, ticks] : host.held_replicas()) {
    const bool is_backup = cluster != nullptr && cluster->is_read_by_backup(group);
    Held& held = by_holder[is_backup ? "a backup of the cluster"
                                     : "the program, with a Node, a captured state or a backup,"];
    held.groups.push_back(group);
    held.ticks = std::max(held.ticks, ticks);
  }
  for (const auto& [holder, held] : by_holder) {
    report.details.findings.push_back(
        {Code::replica_held,
         std::string(holder) + " holds the stopped replica of " + describe(held.groups),
         seconds_in(host.engine(), held.ticks)});
  }
}

void add_timers(HostReport& report, runtime::Engine& engine) {
  std::vector<GroupId> late;
  std::uint64_t longest = 0;
  for (const auto& group : engine.groups()) {
    const std::uint64_t seconds = group->timer().overdue() / 1'000;
    if (seconds < kOverdueSeconds) continue;
    late.push_back(group->id());
    longest = std::max(longest, seconds);
  }
  if (late.empty()) return;
  report.details.findings.push_back(
      {Code::timer_overdue,
       "a deadline of " + describe(late) + " has passed, but is still pending",
       longest});
}

LinkReport link_report(runtime::Engine& engine, NodeId other) {
  if (engine.host_requests().can_reach(other)) return {};
  const hub::Links::Outage outage = engine.hub().links().outage_of(other);
  LinkReport link{"it sends nothing", seconds_in(engine, outage.ticks)};
  link.shows_life = engine.hub().links().shows_life(other);
  if (!outage.report) return link;
  const Error& error = outage.report->error;
  link.error = error.message();
  // TLS fails as malformed. After member_mismatch, a stranger has the member's address.
  link.is_refused = error == Errc::malformed ||
                    (outage.report->by == PeerReport::By::peer && error != Errc::member_mismatch);
  return link;
}

}  // namespace

HostReport report_of(runtime::Engine& engine,
                     runtime::GroupManager* host,
                     const placement::Placement* cluster) {
  HostReport report;
  std::vector<Finding>& findings = report.details.findings;
  if (cluster != nullptr) {
    report.details.held_level = cluster->list()->held_level();
    if (const std::string_view why = cluster->refusal(); !why.empty())
      findings.push_back({Code::host_refused, std::string(why)});
  }
  for (const auto& group : engine.groups()) {
    if (group->status().latest().membership != nullptr) add_replica(report, *group, cluster);
  }
  add_timers(report, engine);
  for (const NodeId other : engine.hub().links().hosts()) {
    if (cluster != nullptr || report.hosts.contains(other) ||
        (host != nullptr && engine.hub().links().shows_life(other)))
      report.details.links[other] = link_report(engine, other);
  }
  if (const auto foreign = engine.hub().links().foreign_caller()) {
    findings.push_back(
        {Code::two_histories,
         "the host at " + config::join(foreign->peer_urls) +
             " belongs to another cluster that was created with the same options",
         {},
         "Stop the hosts of the wrong cluster, and start them with empty data directories."});
  }
  const hub::Links& links = engine.hub().links();
  if (const auto& clone = links.clone(); clone && seconds_in(engine, links.now() - clone->at) < 600)
    findings.push_back({Code::host_cloned, clone->refusal.error.message()});
  if (host == nullptr) return report;
  add_host(report, *host);
  add_holders(report, *host, cluster);
  return report;
}

}  // namespace raftkit::control
