#include "placement/agent.hpp"

#include <algorithm>

#include "driver/requests/peer_urls.hpp"
#include "hub/catalog.hpp"
#include "hub/hosted_replica.hpp"

namespace raftkit::placement {

namespace {

/// A replica that has not started yet may be one of an older release.
std::uint32_t max_level_of(runtime::Group* group) {
  if (group == nullptr) return 0;
  const driver::DriverOptions& options = group->replica().driver().options();
  return std::min(options.newest_version, options.held_level.value_or(options.newest_version));
}

}  // namespace

// --- orders

void Agent::carry_out(const Order& order) {
  if (const auto earlier = working_.find(order.group); earlier != working_.end()) {
    // Only the removal of its learner, or a cordon, cuts a move short.
    const bool is_urgent =
        order.kind == Order::Kind::remove ||
        (order.kind == Order::Kind::lead && local_host_.list().is_cordoned(local_host_.id()));
    if (!is_urgent || earlier->second.order.kind != Order::Kind::move) return;
    static_cast<void>(earlier->second.call->finish());
    working_.erase(earlier);
  }
  if (order.kind == Order::Kind::found) return found(order);
  const auto group = local_host_.running(order.group);
  if (group == nullptr) return;
  const driver::Driver& own = group->replica().driver();
  if (own.leads() && own.members_since() == order.members_since) change(*group, order);
}

std::function<void(error_code)> Agent::begin(const Order& order) {
  const auto call = std::make_shared<detail::Interruption>(
      detail::Effect::unknown, std::weak_ptr<detail::Initiation>(), nullptr);
  working_[order.group] = {order, call};
  return [this, call, order](error_code failed) {
    if (!call->finish()) return;
    working_.at(order.group).ends_at =
        local_host_.now() + (failed ? 3 * local_host_.timeout_ticks() : 0);
    if (!failed) move_errors_.erase(order.group);
    if (!failed || local_host_.is_stopping()) return;
    if (order.kind == Order::Kind::move) move_errors_[order.group] = driver::code_of(failed);
    local_host_.log().log(
        LogLevel::info,
        "placement_step_failed",
        "a step of the placement has failed, and is planned again",
        {{"group", std::to_string(order.group.value)}, {"error", failed.message()}});
  };
}

void Agent::found(const Order& order) {
  const auto listed = local_host_.list().groups.find(order.group);
  if (listed == local_host_.list().groups.end() || listed->second.founders.empty()) return;
  const auto done = begin(order);
  ReplicaOptions options{listed->second.founders};
  options.level = listed->second.level;
  if (listed->second.is_from_backup) {
    if (!local_host_.setup().backup.contains(order.group)) return done(Errc::not_found);
    options.seed = local_host_.setup().backup.at(order.group);
  }
  local_host_.order(
      order.group,
      {options,
       local_host_.back_in_strand<Result<void>>(
           [this, done, group = order.group, has_seed = listed->second.is_from_backup](
               const Result<void>& started) {
             if (!started && has_seed && !local_host_.is_stopping())
               local_host_.log().log(
                   LogLevel::warn,
                   "seed_failed",
                   "a group cannot start from its backup or seed, and tries again",
                   {{"group", std::to_string(group.value)}, {"error", started.error().message()}});
             done(started ? error_code() : started.error().code());
           })});
}

void Agent::change(runtime::Group& group, const Order& order) {
  auto done = local_host_.back_in_strand<error_code>(begin(order));
  const HostList& list = local_host_.list();
  if (order.kind == Order::Kind::move && list.hosts.contains(order.to)) {
    local_host_.log().log(LogLevel::info,
                          "replica_moves",
                          "a replica moves to another host",
                          {{"group", std::to_string(order.group.value)},
                           {"from", order.from == NodeId{0} ? "" : list.name_of(order.from)},
                           {"to", list.name_of(order.to)}});
    return group.move_replica(
        order.from, list.hosts.at(order.to).member, std::move(done), working_.at(order.group).call);
  }
  const Membership& members = *group.replica().driver().membership();
  const Member* member =
      hub::member_on(members, order.kind == Order::Kind::lead ? order.to : order.from);
  if (member == nullptr) return done(Errc::peer_not_found);
  if (order.kind == Order::Kind::lead) {
    return group.ask([to = member->id,
                      must = list.is_cordoned(local_host_.id()),
                      done = std::move(done)](driver::Driver& own) mutable {
      must ? own.transfer_leadership(to, std::move(done))
           : own.offer_leadership(to, std::move(done));
    });
  }
  if (order.kind != Order::Kind::remove) return done(Errc::not_supported);
  MembershipChange removal{.steps = {{MemberOperation::remove, {member->id}, true}}};
  // The leader then refuses the removal if the learner has become a voter.
  if (members.is_learner(member->id)) removal.context = Bytes::copy_of(driver::kSwapContext);
  group.ask([removal, done = std::move(done)](driver::Driver& own) mutable {
    own.membership_requests().request_change(
        removal, [done = std::move(done)](error_code failed, const driver::Proposed&) mutable {
          done(failed);
        });
  });
}

// --- reports

HostReport Agent::make_report() {
  const hub::Catalog& catalog = local_host_.catalog();
  HostReport report{local_host_.self(), local_host_.list().version};
  report.stored = catalog.groups();
  report.replicas = local_host_.rules().replicas;
  if (local_host_.has_right_range()) report.range = local_host_.rules().range;
  report.service = local_host_.setup().proven;
  report.given_token = local_host_.setup().given_token;
  report.origin = local_host_.origin();
  report.disk = disk_.use_of(report.stored);
  report.has_backup = !local_host_.setup().backup.empty();
  report.has_history = !local_host_.list().is_begun &&
                       std::ranges::any_of(local_host_.rules().first_groups, [&](const auto& each) {
                         return catalog.member_of(each.first) || catalog.has_erased(each.first);
                       });
  // One group's bad command fails its replicas everywhere, and says nothing about their hosts.
  report.can_take =
      !local_host_.is_stopping() && !local_host_.links().says_cannot_write() &&
      local_host_.failed_replicas() <= std::max<std::size_t>(1, report.stored.size() / 2);
  for (const GroupId id : report.stored) {
    const auto group = local_host_.running(id);
    if (id != kHostListGroup)
      report.max_level = std::max(report.max_level.value_or(0), max_level_of(group.get()));
    hub::HostedReplica* replica = group == nullptr ? nullptr : group->replica().hosted();
    if (replica == nullptr) continue;
    const driver::Driver& own = replica->driver();
    if (own.is_state_full()) report.can_take = false;
    if (own.leads() && own.has_dispatched_this_term() &&
        replica->has_quorum(hub::HostedReplica::Self::included))
      report.led[id] = describe(*replica, report);
  }
  std::erase_if(working_, [this](const auto& each) {
    return each.second.ends_at && *each.second.ends_at <= local_host_.now();
  });
  std::erase_if(move_errors_, [&](const auto& each) { return !report.led.contains(each.first); });
  for (const auto& [group, work] : working_)
    report.working.push_back(work.order);
  return report;
}

LedGroup Agent::describe(hub::HostedReplica& leader, HostReport& report) const {
  const driver::Driver& own = leader.driver();
  const Membership& members = *own.membership();
  LedGroup led{own.term(), own.members_since(), members.is_joint(), {}, history_of(own)};
  led.level = members.level;
  if (const auto failed = move_errors_.find(leader.group()); failed != move_errors_.end())
    led.move_error = failed->second;
  for (const Member& member : members.members) {
    const NodeId host = member.host_id();
    if (!local_host_.list().hosts.contains(host))
      report.unlisted[host] = {.id = host, .peer_urls = member.peer_urls};
    led.members.push_back(describe(leader, member, led.move_error != Errc{}));
  }
  return led;
}

SeenMember Agent::describe(const hub::HostedReplica& leader,
                           const Member& member,
                           bool has_failed_attempt) const {
  const driver::Driver& own = leader.driver();
  const Membership& members = *own.membership();
  const driver::MemberHealth health = own.reports().health_of(member.id);
  const bool is_there = member.id == leader.member() || leader.is_available(member.id);
  const bool is_full =
      local_host_.links().cannot_write(member.host_id()) || health.error == Errc::out_of_space;
  SeenMember seen{member.host_id(), members.is_voter(member.id), member.is_witness};
  seen.has_run = member.store != StoreId{0};
  seen.lags = !seen.has_run || !own.distances().is_near(member.id);
  // A learner that is near has nothing left to catch up on, so only its promotion is progress.
  seen.works = leader.works(member.id) && (seen.lags ? own.distances().makes_progress(member.id)
                                                     : seen.is_voter || !has_failed_attempt);
  seen.is_broken = !is_there || health.is_hopeless() || health.error == Errc::history_mismatch ||
                   (!seen.is_voter && is_full);
  seen.is_poor_successor = !own.handover().is_good_successor(member.id);
  if (seen.is_voter) return seen;
  seen.gap = {own.applied_index() - std::min(own.applied_index(), health.applied),
              own.snapshot_sends().bytes_left(member.id),
              is_there || health.error != Errc{} ? health.error : Errc::peer_unreachable};
  for (const Member& source : members.members) {
    if (driver::ReplicaMoves::is_successor(members, member.id, source.host_id()))
      seen.replaces = source.host_id();
  }
  return seen;
}

}  // namespace raftkit::placement
