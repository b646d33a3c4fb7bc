// The replicated list of the hosts and of the groups that they place.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "raftkit/state_machine.hpp"

namespace raftkit::placement {

struct ListedHost {
  Member member;  ///< `store` is 0 until the host has reported.
  std::string zone = {};
  std::string machine = {};
  bool is_retired = false;
  bool is_dead = false;
  bool is_founder = false;   ///< On an empty directory, it would found a cluster without asking.
  std::string kernel = {};   ///< as in Setup
  bool knows_level = false;  ///< It runs 0.9.0 or later, and so follows HostList::level.

  static auto fields(auto& self) {
    return std::tie(self.member,
                    self.zone,
                    self.machine,
                    self.is_retired,
                    self.is_dead,
                    self.is_founder,
                    self.kernel,
                    self.knows_level);
  }
};

/// On disk: never reuse a value.
enum class Stage : std::uint8_t {
  wanted = 0,
  sought = 1,  ///< It may exist on hosts that are not listed yet, so it must not be founded.
  placed = 2,
  removed = 3,  ///< It stays in the list for good, so that no host's options add it again.
};

/// Tells the replicas of a recovered or restored group from those that it has left behind.
struct History {
  std::uint64_t founding_digest = 0;
  std::uint64_t era = 0;

  [[nodiscard]] bool supersedes(const History& other) const { return era > other.era; }

  static auto fields(auto& self) { return std::tie(self.founding_digest, self.era); }
  friend bool operator==(const History&, const History&) = default;
};

struct ListedGroup {
  Stage stage = Stage::wanted;
  bool is_from_backup = false;
  std::vector<NodeId> hosts = {};       ///< of its voters, as last seen
  std::vector<Member> founders = {};    ///< until each has run or was replaced
  std::optional<History> history = {};  ///< since it was recovered or restored
  std::uint32_t level = 0;              ///< at which the founders begin

  static auto fields(auto& self) {
    return std::tie(
        self.stage, self.is_from_backup, self.hosts, self.founders, self.history, self.level);
  }
  friend bool operator==(const ListedGroup&, const ListedGroup&) = default;
};

/// The groups that a host's options name. Programs spread their keys over them.
struct GroupRange {
  GroupId first;
  std::uint64_t count = 0;

  [[nodiscard]] bool contains(GroupId group) const { return group.value - first.value < count; }

  static auto fields(auto& self) { return std::tie(self.first, self.count); }
  friend bool operator==(const GroupRange&, const GroupRange&) = default;
};

/// What tells the hosts of one service from those of another. 0 and an empty text stand for
/// unknown.
struct ServiceMark {
  std::uint64_t token = 0;  ///< a digest of --initial-cluster-token
  std::string program = {};
  std::uint64_t backup = 0;  ///< a digest of the backup from which the cluster was restored

  static auto fields(auto& self) { return std::tie(self.token, self.program, self.backup); }
  friend bool operator==(const ServiceMark&, const ServiceMark&) = default;
};

/// The hosts of one `raftkit-ctl cordon`, in ascending order. Cordons may overlap, so that the end
/// of one operator's maintenance does not end that of another.
struct Cordon {
  std::vector<NodeId> hosts;

  static auto fields(auto& self) { return std::tie(self.hosts); }
  friend bool operator==(const Cordon&, const Cordon&) = default;
};

/// A command for the list. Applying it twice does no harm.
struct ListChange {
  std::vector<ListedHost> described = {};  ///< without an effect on is_retired and is_dead
  std::map<NodeId, bool> retired = {};
  std::map<NodeId, bool> dead = {};
  std::vector<NodeId> forgotten = {};
  std::map<GroupId, ListedGroup> added = {};
  std::map<GroupId, ListedGroup> placed = {};
  std::optional<bool> paused = {};
  std::optional<bool> begun = {};
  std::optional<std::size_t> most_replicas = {};
  std::optional<std::uint64_t> origin = {};
  std::vector<GroupId> removed = {};  ///< without any effect unless the list has all of them
  std::optional<std::uint64_t> barred_level = {};
  std::optional<GroupRange> range = {};
  std::optional<ServiceMark> service = {};
  std::optional<std::uint32_t> level = {};
  /// Each is without effect unless all cordoned hosts could then stop together.
  std::vector<Cordon> cordoned = {};
  std::vector<Cordon> uncordoned = {};
  std::optional<std::uint64_t> backed_up_at = {};

  /// Returns the change that holds the level, or that releases it.
  [[nodiscard]] static ListChange holding(std::optional<std::uint32_t> held) {
    return {.barred_level = held ? std::uint64_t{*held} + 1 : 0};
  }

  static auto fields(auto& self) {
    return std::tie(self.described,
                    self.retired,
                    self.dead,
                    self.forgotten,
                    self.added,
                    self.placed,
                    self.paused,
                    self.begun,
                    self.most_replicas,
                    self.origin,
                    self.removed,
                    self.barred_level,
                    self.range,
                    self.service,
                    self.level,
                    self.cordoned,
                    self.uncordoned,
                    self.backed_up_at);
  }
};

struct HostList {
  EntryId version;  ///< of its last change
  std::map<NodeId, ListedHost> hosts = {};
  std::map<GroupId, ListedGroup> groups = {};  ///< with kHostListGroup
  bool is_paused = false;
  bool is_begun = false;  ///< It has the first groups, so a group that it lacks is a new one.
  std::size_t most_replicas = 0;      ///< the highest PlacementOptions::replicas of any coordinator
  std::vector<NodeId> departed = {};  ///< hosts that were forgotten while they were retired
  /// Lone founders that were forgotten. Unless they have departed, all hosts keep calling them, so
  /// that one which starts on an empty directory learns of the cluster.
  std::map<NodeId, Member> former_founders = {};
  std::uint64_t origin = 0;  ///< the cluster's random ID; 0 until all hosts run 0.7.0 or later
  std::uint64_t barred_level = 0;  ///< the first level above the one that is held; 0 without a hold
  std::optional<GroupRange> range = {};  ///< the first one with groups that all hosts have had
  ServiceMark service = {};
  /// No group rises above it. It never falls, and is empty until a coordinator has seen a replica.
  std::optional<std::uint32_t> level = {};
  std::vector<Cordon> cordons = {};                ///< the oldest first
  std::optional<std::uint64_t> backed_up_at = {};  ///< the Unix time of the last backup

  void apply(const ListChange& change);
  [[nodiscard]] bool is_cordoned(NodeId host) const;
  /// Returns whether the host keeps its replicas, however long it is down.
  [[nodiscard]] bool is_in_maintenance(NodeId host) const;
  /// Returns the cordoned hosts, in the order in which they were cordoned.
  [[nodiscard]] std::vector<NodeId> cordoned() const;
  /// Returns why the list refuses the cordon, or an empty text.
  [[nodiscard]] std::string objection_to_cordon(const Cordon& cordon) const;
  /// Returns the change that ends this very cordon. If there is none, it takes the hosts out of
  /// all.
  [[nodiscard]] ListChange ending(const Cordon& cordon) const;
  [[nodiscard]] std::optional<GroupRange> fixed_range() const {
    return range && range->count > 0 ? range : std::nullopt;
  }
  /// Returns why a program with this range would look for keys in the wrong groups, or an empty
  /// text. `earlier` stands in while the list has no range.
  [[nodiscard]] std::string objection_to(const GroupRange& given,
                                         std::optional<GroupRange> earlier = {}) const;
  /// Returns whether it is or was one of the application's groups.
  [[nodiscard]] bool knows(GroupId group) const;
  [[nodiscard]] bool is_removed(GroupId group) const;
  [[nodiscard]] History history_of(GroupId group) const;
  [[nodiscard]] std::optional<std::uint32_t> held_level() const;
  [[nodiscard]] std::string name_of(NodeId host) const;

  static auto fields(auto& self) {
    return std::tie(self.version,
                    self.hosts,
                    self.groups,
                    self.is_paused,
                    self.is_begun,
                    self.most_replicas,
                    self.departed,
                    self.former_founders,
                    self.origin,
                    self.barred_level,
                    self.range,
                    self.service,
                    self.level,
                    self.cordons,
                    self.backed_up_at);
  }
};
using HostListPtr = std::shared_ptr<const HostList>;

/// Returns "group 7" or "the list of hosts".
[[nodiscard]] std::string name_of_group(GroupId group);

/// The list's group has this level, so that a host of 0.5.0 applies none of it to a state machine
/// of the application.
inline constexpr std::uint32_t kHostListLevel = 4'000'000'000;

/// The state machine of kHostListGroup. Threads: as StateMachine.
class HostListMachine final : public StateMachine {
 public:
  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override;
  [[nodiscard]] Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override;
  [[nodiscard]] Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta) override;
  [[nodiscard]] CommandVersions command_versions() const override { return {kHostListLevel}; }
  /// Returns the encoded list, or nothing if it is not newer than the version in `query`.
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& query) const override;

 private:
  HostList list_;
};

}  // namespace raftkit::placement
