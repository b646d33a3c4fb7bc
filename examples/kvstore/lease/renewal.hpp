// Renewals that clients can rely on.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "raftkit/error.hpp"
#include "raftkit/types.hpp"

#include "lease/lessor.hpp"

namespace kvstore::lease {

/// A read round. Completes without an error only if this member has led in `term` at some moment
/// after the call, and has applied everything that was committed before the call. A round that
/// another leader has answered does not count.
using Confirm =
    std::function<void(raftkit::Term term, std::function<void(raftkit::error_code)> done)>;

/// Completes without an error when the log has removed the checkpoint of lease `id` in `term`.
using RemoveCheckpoint = std::function<void(
    raftkit::Term term, std::int64_t id, std::function<void(raftkit::error_code)> done)>;

/// Renews a lease and tells `done` its TTL, 0 if it does not exist, when both are certain. Errors:
/// not_leader · those of `confirm` and `remove_checkpoint`; it may have been renewed then.
///
/// Renewals are not in the log. Without the round, a leader that was replaced without noticing
/// would go on promising time that the new leader does not give. And what a leader has not applied
/// yet may grant the lease, or end it. A checkpoint has to go first, or the next leader would end
/// the lease by it.
void async_renew(std::shared_ptr<Lessor> lessor,
                 Confirm confirm,
                 RemoveCheckpoint remove_checkpoint,
                 std::int64_t id,
                 Lessor::RenewDone done);

}  // namespace kvstore::lease
