#include "rpc/propose.hpp"

#include <algorithm>
#include <cstdint>

#include "auth/permissions.hpp"
#include "state_machine/features.hpp"
#include "state_machine/space.hpp"

namespace kvstore {

raftkit::Bytes encode(const google::protobuf::MessageLite& message) {
  return raftkit::Bytes::build(message.ByteSizeLong(), [&](std::span<std::byte> memory) {
    (void)message.SerializeWithCachedSizesToArray(reinterpret_cast<std::uint8_t*>(memory.data()));
  });
}

void submit(const ServiceContext& context,
            const auth::Caller& caller,
            Command& command,
            Replica::ProposeDone done) {
  auth::set_proposer(command, caller);
  Replica& replica = context.replica;
  if (const auto full = context.quota->full_disks(); !full.empty() && takes_space(command)) {
    const bool is_own = std::ranges::contains(full, replica.status().id.value);
    return done(is_own ? make_error_code(raftkit::Errc::out_of_space)
                       : make_error(RequestError::no_space).code(),
                {});
  }
  const Level needed = level_needed(command);
  const bool has_limits = command.has_delete_range() || command.has_txn();
  if (needed == Level::first_release && !has_limits)
    return replica.propose(encode(command), std::move(done));

  // What kvstore 0.2.0 knows needs no record in the log: its members propose it without one.
  const raftkit::MembershipPtr members = replica.status().membership;
  const auto unrecorded = [&](auto level_of_members) {
    if (members == nullptr) return Level::first_release;
    return std::min(level_of_members(*members), kPreviousReleaseLevel);
  };
  const Level level = std::max(Level{context.state_machine.feature_level().level},
                               unrecorded(level_of_all_members));
  if (has_limits) command.set_limits(number_of(level));
  if (needed <= level) return replica.propose(encode(command), std::move(done));

  // A founder is late, and the level is not recorded yet. In the log it keeps that founder out if
  // it is too old.
  Level possible = unrecorded(level_of_started_members);
  const bool is_held = context.state_machine.feature_level().ceiling != 0;
  if (needed == Level::auth && members != nullptr && !is_held)
    possible = level_of_started_members(*members);
  if (needed > possible) return done(make_error(RequestError::not_capable).code(), {});
  Command raise;
  auth::set_proposer(raise, auth::Caller::server());
  raise.mutable_feature_level()->set_level(number_of(possible));
  replica.propose(encode(raise),
                  [&context, bytes = encode(command), done = std::move(done)](
                      raftkit::error_code failed, const raftkit::ProposeResult&) {
                    failed ? done(failed, {}) : context.replica.propose(bytes, done);
                  });
}

Status failed_proposal(const Replica& replica, raftkit::error_code code) {
  using raftkit::Errc;
  const bool is_open = code == Errc::commit_unknown || code == Errc::timed_out;
  Status status = to_status(raftkit::Error(code));
  if (is_open && replica.status().log_full) {
    status.text +=
        ", because this member has no disk space for the Raft log; the request may still be "
        "applied once space is freed";
  }
  return status;
}

}  // namespace kvstore
