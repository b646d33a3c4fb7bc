// The whole cluster and its problems, as the hosts' reports show them.
#pragma once

#include <optional>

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
};

struct GroupView {
  std::map<NodeId, ReplicaReport> replicas;  ///< by host
  ReplicaReport newest;                      ///< the leader's report, if there is one
  NodeId leader;                             ///< its host
  std::string problem;                       ///< the first one, without the remedy

  [[nodiscard]] const ReplicaReport* report_of(const MemberReport& member) const;
  /// Returns the number of committed entries that the member has not applied.
  [[nodiscard]] std::uint64_t lag_of(const MemberReport& member) const;
  /// Returns whether a majority of the voters runs and has reported.
  [[nodiscard]] bool has_quorum() const;
  /// Returns whether that host's replica leads beside the leader, with other members.
  [[nodiscard]] bool is_rival(NodeId host) const;
};

/// Owner: one thread at a time.
struct ClusterView {
  using Reports = std::map<NodeId, Result<HostReport>>;

  NodeId self;
  bool has_hosts = false;
  std::optional<ClusterStatus> placement = {};
  std::map<NodeId, HostView> hosts = {};
  std::map<GroupId, GroupView> groups = {};
  std::vector<std::string> problems = {};  ///< whole sentences, the worst first
  std::vector<std::string> waiting = {};
  std::vector<ClusterStatus::Move> moves = {};

  /// Fills all fields after `placement`.
  void take(Reports&& reports);
  [[nodiscard]] std::string name_of(NodeId host) const;
  /// `word` is a name, a peer URL, an ID, or ID=URL for a host that is not known yet. Errors:
  /// peer_not_found.
  [[nodiscard]] Result<Member> find_host(const std::string& word) const;
  /// `word` is a member's ID, or names its host. Errors: peer_not_found.
  [[nodiscard]] Result<MemberReport> find_member(GroupId group, const std::string& word) const;
  /// Checks that the group needs a recovery, and that this host is its best survivor. Errors:
  /// invalid_argument.
  [[nodiscard]] Result<void> check_survivor(GroupId group) const;
  /// Fails unless the host has reported, or is known to be unreachable.
  [[nodiscard]] Result<void> check_answer(NodeId host) const;
};

/// Returns the ID as --group takes it.
[[nodiscard]] std::string word_for(GroupId group);
/// Names the first group, and counts the others.
[[nodiscard]] std::string describe(const std::vector<GroupId>& groups);

}  // namespace raftkit::control
