// A poll of the members for their availability and their applied index.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "rpc/replica.hpp"

namespace kvstore {

/// The members that answered and can write, each with its applied index.
using MemberProgress = std::map<raftkit::NodeId, raftkit::Index>;

/// Polls `members`, which may include this one. Calls `done` when all have answered or an election
/// timeout has passed. Owner: the thread on which `replica` completes.
void async_poll_progress(Replica& replica,
                         const std::vector<raftkit::NodeId>& members,
                         std::function<void(MemberProgress)> done);

/// Returns this member's answer to another member's poll.
[[nodiscard]] raftkit::Bytes answer_progress_poll(const Replica& replica);

}  // namespace kvstore
