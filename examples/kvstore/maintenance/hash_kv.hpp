// The hash of this member's key-value data, for clients (HashKV) and for the corruption check.
#pragma once

#include <cstdint>
#include <functional>

#include "raftkit/result.hpp"

#include "proto/rpc.pb.h"
#include "rpc/service_context.hpp"

namespace kvstore {

using HashKvDone = std::function<void(const raftkit::Result<etcdserverpb::HashKVResponse>&)>;

/// Hashes the data up to `revision`, or up to the current revision if that is 0. A response without
/// a `hash_revision` has no hash, because the revision is compacted or not reached yet. Calls
/// `done` once, on any thread. Errors: those of mvcc::Hasher::start().
void async_hash_kv(const ServiceContext& context,
                   std::int64_t revision,
                   mvcc::Hasher::Pace pace,
                   HashKvDone done);

/// Whether an error of the functions above means that the member cannot read its store.
[[nodiscard]] inline bool is_damage(const raftkit::Error& error) {
  return error == raftkit::Errc::corrupt_data || error == raftkit::Errc::io_error;
}

}  // namespace kvstore
