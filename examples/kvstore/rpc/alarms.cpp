#include "rpc/alarms.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "rpc/propose.hpp"

namespace kvstore {

using etcdserverpb::AlarmRequest;
using mvcc::Alarm;
using mvcc::Alarms;

namespace {

void finish_alarm_call(const ServiceContext& context, AlarmCall& call) {
  call.response.mutable_header()->set_revision(context.state_machine.revision());
  call.finish();
}

void list(const ServiceContext& context, AlarmCall& call) {
  const auto wanted = call.request.alarm();
  for (const Alarm& alarm : alarms_of(context)) {
    if (wanted != etcdserverpb::NONE && alarm.kind != wanted) continue;
    etcdserverpb::AlarmMember& raised = *call.response.add_alarms();
    raised.set_memberid(alarm.member);
    raised.set_alarm(static_cast<etcdserverpb::AlarmType>(alarm.kind));
  }
  finish_alarm_call(context, call);
}

/// The alarms for full disks. They are not replicated, because the log may accept no entries.
Alarms disk_alarms(const ServiceContext& context) {
  Alarms alarms;
  if (const raftkit::NodeStatus status = context.replica.status(); status.log_full)
    alarms.insert({status.id.value, etcdserverpb::NOSPACE});
  for (const std::uint64_t member : context.quota->full_disks())
    alarms.insert({member, etcdserverpb::NOSPACE});
  return alarms;
}

void change(const ServiceContext& context, const std::shared_ptr<AlarmCall>& call) {
  // The kind is missing from the request: as in etcd, nothing is raised.
  if (call->request.action() == AlarmRequest::ACTIVATE &&
      call->request.alarm() == etcdserverpb::NONE)
    return finish_alarm_call(context, *call);
  Command command;
  *command.mutable_alarm() = call->request;
  propose(context, command, call, [&context, call] {
    const AlarmRequest& request = call->request;
    const bool is_found = disk_alarms(context).contains({request.memberid(), request.alarm()});
    if (request.action() == AlarmRequest::DEACTIVATE && is_found)
      return call->finish({StatusCode::failed_precondition,
                           "kvstore: this NOSPACE alarm cannot be disarmed; it clears "
                           "automatically when the member has disk space for its Raft log again"});
    finish_alarm_call(context, *call);
  });
}

}  // namespace

Alarms alarms_of(const ServiceContext& context) {
  Alarms alarms = context.state_machine.alarms();
  alarms.merge(disk_alarms(context));
  if (context.state_machine.is_damaged() || context.state_machine.is_withdrawn())
    alarms.insert({context.replica.status().id.value, etcdserverpb::CORRUPT});
  return alarms;
}

bool is_full_unlike_quorum(const ServiceContext& context) {
  // Other members are listed only if they leave no quorum with disk space.
  const std::vector<std::uint64_t> full = context.quota->full_disks();
  if (full.size() != 1) return false;
  const raftkit::NodeStatus status = context.replica.status();
  return full.front() == status.id.value && status.membership->voters.size() > 2;
}

bool is_named_corrupt(const ServiceContext& context) {
  if (context.state_machine.is_withdrawn()) return true;
  const Alarms alarms = context.state_machine.alarms();
  return !alarms.empty() &&
         alarms.contains({context.replica.status().id.value, etcdserverpb::CORRUPT});
}

void propose_alarm(const ServiceContext& context,
                   AlarmRequest::AlarmAction action,
                   const Alarm& alarm,
                   std::function<void()> done) {
  Command command;
  AlarmRequest& request = *command.mutable_alarm();
  request.set_action(action);
  request.set_memberid(alarm.member);
  request.set_alarm(static_cast<etcdserverpb::AlarmType>(alarm.kind));
  submit(context,
         auth::Caller::server(),
         command,
         [done = std::move(done)](raftkit::error_code, const raftkit::ProposeResult&) { done(); });
}

void serve_alarms(const ServiceContext& context, const std::shared_ptr<AlarmCall>& call) {
  if (call->request.action() == AlarmRequest::GET)
    return if_user(context, call, [&context, call] { list(context, *call); });
  if_permitted(context, call, needs_root, [&context, call] { change(context, call); });
}

void raise_no_space(const ServiceContext& context,
                    std::uint64_t used_bytes,
                    std::function<void()> done) {
  const raftkit::NodeStatus status = context.replica.status();
  const Alarm alarm = {status.id.value, etcdserverpb::NOSPACE};
  if (context.state_machine.alarms().contains(alarm)) return done();
  if (context.quota->is_newly_full()) {
    context.log->log(raftkit::LogLevel::error,
                     "no_space",
                     "the store has reached --quota-backend-bytes; puts are refused until space is "
                     "freed and the NOSPACE alarm is disarmed",
                     {{"used", std::to_string(used_bytes)},
                      {"quota", std::to_string(context.quota->most_bytes())}});
  }
  propose_alarm(context, AlarmRequest::ACTIVATE, alarm, std::move(done));
}

void report_no_space_alarm(const ServiceContext& context) {
  const auto is_no_space = [](const Alarm& alarm) { return alarm.kind == etcdserverpb::NOSPACE; };
  if (std::ranges::none_of(context.state_machine.alarms(), is_no_space)) return;
  context.log->log(
      raftkit::LogLevel::error,
      "no_space",
      "the NOSPACE alarm is still raised, so puts are refused; when the store is below "
      "--quota-backend-bytes on all members, run 'etcdctl alarm disarm'");
}

}  // namespace kvstore
