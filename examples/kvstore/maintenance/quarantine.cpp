#include "maintenance/quarantine.hpp"

#include <utility>

#include "rpc/alarms.hpp"
#include "rpc/watch_service.hpp"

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
  methods.for_each([this](const std::string& path, Method& method) {
    if (is_for_operators(path)) return;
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
  call.finish(to_status(RequestError::corrupt));
  return false;
}

void Quarantine::tick() {
  std::erase_if(lasting_calls_, [](const std::weak_ptr<Call>& call) { return call.expired(); });
  end_alarms_of_removed_members();
  const bool is_named = is_named_corrupt(context_);
  if (std::exchange(is_logged_, is_named) != is_named) {
    context_.log->log(
        is_named ? raftkit::LogLevel::error : raftkit::LogLevel::info,
        is_named ? "quarantined" : "quarantine_ended",
        is_named ? "the CORRUPT alarm is raised for this member, so it serves no data; remove it "
                   "from the cluster, and add it again with an empty data directory"
                 : "the CORRUPT alarm is cleared, and this member serves data again");
  }
  if (!is_named) return;
  for (const auto& each : std::exchange(lasting_calls_, {})) {
    if (const auto call = each.lock()) call->finish(to_status(RequestError::corrupt));
  }
  hand_over_leadership();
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
  if (status.role != raftkit::Role::leader) return;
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

}  // namespace kvstore
