#include "control/target.hpp"

#include "raftkit/detail/awaited.hpp"

#include "base/records.hpp"
#include "base/text/text.hpp"

namespace raftkit::control {

namespace {

constexpr std::chrono::seconds kStrandPatience{5};
constexpr std::chrono::seconds kPeerPatience{2};

std::string problem_of(const NodeStatus& status) {
  if (status.failure) return "the replica has failed: " + status.failure->message();
  if (status.history_contested)
    return "members with another history have a leader too, and both sides take writes. Stop the "
           "wrong side";
  if (status.has_verdict)
    return "the replica waits until the others lift its verdict. Its log has the reason";
  if (status.log_full) return "the disk is full. Free some disk space";
  if (status.health == ReplicaHealth::suspended)
    return "the replica is suspended. Run `raftkit-ctl repair` there";
  if (status.health == ReplicaHealth::repairing)
    return "the replica is damaged, and fetches the state of another one";
  if (status.comparison != nullptr && status.comparison->is_disputed())
    return "the replicas differ, and no majority agrees. Run `raftkit-ctl repair MEMBER` on those "
           "that are wrong";
  if (status.stalled) return "the disk or the state machine is stalled. Check both";
  if (status.differing_peers > 0)
    return "a peer has another history, and is ignored. The log names it";
  if (status.relies_on_witness)
    return "the leader commits with a witness. Bring the other data members back";
  return {};
}

ReplicaReport report_of(const NodeStatus& status) {
  const Membership& members = *status.membership;
  const bool is_sound = !status.failure && status.health == ReplicaHealth::sound;
  ReplicaReport report{.id = status.id,
                       .problem = problem_of(status),
                       .is_sound = is_sound && !members.is_witness(status.id),
                       .is_ready = is_sound && status.published && status.leader &&
                                   !status.history_contested && !status.has_verdict,
                       .leader = status.leader.value_or(NodeId()),
                       .term = status.term,
                       .first = status.first,
                       .last = {status.last_term, status.last},
                       .commit = status.commit,
                       .applied = status.applied,
                       .level = members.level};
  for (const Member& each : members.members) {
    MemberReport& member = report.members.emplace_back(
        MemberReport{each.id, each.host_id(), members.is_voter(each.id), each.is_witness});
    for (const FollowerProgress& follower : status.followers) {
      if (follower.node != each.id) continue;
      member.is_connected = follower.connected;
      member.match = follower.match;
      if (follower.problem) member.problem = driver::code_of(follower.problem);
    }
  }
  return report;
}

void add_host_status(HostReport& report, const HostStatus& status) {
  report.log_bytes = status.log_bytes;
  report.has_failed = status.failure.has_value();
  if (!status.holding_log.empty())
    report.problem =
        describe(status.holding_log) + " keeps the log above its limit. Start or erase the replica";
  if (status.failure) report.problem = "the host has failed: " + status.failure->message();
  for (const FailedReplica& each : status.failed)
    report.replicas[each.group] = {each.member,
                                   "the replica has failed: " + each.error.message() +
                                       ". Remove the cause, and run `raftkit-ctl restart` there"};
}

template <class T, class Work>
Result<T> on_strand(runtime::Engine& engine, const std::stop_token& stop, Work work) {
  const detail::Awaited<T> result;
  engine.in_strand({nullptr, [&engine, result, work] {
                      result(engine.is_finished() ? Result<T>(Errc::stopped) : work());
                    }});
  auto done = result.wait(stop, kStrandPatience);
  if (done || done.error() != Errc::timed_out) return done;
  return Error(
      Errc::timed_out,
      "the member's event loop does not answer: the program blocks it, or does not run it");
}

}  // namespace

HostReport Target::make_report() const {
  HostReport report;
  report.events = events->all();
  for (const auto& group : engine->groups()) {
    const NodeStatus& status = group->status().latest();
    if (status.membership == nullptr) continue;
    ReplicaReport& replica = report.replicas[group->id()] = report_of(status);
    const hub::HostedReplica* hosted = group->replica().hosted();
    if (replica.problem.empty() && hosted != nullptr && !hosted->works(status.id))
      replica.problem =
          "the replica cannot write or cannot catch up. Its host's log has the reason";
    if (cluster != nullptr && cluster->is_left_behind(group->id())) {
      replica.is_left_behind = true;
      replica.leader = {};
      replica.problem =
          "a recovery has left the replica behind, so it serves no call. Its host sets it aside "
          "while the group runs elsewhere. If that fails, the host's log has the reason";
    }
    report.has_failed = status.failure.has_value();
    for (const Member& each : status.membership->members) {
      if (Member& known = report.hosts[each.host_id()]; known.name.empty())
        known = {each.host_id(), each.name, each.peer_urls};
    }
  }
  Member& own = report.hosts[self.id];
  own = {self.id, self.name, self.peer_urls.empty() ? own.peer_urls : self.peer_urls};
  if (const auto foreign = engine->hub().links().foreign_caller()) {
    report.problem = "the host at " + config::join(foreign->peer_urls) +
                     " belongs to another cluster that was founded with the same options. Stop the "
                     "hosts of the wrong cluster, and start them with empty data directories";
  }
  if (host != nullptr) add_host_status(report, host->status());
  return report;
}

Result<HostReport> Target::fetch_report(const std::stop_token& stop) const {
  return on_strand<HostReport>(*engine, stop, [*this] { return make_report(); });
}

Result<ClusterView> Target::survey(const std::stop_token& stop) const {
  using Asked = std::map<NodeId, detail::Awaited<Bytes>>;
  const auto asked = on_strand<Asked>(*engine, stop, [own = engine] {
    const auto ticks =
        static_cast<std::uint64_t>(kPeerPatience / own->options().heartbeat_interval);
    Asked all;
    for (const NodeId other : own->hub().links().hosts())
      own->host_requests().ask(other, runtime::Topic::report, {}, ticks + 1, all[other]);
    return all;
  });
  auto own = asked ? fetch_report(stop) : asked.error();
  if (!own) return own.error();
  ClusterView::Reports reports;
  reports.emplace(self.id, std::move(own));
  for (const auto& [other, answer] : *asked)
    reports.emplace(other, base::decode_record<HostReport>(answer.wait(stop, kStrandPatience)));
  ClusterView view{self.id, host != nullptr};
  if (cluster != nullptr) view.placement = cluster->status();
  view.take(std::move(reports));
  return view;
}

}  // namespace raftkit::control
