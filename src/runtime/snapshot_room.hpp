// The check that a snapshot from the leader fits on the disk.
#pragma once

#include <functional>
#include <memory>

#include "raftkit/message.hpp"
#include "raftkit/snapshot.hpp"
#include "raftkit/state_machine.hpp"

namespace raftkit::runtime {

/// Returns a sink of `store` that fails as soon as it is clear that the snapshot does not fit. A
/// snapshot that the log has accepted cannot be given up, so a restore without disk space would
/// stop the node at every start.
///
/// `is_copied` says that the restore needs space of its own. `on_no_space` gets the figures, on the
/// calling thread or the sink's. Errors: out_of_space · those of SnapshotStore::create().
[[nodiscard]] Result<std::unique_ptr<SnapshotSink>> create_if_room(
    SnapshotStore& store,
    const SnapshotRequest& request,
    bool is_copied,
    std::function<void(const Error&)> on_no_space);

/// Returns StateMachine::has_file_snapshots(), or false if that throws.
[[nodiscard]] bool takes_files_over(const StateMachine& machine);

}  // namespace raftkit::runtime
