// Converting the users and roles in etcd's database file into a policy.
#pragma once

#include "raftkit/result.hpp"

#include "auth/policy.hpp"
#include "backup/bolt/reader.hpp"

namespace kvstore::backup {

/// The policy has no token secret, so that all members derive the same one from a file. The first
/// login creates the secret. Errors: those of `file`.
[[nodiscard]] raftkit::Result<auth::Policy> read_etcd_policy(const bolt::Reader& file);

}  // namespace kvstore::backup
