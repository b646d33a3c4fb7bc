// The choice of a lease's TTL and ID, which the server makes before it proposes the grant.
#pragma once

#include <chrono>
#include <cstdint>

#include "raftkit/result.hpp"

namespace kvstore::lease {

/// The longest TTL that etcd grants, in seconds.
inline constexpr std::int64_t kMaxTtl = 9'000'000'000;

/// Returns the TTL to grant to a client that asks for `requested` seconds. It is at least one and a
/// half election timeouts, so that the lease survives a leader change.
/// Errors: RequestError lease_ttl_too_large.
[[nodiscard]] raftkit::Result<std::int64_t> ttl_of_request(
    std::int64_t requested, std::chrono::milliseconds election_timeout);

/// Returns a random positive ID, for a client that lets the server choose. Members do not
/// coordinate their choices. If the ID is already in use, the grant is refused with lease_exists.
[[nodiscard]] std::int64_t new_lease_id();

}  // namespace kvstore::lease
