// What the coordinator and the hosts tell each other.
#pragma once

#include "placement/host_list.hpp"

namespace raftkit::placement {

/// A step that a host is to take for one group.
struct Order {
  /// On the wire: never reuse a value.
  enum class Kind : std::uint8_t { found = 0, move = 1, remove = 2, lead = 3 };

  Kind kind = Kind::found;
  GroupId group;
  NodeId from = {};
  NodeId to = {};
  Index members_since = {};  ///< The order is void if the members have changed since the report.

  static auto fields(auto& self) {
    return std::tie(self.kind, self.group, self.from, self.to, self.members_since);
  }
};

/// What separates a member from its leader.
struct Gap {
  std::uint64_t entries = 0;
  std::uint64_t snapshot_bytes = 0;
  Errc error = {};

  static auto fields(auto& self) { return std::tie(self.entries, self.snapshot_bytes, self.error); }
};

/// A member, as its leader sees it.
struct SeenMember {
  NodeId host;
  bool is_voter = false;
  bool is_witness = false;
  bool works = false;      ///< It has no fault, and is current or makes progress.
  bool is_broken = false;  ///< It is gone or has failed, and is not merely slow.
  bool has_run = false;
  NodeId replaces = {};  ///< of a learner, the host that its move leaves
  bool lags = false;
  bool is_poor_successor = false;
  std::optional<Gap> gap = {};  ///< of a learner

  [[nodiscard]] bool is_current() const { return works && !lags; }

  static auto fields(auto& self) {
    return std::tie(self.host,
                    self.is_voter,
                    self.is_witness,
                    self.works,
                    self.is_broken,
                    self.has_run,
                    self.replaces,
                    self.lags,
                    self.is_poor_successor,
                    self.gap);
  }
};

/// A group, as its leader sees it.
struct LedGroup {
  Term term;
  Index members_since;
  bool is_joint = false;
  std::vector<SeenMember> members = {};
  std::optional<History> history = {};
  Errc move_error = {};  ///< of the last attempt, until a step succeeds
  std::uint32_t level = 0;

  static auto fields(auto& self) {
    return std::tie(self.term,
                    self.members_since,
                    self.is_joint,
                    self.members,
                    self.history,
                    self.move_error,
                    self.level);
  }
};

/// The disk that holds a host's replicas.
struct DiskUse {
  std::uint64_t free_bytes = 0;
  std::uint64_t kept_bytes = 0;           ///< With less free space, the host is above its limit.
  std::uint64_t most_kept_bytes = 0;      ///< `kept_bytes` grows with the host's data, up to this.
  std::vector<std::uint64_t> sizes = {};  ///< of the replicas in HostReport::stored
  std::uint64_t set_aside_bytes = 0;

  static auto fields(auto& self) {
    return std::tie(
        self.free_bytes, self.kept_bytes, self.most_kept_bytes, self.sizes, self.set_aside_bytes);
  }
};

struct HostReport {
  ListedHost self;
  EntryId list_version;
  bool can_take = false;     ///< It is neither full nor failing.
  bool has_history = false;  ///< It stores or has erased a group that its options name.
  bool has_backup = false;
  std::vector<GroupId> stored = {};
  std::map<GroupId, LedGroup> led = {};
  std::vector<Order> working = {};
  std::map<NodeId, Member> unlisted = {};  ///< hosts of the groups that it leads
  std::size_t replicas = 0;                ///< its PlacementOptions::replicas; 0 from raftkit 0.6.0
  std::uint64_t origin = 0;                ///< that it has taken from a list
  std::optional<DiskUse> disk = {};
  std::optional<GroupRange> range = {};
  ServiceMark service = {};       ///< as Setup::proven
  std::uint64_t given_token = 0;  ///< as Setup::given_token; 0 from raftkit 0.8.0
  /// The highest level that it allows. It is empty if the host has no replica to tell that.
  std::optional<std::uint32_t> max_level = {};

  static auto fields(auto& self) {
    return std::tie(self.self,
                    self.list_version,
                    self.can_take,
                    self.has_history,
                    self.has_backup,
                    self.stored,
                    self.led,
                    self.working,
                    self.unlisted,
                    self.replicas,
                    self.origin,
                    self.disk,
                    self.range,
                    self.service,
                    self.given_token,
                    self.max_level);
  }
};

/// A move that is under way.
struct ShownMove : Order {
  std::uint64_t age_ticks = 0;
  Gap gap = {};
  bool is_stuck = false;

  static auto fields(auto& self) {
    return std::tuple_cat(Order::fields(self), std::tie(self.age_ticks, self.gap, self.is_stuck));
  }
};

/// A reason to wait that does not pass by itself.
struct Obstacle {
  /// On the wire: never reuse a value.
  enum class Kind : std::uint8_t {
    known,  ///< The status finds the cause by itself, such as a pause or a full disk.
    founders_missing,
    hosts_missing,
    host_does_not_report,
    host_avoided,
    other_groups,
    files_set_aside,
    no_host,     ///< for a replica that leaves `host`, or for an additional one if that is 0
    no_room,     ///< likewise
    no_machine,  ///< likewise
  };

  Kind kind = Kind::known;
  std::string sentence;  ///< as in Overview::waiting
  NodeId host = {};
  std::vector<GroupId> groups = {};

  static auto fields(auto& self) {
    return std::tie(self.kind, self.sentence, self.host, self.groups);
  }
};

/// What the coordinator has made of its last round, for ClusterStatus.
struct Overview {
  std::map<NodeId, std::uint64_t> leaders = {};  ///< of each host that has reported
  std::vector<ShownMove> moves = {};
  std::vector<std::string> waiting = {};
  std::vector<NodeId> with_other_groups =
      {};                                     ///< hosts with replicas of groups that are not listed
  bool unused = false;                        ///< It keeps the numbers of the later fields.
  std::vector<Obstacle> obstacles = {};       ///< those of `waiting` that last
  bool marks_obstacles = false;               ///< Always set, because release 0.8.0 reads it.
  std::vector<NodeId> may_stop = {};          ///< the cordoned hosts that no group needs
  std::map<NodeId, std::string> needed = {};  ///< the other cordoned hosts, with the reasons

  /// Says that the overview was made for an older list.
  void outdate() {
    waiting.emplace_back("the list of hosts has just changed");
    may_stop.clear();
  }
  void add(Obstacle obstacle) {
    waiting.push_back(obstacle.sentence);
    obstacles.push_back(std::move(obstacle));
  }

  static auto fields(auto& self) {
    return std::tie(self.leaders,
                    self.moves,
                    self.waiting,
                    self.with_other_groups,
                    self.unused,
                    self.obstacles,
                    self.marks_obstacles,
                    self.may_stop,
                    self.needed);
  }
};

/// The coordinator's request for a HostReport.
struct Poll {
  StoreId store;  ///< that the list has for the receiver
  Bytes list;     ///< empty if the receiver has it
  std::vector<Order> orders;
  Overview overview;
  EntryId list_version = {};

  static auto fields(auto& self) {
    return std::tie(self.store, self.list, self.orders, self.overview, self.list_version);
  }
};

/// A proposal or a query for a replica on another host.
struct GroupCall {
  GroupId group;
  Bytes payload;
  History history = {};     ///< in the caller's list, which may be newer than the receiver's
  std::uint8_t unused = 0;  ///< It keeps the numbers of the later fields.
  std::uint64_t patience_milliseconds = 0;  ///< for which the caller would repeat a proposal
  std::optional<bool> retired = {};         ///< It keeps the number 6 from being used again.
  std::optional<std::uint64_t> timeout_milliseconds = {};  ///< after which the caller has left
  std::optional<std::uint64_t> number = {};  ///< for a Withdrawal, if the caller can leave

  static auto fields(auto& self) {
    auto& [group, payload, history, unused, patience, retired, timeout, number] = self;
    return std::tie(group, payload, history, unused, patience, retired, timeout, number);
  }
};

/// The callers of these GroupCalls have left.
struct Withdrawal {
  std::vector<std::uint64_t> numbers;

  static auto fields(auto& self) { return std::tie(self.numbers); }
};

struct Outcome {
  Errc error = {};
  Bytes result = {};  ///< or the message of a final error
  Index index = {};
  NodeId leader = {};      ///< the host that should be asked next time
  bool is_final = false;   ///< The error is the application's, so every replica would give it.
  bool is_unsent = false;  ///< The call has not left this host. It is not on the wire.

  static auto fields(auto& self) {  // Never reuse the number 6.
    return std::tie(self.error, self.result, self.index, self.leader, self.is_final);
  }
};

}  // namespace raftkit::placement
