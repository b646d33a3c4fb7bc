// The whole cluster and its problems, as the hosts' reports show them.
#pragma once

#include <optional>

#include "raftkit/launch_options.hpp"
#include "raftkit/placement.hpp"

#include "control/report.hpp"

namespace raftkit::control {

struct HostView {
  enum class State : std::uint8_t {
    unknown,  ///< It has no group in common with this host, or has turned the reports off.
    up,
    silent,  ///< It is connected, but does not answer.
    down,
  };

  Member member;
  State state = State::unknown;
  std::string zone = {};
  bool is_retired = false;
  bool is_used = false;  ///< A group has a member on it.
  std::uint64_t replicas = 0;
  std::uint64_t leaders = 0;
  std::uint64_t log_bytes = 0;
  std::vector<LoggedEvent> events = {};
  HostDetails details = {};
  bool is_reached = false;                         ///< by any host that has reported
  std::map<NodeId, LinkReport> broken_links = {};  ///< that lead to it, by their source
  bool shows_life = false;                         ///< on one of those links
  std::vector<GroupId> removed_groups = {};        ///< of which it still has a replica

  /// Returns a link that fails in its handshake, or null.
  [[nodiscard]] const LinkReport* refusal() const;
};

struct GroupView {
  std::map<NodeId, ReplicaReport> replicas;  ///< by host
  /// The leader's report, if there is one. Without any report it has the voters of the list.
  ReplicaReport newest;
  NodeId leader;  ///< its host
  Index goal;     ///< A replica lags if it has not applied this entry.

  [[nodiscard]] const ReplicaReport* report_of(const MemberReport& member) const;
  [[nodiscard]] bool has_leaders_report() const { return newest.leader == newest.id; }
  /// Returns whether that host's replica leads beside the leader, with other members.
  [[nodiscard]] bool is_rival(NodeId host) const;
};

/// Owner: one thread at a time.
struct ClusterView {
  using Reports = std::map<NodeId, Result<HostReport>>;

  NodeId self;
  bool has_hosts = false;
  std::optional<ClusterStatus> placement = {};
  placement::HostListPtr list = {};  ///< with `placement`, like the options
  PlacementOptions options = {};
  placement::Overview overview = {};
  /// What the planner would do if the hosts that are down were retired, if it has said so.
  std::optional<placement::Overview> forecast = {};
  std::optional<std::uint64_t> listed_backup_seconds = {};  ///< since the backup in the list
  ControlOptions control = {};
  std::string title = {};  ///< the program's name
  ClusterId cluster = {};
  std::map<NodeId, HostView> hosts = {};
  std::map<GroupId, GroupView> groups = {};
  /// The hosts that show life, but that no report reaches. They may be missing from `hosts`.
  std::vector<NodeId> one_way = {};
  std::vector<Problem> problems = {};

  /// Sets `placement`, `list`, `options` and `overview`.
  void take(const placement::Placement& layer);
  /// Fills the last four fields. Under load every follower trails by some entries, so it lags only
  /// if it lacks what was committed at the `earlier` look.
  void take(Reports&& reports, const ClusterView* earlier = nullptr);
  /// Removes each text that can quote a program's command or exception.
  void redact();
  [[nodiscard]] bool has(Code code) const;
  /// Returns whether the member can vote. If its host has not reported, the others are believed.
  [[nodiscard]] bool runs(const GroupView& group, const MemberReport& member) const;
  /// Returns whether it also has no fault, and has caught up.
  [[nodiscard]] bool works(const GroupView& group, const MemberReport& member) const;
  /// Returns whether the voters that run have a leader, or could elect one.
  [[nodiscard]] bool has_quorum(const GroupView& group) const;
  /// Returns whether there are other hosts, and this one reaches none of them.
  [[nodiscard]] bool is_alone() const;
  /// Returns the age of the newest backup that any host has taken.
  [[nodiscard]] std::optional<std::uint64_t> backup_seconds() const;
  /// Returns 0 if only the operator knows.
  [[nodiscard]] std::uint32_t wanted_voters(GroupId group) const;
  /// Returns the host's name if a shell and find_host() would both take it, and otherwise its ID.
  [[nodiscard]] std::string word_for(NodeId host) const;
  [[nodiscard]] std::string name_of(NodeId host) const;
  /// `word` is a name, a peer URL, an ID, or ID=URL for a host that is not known yet. Errors:
  /// peer_not_found.
  [[nodiscard]] Result<Member> find_host(const std::string& word) const;
  /// `word` is a member's ID, or names its host. Errors: peer_not_found.
  [[nodiscard]] Result<MemberReport> find_member(GroupId group, const std::string& word) const;
};

/// Returns the ID as --group takes it.
[[nodiscard]] std::string word_for(GroupId group);
/// Names the first group, and counts the others.
[[nodiscard]] std::string describe(std::vector<GroupId> groups);

}  // namespace raftkit::control
