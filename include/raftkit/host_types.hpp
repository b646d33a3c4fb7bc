// The options and status of a Host. This header does not include Asio.
//
// Tier: extend.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "raftkit/node_types.hpp"
#include "raftkit/seed.hpp"

namespace raftkit {

/// The group in which hosts with PlacementOptions keep their list. No call that lists groups shows
/// it, and only its recovery needs the ID.
inline constexpr GroupId kHostListGroup{0xfe68'6f73'7473'9d41};

/// Ranks a host as the leader of a group. The voter with the highest rank is preferred. The
/// function must give the same results on all hosts. It runs on the host's strand, and must not
/// block. An exception counts as the rank 0.
using LeaderRank = std::function<std::uint64_t(GroupId group, NodeId host)>;

/// The settings that all groups of a host share.
struct HostOptions {
  /// The ID of the cluster. Hosts with different cluster IDs refuse each other.
  ClusterId cluster;
  /// The host's ID, data directory and addresses. `id` and `store` are required.
  Member self;

  /// The time between two heartbeats of a leader, in every group. It may differ between hosts, as
  /// during a rolling restart.
  std::chrono::milliseconds heartbeat_interval{100};
  /// The election timeout of every group; see NodeOptions::election_timeout. It may differ between
  /// hosts, as during a rolling restart.
  std::chrono::milliseconds election_timeout{1000};

  /// The threads that run the state machines, from 1 to 256. A state machine that blocks holds one
  /// of them. Snapshots are restored on all but one. Unless this is 1, up to 16 spare threads stand
  /// in for those that are held for an election timeout. With 1, the host also opens, saves and
  /// destroys one state machine at a time.
  std::size_t apply_threads = 2;
  /// How long worker threads poll for their next job before they sleep; see
  /// NodeOptions::worker_spin.
  std::chrono::microseconds worker_spin{0};

  /// The size limit of the shared log. While the log is larger, the host frees its oldest part: it
  /// moves the entries of small groups and has the other groups take snapshots. At least 1 MiB.
  std::uint64_t max_log_bytes = std::uint64_t{1} << 30;
  /// The memory for the proposals and entries of all groups, at least 1 MiB. Above a sixteenth of
  /// it, the host drops cached entries. Above half, the groups that hold more than their share
  /// refuse proposals with `overloaded`. At the limit, all groups do. What one group holds beyond
  /// half does not count against the others.
  std::size_t max_held_bytes = std::size_t{512} << 20;
  /// The host refuses to start a new group when it stores this many.
  std::size_t max_groups = 100'000;
  /// After a start or the loss of another host, idle groups wake only while fewer than this many
  /// are awake. A request wakes its group at once.
  std::size_t max_waking = 512;
  /// How many snapshots the host sends at a time, and how many it receives.
  std::size_t max_snapshots = 2;

  /// Leaders hand over to a voter of a higher rank once its host has been reachable for 30 election
  /// timeouts. Turn it off to place leaders with Node::async_transfer_leadership().
  bool balance_leaders = true;
  /// Ranks the hosts as leaders for `balance_leaders`. If it is empty, the rank is a hash of the
  /// group and the host.
  LeaderRank rank = {};
  /// The options for detecting and repairing damage, in all groups.
  HealthOptions health = {};
  /// A host that owns its replicas starts one again this long after it has failed for a cause that
  /// may pass: state_machine_failed, io_error, out_of_space, overloaded, already_locked, timed_out
  /// or unavailable. The pause doubles with each failure, up to 128 times this. 0: never. A
  /// restart calls the factory again, and applies the log to the new state machine. With
  /// HostLaunchOptions::placement, the default is 2 s.
  std::chrono::milliseconds restart_pause{0};

  /// Checks the options, and changes none.
  ///
  /// Errors:
  /// - invalid_option: The message names the field, its value and the bound.
  [[nodiscard]] Result<void> validate() const;
};

/// How a replica of a group starts.
struct GroupOptions {
  /// The options of the replica's Node. Begin with Host::node_options(). For a new group set
  /// `bootstrap`, alike on all of its hosts. For a replica that is added to a group, set `join`,
  /// and set `self.id` to the ID that Node::async_add_learner() gave. A stored replica needs
  /// neither. A witness needs `self.is_witness` at every start.
  NodeOptions node;
  /// The data of a new group. Every initial member needs the same data: their member IDs include
  /// its digest, so initial members with other data do not form a group. Seed::founding is not
  /// used.
  SeedFactory seed = {};
  /// Distinguishes groups that are founded with the same ID. To found a group again on hosts that
  /// have erased it, give all initial members a number that was not used for the group before.
  /// Their member IDs include it. A replica that joins with `bootstrap` set needs the same number,
  /// because it replays the log from these initial members.
  std::uint64_t generation = 0;
  /// Makes a stored replica the only member of its group, for when most members are gone for good.
  /// Everything in its log is then committed. The group ignores its old replicas from then on, but
  /// these can still serve old data until they are erased.
  bool force_new_group = false;
  /// The Membership::level at which a new group begins, so that its first command already has it,
  /// even while an initial member is down. All initial members need the same number, or they refuse
  /// each other, and so does a replica that joins with `bootstrap` set. It must exceed neither
  /// CommandVersions::newest nor NodeOptions::held_level. A stored replica ignores it, and a seed
  /// has a level of its own.
  std::uint32_t level = 0;
};

/// How a replica begins on a host that owns its replicas. With the defaults, a stored one starts
/// again.
struct ReplicaOptions {
  /// The hosts of a new group, as founding_membership() takes them.
  std::vector<Member> founders = {};
  /// The data that a new group starts from; see GroupOptions::seed.
  SeedFactory seed = {};
  /// Distinguishes groups that are founded with the same ID; see GroupOptions::generation.
  std::uint64_t generation = 0;
  /// Makes the stored replica the only member of its group; see GroupOptions::force_new_group. The
  /// host first stops a running replica.
  bool force_new_group = false;
  /// The Membership::level at which a new group begins; see GroupOptions::level.
  std::uint32_t level = 0;
};

/// A stored replica that has stopped with an error, or could not start.
struct FailedReplica {
  /// The group of the replica.
  GroupId group;
  /// The first entry that the replica has not applied; 0 if it could not start. If apply() has
  /// thrown, the error names the entries of that call.
  Index index;
  /// The error with which the replica has stopped, or failed to start.
  Error error;
  /// The member ID of the replica.
  NodeId member = {};
};

/// The state of a host as a whole. It is at most one heartbeat interval old.
struct HostStatus {
  /// The ID of the host.
  NodeId id;
  /// The number of groups that are running.
  std::size_t groups = 0;
  /// The number of groups that this host leads.
  std::size_t leaders = 0;
  /// The number of groups whose leader this host does not know.
  std::size_t leaderless = 0;
  /// The number of groups that are awake. Sleeping groups use no CPU time.
  std::size_t awake = 0;
  /// The number of groups that wait to wake (HostOptions::max_waking).
  std::size_t waiting = 0;
  /// The memory that the proposals and entries of all groups take (HostOptions::max_held_bytes).
  std::size_t held_bytes = 0;
  /// The disk space that the shared log uses, without spare segments.
  std::uint64_t log_bytes = 0;
  /// Whether the log's disk is full, so that all groups refuse proposals.
  bool log_full = false;
  /// The groups that keep the log above HostOptions::max_log_bytes, because they are not started,
  /// cannot take snapshots or have stalled. Ascending.
  std::vector<GroupId> holding_log = {};
  /// The error with which the host and all its groups have stopped by themselves, if they have.
  std::optional<Error> failure = {};
  /// The replicas that have failed, in ascending order of groups. A replica stays listed until it
  /// is started again or erased. One that its group has removed is not listed.
  std::vector<FailedReplica> failed = {};
};

/// Returns the membership of a new group with one voter on each of `hosts`, of which only `id`,
/// `peer_urls` and `is_witness` are used.
[[nodiscard]] MembershipPtr founding_membership(const std::vector<Member>& hosts);

}  // namespace raftkit
