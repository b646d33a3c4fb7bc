// What a driver starts from.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "raftkit/log_storage.hpp"
#include "raftkit/raw_node.hpp"

#include "base/verdict.hpp"

namespace raftkit::driver {

/// What a new log begins behind.
inline constexpr EntryId kBootstrap{Term{1}, Index{1}};

/// What recover() has found in a log with entries of the type EntryType::lost.
struct LostEntries {
  LoadedLog log;
  Index first;
  Index last;
  /// All entries from `first` to the end of the log. It is empty if they are too many for one
  /// write.
  std::vector<Entry> tail = {};
  Bytes lineage = {};  ///< the marks of all entries that can be read
  Index settled = {};  ///< the commit index, but before any lost entry that may be a mark
};

/// What the driver wakes up with, made by recover().
struct Recovered {
  InitialState initial;
  SnapshotMeta snapshot;  ///< the newest one; followers that are too far behind get it
  EntryId applied_id;     ///< of initial.applied
  std::optional<SnapshotMeta> restore;  ///< the state machine must be brought to this first
  std::size_t applied_bytes = 0;        ///< of the entries between the snapshot and initial.applied
  std::optional<Error> damage = {};     ///< the state machine does not hold initial.applied
  std::uint64_t promise_milliseconds = 0;  ///< the longest that an earlier run may have made
  NodeId origin = {};                      ///< as Publication::origin()
  /// If set, the fields above describe only the committed log before the first lost entry.
  std::optional<LostEntries> lost = {};
  bool lacks_lineage = false;  ///< a store has dropped it, or an older release wrote the snapshot
  Index members_since = {};    ///< as DriverState::members_since()
  std::optional<base::Verdict> verdict = {};
  /// The member has published this Member::store, and its verdict only says that it once ran with
  /// another.
  std::optional<StoreId> acquitting_store = {};
  bool was_published = false;  ///< so recover() has compared its use of sessions with the group's
  /// The state machine is in memory and empty, and the store has no snapshot of that state.
  bool lacks_empty_state = false;
};

}  // namespace raftkit::driver
