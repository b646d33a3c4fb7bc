// The replay of a replica's own log after a repair.
#pragma once

#include <functional>

#include "raftkit/log_storage.hpp"

#include "driver/ports.hpp"

namespace raftkit::driver {

/// Passes the commands after `state` up to `last` to `apply`, which may throw. Blocks. Errors:
/// not_found (the log no longer has them) · damaged · state_machine_failed · those of the log.
[[nodiscard]] Result<void> replay(LogStorage& log,
                                  GroupId group,
                                  SnapshotMeta state,
                                  Index last,
                                  const std::function<void(ApplyBatch&)>& apply);

}  // namespace raftkit::driver
