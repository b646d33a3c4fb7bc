// The data that a new cluster starts from: a backup, or a database that exists already.
//
// Tier: extend.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "raftkit/membership.hpp"
#include "raftkit/result.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/types.hpp"

namespace raftkit {

/// The IDs of a new cluster and of its initial members, if they do not come from the --initial
/// options.
struct Founding {
  ClusterId cluster;  ///< The cluster's ID is derived from this ID and the digest of the data.
  /// The ID of this member, which must be among `members`.
  NodeId self;
  /// The initial members. All are voters, and none may be a witness. Only `id` and `peer_urls` are
  /// used.
  std::vector<Member> members;
};

/// The data that a new cluster starts from. Every initial member of the cluster must be given a
/// seed with the same data. The cluster's ID includes a digest of the data, so members with other
/// data, or with none, refuse each other. Members that join later need no seed.
struct Seed {
  /// Replaces the whole state of the state machine with the data, as StateMachine::restore() does,
  /// and returns a digest of the data that is the same on every member. It is called again if a
  /// first start was interrupted. It is called before StateMachine::applied_index(), which must
  /// then return the index of the SnapshotMeta if the state machine is on disk. A state machine in
  /// memory must implement capture() and restore().
  std::function<Result<std::string>(StateMachine&, const SnapshotMeta&)> install;
  /// The new cluster's log continues after this entry. The index must be at least 2.
  EntryId last = {Term{1}, Index{2}};
  /// The IDs of the cluster and its members. Without a value, they come from the --initial options.
  std::optional<Founding> founding = {};
  /// The Membership::level at which the data were written.
  std::uint32_t level = 0;
};

/// A callback that makes a Seed. raftkit calls it only at the first start of an initial member.
using SeedFactory = std::function<Result<Seed>()>;

}  // namespace raftkit
