// What this member holds, as one number: for clients and for other members.
#pragma once

#include <cstdint>
#include <functional>

#include "raftkit/result.hpp"

#include "proto/rpc.pb.h"
#include "rpc/service_context.hpp"

namespace kvstore {

using HashKvDone = std::function<void(const raftkit::Result<etcdserverpb::HashKVResponse>&)>;

/// The hash of everything up to `revision`; 0: up to the newest. Without a `hash_revision` there is
/// no hash: the revision is compacted, or not reached yet. Calls `done` once, on any thread.
/// Errors: as mvcc::Hasher::start().
void async_hash_kv(const ServiceContext& context,
                   std::int64_t revision,
                   mvcc::Hasher::Pace pace,
                   HashKvDone done);
/// The same for a comparison: slowly, and after this member has applied all that is committed.
/// Errors, too: as Replica::read_index().
void async_hash_committed(const ServiceContext& context, std::int64_t revision, HashKvDone done);

/// Whether an error of these means that the member cannot read its store.
[[nodiscard]] inline bool is_damage(const raftkit::Error& error) {
  return error == raftkit::Errc::corrupt_data || error == raftkit::Errc::io_error;
}

}  // namespace kvstore
