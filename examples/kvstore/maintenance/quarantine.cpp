#include "maintenance/quarantine.hpp"

#include <algorithm>
#include <bit>
#include <utility>

#include "maintenance/hash_kv.hpp"
#include "rpc/alarms.hpp"
#include "rpc/member_progress.hpp"
#include "state_machine/features.hpp"

namespace kvstore {

namespace {

/// Operators need these to find the member, remove it, and disarm the alarm.
bool is_for_operators(std::string_view path) {
  return path.starts_with("/etcdserverpb.Maintenance/") ||
         path.starts_with("/etcdserverpb.Cluster/") || path.starts_with("/etcdserverpb.Auth/") ||
         path.starts_with("/grpc.health.");
}

}  // namespace

void Quarantine::guard(Methods& methods) {
  methods.set_out_of_service_when(
      [this] { return is_named_corrupt(context_) && has_other_copy(); });
  methods.for_each([this](const std::string& path, Method& method) {
    if (is_for_operators(path)) return;
    method.needs_service = true;
    if (method.open) {
      method.open = [this, open = method.open](Call& call) -> std::unique_ptr<StreamHandler> {
        if (!admit(call)) return nullptr;
        lasting_calls_.push_back(call.weak_from_this());
        return open(call);
      };
    } else {
      method.answer = [this, waits = method.waits, serve = method.answer](
                          std::shared_ptr<Call> call, std::string_view message) {
        if (!admit(*call)) return;
        if (waits) lasting_calls_.push_back(call);
        serve(std::move(call), message);
      };
    }
  });
}

bool Quarantine::admit(Call& call) const {
  // A lock call that is ended here still has to take its key out of the queue.
  if (!is_named_corrupt(context_) || call.client() == kServerAsClient) return true;
  call.finish(refusal());
  return false;
}

/// Returns whether another data member is known to serve. There must be a leader, but it may be
/// unsound, so a follower asks it.
bool Quarantine::has_stand_in(const raftkit::NodeStatus& status) const {
  if (status.leader != status.id) {
    async_poll_progress(
        context_.replica,
        {status.leader.value_or(status.id)},
        [serves = does_leader_serve_](const MemberProgress& of_use) { *serves = !of_use.empty(); });
    return *does_leader_serve_;
  }
  return std::ranges::any_of(status.followers, [&](const raftkit::FollowerProgress& each) {
    return each.connected && !each.problem && each.state == raftkit::ProgressState::replicate &&
           status.membership->is_voter(each.node) && !status.membership->is_witness(each.node);
  });
}

bool Quarantine::has_other_copy() const {
  return data_member_count(*context_.replica.status().membership) > 1;
}

/// etcd's own error is final for its clients, which is right only if there is no other member.
Status Quarantine::refusal() const {
  return has_other_copy() ? to_status(raftkit::Errc::damaged) : to_status(RequestError::corrupt);
}

void Quarantine::end_lasting_calls() {
  if (!is_named_corrupt(context_)) return;
  const Status why = refusal();
  for (const auto& each : std::exchange(lasting_calls_, {})) {
    if (const auto call = each.lock()) call->finish(why);
  }
}

void Quarantine::tick() {
  std::erase_if(lasting_calls_, [](const std::weak_ptr<Call>& call) { return call.expired(); });
  end_alarms_of_removed_members();
  name_self();
  verify_store();
  prove_repair();
  const bool is_named = is_named_corrupt(context_);
  if (std::exchange(is_logged_, is_named) != is_named) {
    context_.log->log(
        is_named ? raftkit::LogLevel::error : raftkit::LogLevel::info,
        is_named ? "quarantined" : "quarantine_ended",
        is_named ? "the CORRUPT alarm is raised for this member, so it serves no data "
                   "until it is repaired; see Data corruption in docs/kvstore/troubleshooting.md"
                 : "the CORRUPT alarm is cleared, and this member serves data again");
  }
  start_repair();
  end_lasting_calls();
  if (is_named) hand_over_leadership();
}

/// An alarm can outlast the repair, after a crash or a change of leader. A comparison clears it.
void Quarantine::prove_repair() {
  const KvStateMachine& machine = context_.state_machine;
  may_be_repaired_ = may_be_repaired_ || machine.is_withdrawn();
  const bool is_unproven = may_be_repaired_ && !machine.is_withdrawn() && !machine.is_damaged() &&
                           is_named_corrupt(context_);
  unproven_ticks_ = is_unproven ? unproven_ticks_ + 1 : 0;
  if (unproven_ticks_ > 1 && std::has_single_bit(unproven_ticks_)) context_.replica.compare();
}

/// The node ignores the report while it repairs.
void Quarantine::start_repair() {
  const bool is_damaged = context_.state_machine.is_damaged();
  if (!is_damaged && std::exchange(has_reported_damage_, false)) context_.replica.report_intact();
  if (!context_.repairs_damage || !is_damaged || awaits_own_alarm_) return;
  const raftkit::NodeStatus status = context_.replica.status();
  if (status.health != raftkit::ReplicaHealth::sound || !has_other_copy()) return;
  may_be_repaired_ = has_reported_damage_ = true;
  context_.replica.report_damage(
      "the store in " + context_.state_machine.view()->database().directory() + " is damaged");
}

void Quarantine::end_alarms_of_removed_members() const {
  for (const mvcc::Alarm& alarm : context_.state_machine.alarms()) {
    if (alarm.kind != etcdserverpb::CORRUPT || alarm.member == kNoMemberNamed) continue;
    const raftkit::NodeStatus status = context_.replica.status();
    if (status.role == raftkit::Role::leader &&
        !status.membership->contains(raftkit::NodeId{alarm.member}))
      propose_alarm(context_, etcdserverpb::AlarmRequest::DEACTIVATE, alarm, [] {});
  }
}

/// A leader expires leases based on its own data, and sends those data to others in snapshots.
void Quarantine::hand_over_leadership() {
  const raftkit::NodeStatus status = context_.replica.status();
  if (status.role != raftkit::Role::leader || context_.state_machine.is_withdrawn()) return;
  const mvcc::Alarms alarms = context_.state_machine.alarms();
  std::vector<raftkit::NodeId> sound = status.membership->voters;
  std::erase_if(sound, [&](raftkit::NodeId voter) {
    return status.membership->is_witness(voter) ||
           alarms.contains({voter.value, etcdserverpb::CORRUPT});
  });
  if (sound.empty()) return;
  // In turns, since one of them may be down.
  context_.replica.transfer_leadership(sound[transfers_tried_++ % sound.size()],
                                       [](raftkit::error_code) {});
}

void Quarantine::name_self() {
  const bool is_damaged = context_.state_machine.is_damaged();
  if (!is_damaged && !has_named_self_) return;
  const raftkit::NodeStatus status = context_.replica.status();
  awaits_own_alarm_ = false;
  if (!status.leader) return;
  const mvcc::Alarm own = {status.id.value, etcdserverpb::CORRUPT};
  const mvcc::Alarms alarms = context_.state_machine.alarms();
  const bool is_named = alarms.contains(own);
  // If too many members have named themselves at once, those with the higher IDs take it back.
  const auto others = std::ranges::count_if(alarms, [&](const mvcc::Alarm& each) {
    return each.kind == own.kind && each.member != kNoMemberNamed &&
           (!is_named || each.member < own.member);
  });
  const bool is_needed = is_damaged && !has_stand_in(status);
  const bool is_wanted = is_damaged && !is_needed &&
                         may_quarantine(static_cast<std::size_t>(others) + 1, *status.membership);
  if (!is_named || is_wanted) has_named_self_ = is_wanted;
  if (is_named && is_needed) has_named_self_ = true;  // perhaps before a restart
  awaits_own_alarm_ = is_wanted && !is_named;
  if (!has_named_self_ || is_wanted == is_named) return;
  using etcdserverpb::AlarmRequest;
  propose_alarm(
      context_, is_wanted ? AlarmRequest::ACTIVATE : AlarmRequest::DEACTIVATE, own, [] {});
}

/// Finds the other damaged keys, and notices when all of them have been replaced and compacted.
/// After a restart, only the alarm says that there is damage to find.
void Quarantine::verify_store() {
  constexpr std::chrono::seconds pause{5};
  const auto now = std::chrono::steady_clock::now();
  if (!verification_.expired()) next_verification_ = now + pause;
  const bool is_named = is_named_corrupt(context_);
  has_verified_ = has_verified_ && is_named;
  const bool is_due = context_.state_machine.is_damaged() || (is_named && !has_verified_);
  if (!is_due || context_.state_machine.is_withdrawn() || now < next_verification_) return;
  has_verified_ = true;
  next_verification_ = now + pause;
  const auto running = std::make_shared<char>();
  verification_ = running;
  async_hash_kv(context_, 0, mvcc::Hasher::Pace::gentle, [running](const auto&) {});
}

std::size_t data_member_count(const raftkit::Membership& membership) {
  const auto holds_data = [](const raftkit::Member& member) {
    return has_started(member) && !member.is_witness;
  };
  return static_cast<std::size_t>(std::ranges::count_if(membership.members, holds_data));
}

bool may_quarantine(std::size_t count, const raftkit::Membership& membership) {
  const std::size_t members = data_member_count(membership);
  const auto witnesses = static_cast<std::size_t>(
      std::ranges::count_if(membership.members, &raftkit::Member::is_witness));
  return 2 * count < members + witnesses && count < members;
}

}  // namespace kvstore
