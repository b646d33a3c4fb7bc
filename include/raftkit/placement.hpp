// The options and the status of a cluster of hosts that looks after itself.
// docs/building/sharding.md is the guide.
//
// Tier: start.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "raftkit/membership.hpp"
#include "raftkit/result.hpp"

namespace raftkit {

namespace config {
class OptionTable;
}

/// With these options in HostLaunchOptions, raftkit founds the groups, spreads their replicas and
/// leaders, replaces dead hosts, and lets any host serve any group. Give all hosts the same values,
/// except for `zone`, `machine` and `max_disk_use`.
struct PlacementOptions {
  /// The number of groups of a new cluster, at most 100,000. Service::group_of() maps keys by it,
  /// so it is fixed for the cluster's life. A host with another number serves no call, unless that
  /// is 0.
  std::uint64_t groups = 0;
  /// The number of replicas of each group, from 1 to 9. Groups have fewer while there are too few
  /// hosts. Lowering it removes replicas once all hosts have the new value.
  std::uint32_t replicas = 3;
  /// The ID of the first group. The others follow it.
  GroupId first_group = {};
  /// The name that this host shares with those that may fail with it. A group's replicas lie in as
  /// many zones as possible. A host without a zone shares it with no other.
  std::string zone = {};
  /// Hosts with the same name here never have replicas of the same group. If it is empty, hosts on
  /// the same running Linux kernel avoid each other where they can.
  std::string machine = {};
  /// A host or a replica that has not worked for this long is replaced. It should outlast a reboot.
  std::chrono::nanoseconds replace_after = std::chrono::minutes(10);
  /// The most replicas that move at a time in the whole cluster.
  std::uint32_t max_moves = 8;
  /// The hosts that found the list of hosts, in place of those of --initial-cluster. Only an
  /// existing cluster needs them, if it has lost or retired its founding hosts.
  std::vector<Member> founders = {};
  /// The percentage of its disk, from 1 to 100, above which a host gets no replicas and gives some
  /// up. On a large disk, a host keeps no more space free than its own data take, or 1 GiB if that
  /// is more.
  std::uint32_t max_disk_use = 85;
  /// Peer URLs, separated by commas, at which hosts of the cluster can be found. A name may stand
  /// for all of them. A new host joins the cluster that answers there, so all hosts can have one
  /// command line. If none answers, only a host that --initial-cluster names founds one. Any host
  /// looks there while it is out of touch.
  std::string find_hosts = {};
  /// The name of the service. A new host joins only a cluster with the same name.
  /// MemberOptions::program_name takes precedence, and says what counts without either.
  std::string program_name = {};

  /// Checks the options, and changes none.
  ///
  /// Errors:
  /// - invalid_option: The message names the field, its value and the bound.
  [[nodiscard]] Result<void> validate() const;
  /// Adds --zone, --machine, --replace-after, --max-moves, --max-disk-use and --find-hosts to a
  /// program's own table. The start_program() that takes HostLaunchOptions does that by itself.
  void add_flags(config::OptionTable& table);
};

/// The cluster as the host that coordinates it has last seen it, about an election timeout ago.
struct ClusterStatus {
  /// A host of the cluster.
  struct Host {
    Member member;              ///< Its ID, name, peer URLs and attributes.
    std::string zone;           ///< Its PlacementOptions::zone.
    bool is_reachable = false;  ///< Whether it has answered the coordinator.
    bool is_dead = false;       ///< Whether it has been unreachable for `replace_after`.
    bool is_retired = false;    ///< Whether it gives up its replicas.
    bool is_empty = false;      ///< Whether no group needs it, not even the list of hosts.
    std::size_t replicas = 0;   ///< The number of its replicas of the application's groups.
    std::size_t leaders = 0;    ///< The number of those that lead.
    bool is_cordoned = false;   ///< Whether `raftkit-ctl cordon` has set it aside for maintenance.
  };
  /// A replica on its way to another host.
  struct Move {
    GroupId group;  ///< The replica's group.
    NodeId from;    ///< The host that it leaves, or 0 if the group gains a replica.
    NodeId to;      ///< Its new host.
    std::chrono::milliseconds age = {};  ///< The time since the present coordinator first saw it.
    std::uint64_t entries_left = 0;  ///< The entries that the leader has applied, and it has not.
    std::uint64_t bytes_left = 0;    ///< Of its snapshot, or 0 if none of a known size is sent.
    /// Whether it has made no progress for 15 election timeouts. It then leaves its place among
    /// PlacementOptions::max_moves to another move.
    bool is_stuck = false;
    error_code last_error = {};  ///< The fault of the new replica, or of the move's last attempt.
  };

  /// The hosts, in ascending order of IDs.
  std::vector<Host> hosts = {};
  /// The groups that the cluster places, in ascending order.
  std::vector<GroupId> groups = {};
  /// The moves that are under way.
  std::vector<Move> moves = {};
  /// A sentence for each thing that the cluster waits for. If this list and `moves` are empty, all
  /// replicas are where they belong.
  std::vector<std::string> waiting = {};
  /// Whether an operator has paused the moves.
  bool is_paused = false;
  /// The groups that were removed, in ascending order. Their IDs cannot be used again.
  std::vector<GroupId> removed_groups = {};
  /// The level to which all groups rise, and at which new ones begin; see CommandVersions.
  std::uint32_t level = 0;
};

}  // namespace raftkit
