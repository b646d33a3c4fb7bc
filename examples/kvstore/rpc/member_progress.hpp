// Which members are there, and how far each is.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "rpc/replica.hpp"

namespace kvstore {

/// Those that have answered and can write, with the last index that each has applied; a member of
/// an earlier version does not say it.
using MemberProgress = std::map<raftkit::NodeId, std::optional<raftkit::Index>>;

/// Asks `members`, which may contain this one, and tells `done` when all have answered or an
/// election timeout has passed. Owner: the thread on which `replica` completes.
void async_poll_progress(Replica& replica,
                         const std::vector<raftkit::NodeId>& members,
                         std::function<void(MemberProgress)> done);

/// What this member answers when another one calls.
[[nodiscard]] raftkit::Bytes answer_progress_poll(const Replica& replica);

}  // namespace kvstore
