// What a host or a single member says about itself. A single member counts as the host of group 0.
#pragma once

#include <map>

#include "raftkit/node_types.hpp"

#include "control/recent_events.hpp"

namespace raftkit::control {

/// A member of a replica's group. Only a leader sets the last three fields.
struct MemberReport {
  NodeId id;
  NodeId host;
  bool is_voter = false;
  bool is_witness = false;
  bool is_connected = true;
  Index match = {};
  Errc problem = {};

  static auto fields(auto& self) {
    return std::tie(self.id,
                    self.host,
                    self.is_voter,
                    self.is_witness,
                    self.is_connected,
                    self.match,
                    self.problem);
  }
};

struct ReplicaReport {
  NodeId id;
  std::string problem;    ///< with its remedy
  bool is_sound = false;  ///< It runs, and has a state that can be used.
  bool is_ready = false;  ///< for clients
  NodeId leader = {};
  Term term = {};
  Index first = {};
  EntryId last = {};
  Index commit = {};
  Index applied = {};
  std::uint32_t level = 0;
  std::vector<MemberReport> members = {};  ///< empty if the replica does not run
  bool is_left_behind = false;             ///< by a recovery

  static auto fields(auto& self) {
    return std::tie(self.id,
                    self.problem,
                    self.is_sound,
                    self.is_ready,
                    self.leader,
                    self.term,
                    self.first,
                    self.last,
                    self.commit,
                    self.applied,
                    self.level,
                    self.members,
                    self.is_left_behind);
  }
};

struct HostReport {
  std::map<NodeId, Member> hosts;  ///< the names and URLs of this host, and of those of its groups
  std::map<GroupId, ReplicaReport> replicas;
  std::vector<LoggedEvent> events;
  std::string problem;  ///< of the whole host, with its remedy
  bool has_failed = false;
  std::uint64_t log_bytes = 0;

  static auto fields(auto& self) {
    return std::tie(
        self.hosts, self.replicas, self.events, self.problem, self.has_failed, self.log_bytes);
  }
};

}  // namespace raftkit::control
