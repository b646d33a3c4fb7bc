// Lease renewal that confirms leadership before the client gets its response.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "raftkit/error.hpp"
#include "raftkit/types.hpp"

#include "lease/lessor.hpp"

namespace kvstore::lease {

/// Confirms leadership by a read index round. It succeeds only if this member has led in `term` at
/// some moment after the call, and has applied everything that was committed before the call. A
/// round that another leader has answered is not a success.
using Confirm =
    std::function<void(raftkit::Term term, std::function<void(raftkit::error_code)> done)>;

/// Succeeds when a log entry of `term` has removed the checkpoint of lease `id`.
using RemoveCheckpoint = std::function<void(
    raftkit::Term term, std::int64_t id, std::function<void(raftkit::error_code)> done)>;

/// Renews a lease and passes its TTL to `done`, or 0 if the lease does not exist. `done` is called
/// only when the result is certain.
/// Errors: not_leader, and those of `confirm` and `remove_checkpoint`. The lease may have been
/// renewed despite an error.
///
/// Renewals are not replicated. Without `confirm`, a leader that was replaced without noticing
/// would keep promising time that the new leader does not honor. Also, an entry that the leader has
/// not applied yet may grant or revoke the lease. A checkpoint must be removed first, or the next
/// leader would use it to expire the lease early.
void async_renew(std::shared_ptr<Lessor> lessor,
                 Confirm confirm,
                 RemoveCheckpoint remove_checkpoint,
                 std::int64_t id,
                 Lessor::RenewDone done);

}  // namespace kvstore::lease
