#include "state_machine/lease_commands.hpp"

#include <algorithm>

#include "state_machine/features.hpp"
#include "state_machine/request_error.hpp"

namespace kvstore {

using etcdserverpb::LeaseGrantResponse;
using etcdserverpb::LeaseRevokeResponse;
using raftkit::Result;

Result<LeaseGrantResponse> LeaseCommands::grant(const etcdserverpb::LeaseGrantRequest& request) {
  // No server proposes these: an ID of 0 is how keys say that they have no lease.
  if (request.id() == 0 || request.ttl() <= 0) return make_error(RequestError::malformed_command);
  const auto present = writer_.lease(request.id());
  if (!present) return present.error();
  if (*present) return make_error(RequestError::lease_exists);
  const mvcc::Lease lease = {.id = request.id(), .ttl = request.ttl()};
  writer_.set_lease(std::nullopt, lease);
  changes_.push_back({lease.id, lease});
  LeaseGrantResponse response;
  response.mutable_header()->set_revision(writer_.revision());
  response.set_id(lease.id);
  response.set_ttl(lease.ttl);
  return response;
}

Result<LeaseRevokeResponse> LeaseCommands::revoke(const LeaseRevoke& request, raftkit::Term term) {
  LeaseRevokeResponse response;
  response.mutable_header()->set_revision(writer_.revision());
  // The leader of the term in which it expired appended it late, and leads in another term by now.
  // In between another leader may have renewed the lease.
  if (request.expired_in_term() != 0 && request.expired_in_term() != term.value) return response;
  const auto present = writer_.lease(request.id());
  if (!present) return present.error();
  if (!*present) return make_error(RequestError::lease_not_found);
  if (auto ended = writer_.end_lease(**present); !ended) return ended.error();
  changes_.push_back({request.id(), std::nullopt});
  response.mutable_header()->set_revision(writer_.read_revision());
  return response;
}

Result<EmptyResponse> LeaseCommands::checkpoint(const LeaseCheckpoints& request,
                                                raftkit::Term term) {
  if (request.term() != term.value) return make_error(RequestError::void_in_term);
  // An operator may have lowered the level since the leader proposed this.
  if (Level{writer_.position().feature_level.level} < Level::lease_checkpoints)
    return make_error(RequestError::not_capable);
  for (const auto& checkpoint : request.checkpoints()) {
    const auto present = writer_.lease(checkpoint.id());
    if (!present) return present.error();
    if (!*present) continue;
    const mvcc::Lease& lease = **present;
    const std::int64_t seconds = std::clamp<std::int64_t>(checkpoint.remaining_ttl(), 0, lease.ttl);
    // The leader finds 2 s left of lease 7. Before its command is appended, a client revokes lease
    // 7 and is granted a new one with that ID. The new one has no checkpoint, and keeps its whole
    // TTL.
    const bool may_change = lease.remaining != 0 ? seconds < lease.remaining : seconds == lease.ttl;
    if (may_change) set_remaining(lease, seconds);
  }
  EmptyResponse response;
  response.mutable_header()->set_revision(writer_.revision());
  return response;
}

Result<void> LeaseCommands::remove_checkpoints(const mvcc::View& view) {
  return mvcc::scan_leases(view, [this](const mvcc::Lease& lease) {
    if (lease.remaining != 0) set_remaining(lease, 0);
    return true;
  });
}

void LeaseCommands::set_remaining(const mvcc::Lease& lease, std::int64_t remaining) {
  const mvcc::Lease next = {.id = lease.id, .ttl = lease.ttl, .remaining = remaining};
  writer_.set_lease(lease, next);
  changes_.push_back({next.id, next});
}

}  // namespace kvstore
