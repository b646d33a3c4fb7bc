// What the intact frames of a damaged log prove about its groups: all but the entries' contents.
#pragma once

#include <map>

#include "storage/wal/remains.hpp"

namespace raftkit::storage::wal {

struct Outline {
  Groups groups;  ///< without places
  Tombstones erased;
  /// For a group that had an earlier replica in this log: no frame from here on belongs to that
  /// one.
  std::map<GroupId, Place> since;
};

/// Carries out rule L1 of docs/protocol.md.
/// Errors: corrupt_data: a term, a vote or the ID of an entry may be lost · as Remains::walk().
[[nodiscard]] Result<Outline> find_outline(Remains& remains);

}  // namespace raftkit::storage::wal
