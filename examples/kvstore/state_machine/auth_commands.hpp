// The commands that change users and roles, and the permission rule for the keys of a lease.
#pragma once

#include <cstdint>

#include "raftkit/result.hpp"

#include "auth/rights.hpp"
#include "mvcc/view.hpp"
#include "proto/kvstore.pb.h"
#include "state_machine/request_error.hpp"

namespace kvstore {

/// Returns the policy after `change`, which is `policy` itself if nothing changes. Errors: a
/// RequestError.
[[nodiscard]] raftkit::Result<auth::PolicyPtr> change_policy(const auth::PolicyPtr& policy,
                                                             const AuthChange& change);

/// Whether the cluster may go back to a version without authentication. Such a version would lose
/// users and roles. If it replayed the log, it would also carry out the writes that were denied.
[[nodiscard]] bool allows_rollback(const auth::Policy& policy);

/// Judges a request that needs `access` to every key of `lease`. It reads at most one key for each
/// permitted interval. Errors: io_error · corrupt_data.
[[nodiscard]] raftkit::Result<auth::Verdict> judge_lease(const mvcc::View& view,
                                                         const auth::Rights& rights,
                                                         auth::Access access,
                                                         std::int64_t lease);

/// `verdict` must be a refusal.
[[nodiscard]] RequestError to_request_error(auth::Verdict verdict);

}  // namespace kvstore
