// The permissions that requests and commands need. The rule for the keys of a lease needs the
// store, so it is in state_machine/auth_commands.hpp.
#pragma once

#include <cstdint>
#include <set>

#include "auth/caller.hpp"
#include "auth/rights.hpp"
#include "proto/kvstore.pb.h"

namespace kvstore::auth {

[[nodiscard]] Verdict judge(const Rights& rights, const etcdserverpb::RangeRequest& request);
[[nodiscard]] Verdict judge(const Rights& rights, const etcdserverpb::PutRequest& request);
[[nodiscard]] Verdict judge(const Rights& rights, const etcdserverpb::DeleteRangeRequest& request);
/// Judges every comparison and every operation, in both branches and at every depth.
[[nodiscard]] Verdict judge(const Rights& rights, const etcdserverpb::TxnRequest& request);
[[nodiscard]] Verdict judge(const Rights& rights, const Command& command);

/// The leases that `command` may attach keys to or revoke. Either would let the caller change when
/// the lease's other keys are deleted, so the caller needs write permission on all of them.
[[nodiscard]] std::set<std::int64_t> leases_of(const Command& command);

/// Records in `command` on whose behalf it runs.
void set_proposer(Command& command, const Caller& caller);
[[nodiscard]] Caller proposer_of(const Command& command);

}  // namespace kvstore::auth
