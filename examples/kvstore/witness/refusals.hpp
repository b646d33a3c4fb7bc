// A witness's answers to the calls of clients and to the requests of other members.
#pragma once

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"

#include "grpc/methods.hpp"
#include "rpc/replica.hpp"

namespace kvstore::witness {

/// Returns all of kvstore's methods, each of which fails at once. This includes Status and
/// MemberList, because a witness has no users and cannot tell who may see their results.
[[nodiscard]] Methods refusing_methods();

/// Answers another member's request. A witness only reports its progress.
[[nodiscard]] raftkit::Result<raftkit::Bytes> answer_member(const Replica& replica,
                                                            const raftkit::Bytes& request);

}  // namespace kvstore::witness
