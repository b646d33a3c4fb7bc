// What a host or a single member says about itself. A single member counts as the host of group 0.
#pragma once

#include <map>

#include "control/problems.hpp"
#include "control/recent_events.hpp"
#include "placement/placement.hpp"

namespace raftkit::control {

/// A member of a replica's group. Only a leader sets `is_connected`, `match` and `problem`.
struct MemberReport {
  NodeId id;
  NodeId host;
  bool is_voter = false;
  bool is_witness = false;
  bool is_connected = true;
  Index match = {};
  Errc problem = {};
  bool has_run = true;

  static auto fields(auto& self) {
    auto& [id, host, voter, witness, connected, match, problem, has_run] = self;
    return std::tie(id, host, voter, witness, connected, match, problem, has_run);
  }
};

struct ReplicaReport {
  NodeId id;
  std::string problem;    ///< in words
  bool is_sound = false;  ///< It runs, and has a state that can be used.
  bool is_ready = false;  ///< for clients
  NodeId leader = {};
  Term term = {};
  Index first = {};
  EntryId last = {};
  Index commit = {};
  Index applied = {};
  std::uint32_t level = 0;
  std::vector<MemberReport> members = {};               ///< empty if the replica does not run
  bool is_left_behind = false;                          ///< by a recovery
  Code code = Code::none;                               ///< of `problem`
  std::optional<std::uint64_t> unchanged_seconds = {};  ///< of its fault, leader and voters
  std::optional<std::uint64_t> behind_seconds = {};     ///< since it has heard of what it lacks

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
                    self.is_left_behind,
                    self.code,
                    self.unchanged_seconds,
                    self.behind_seconds);
  }
};

/// A deadline or a request to stop is a problem after this time.
inline constexpr std::uint64_t kOverdueSeconds = 30;

/// A problem of a whole host.
struct Finding {
  Code code = Code::none;
  std::string text;
  std::optional<std::uint64_t> seconds = {};
  std::string advice = {};  ///< in place of the usual one

  static auto fields(auto& self) {
    return std::tie(self.code, self.text, self.seconds, self.advice);
  }
};

/// The connection from the reporting host to another one.
struct LinkReport {
  std::string error;  ///< empty if it works
  std::uint64_t seconds = 0;
  bool is_refused = false;  ///< The other host seems to run, but the handshake fails.
  bool shows_life = false;  ///< One direction works, or has worked a moment ago.

  static auto fields(auto& self) {
    return std::tie(self.error, self.seconds, self.is_refused, self.shows_life);
  }
};

/// The state of a host, apart from its replicas.
struct HostDetails {
  std::string version;
  std::vector<Finding> findings = {};
  std::map<NodeId, LinkReport> links = {};
  std::optional<std::uint64_t> free_bytes = {};
  std::optional<std::uint64_t> held_level = {};
  bool owns_replicas = false;                        ///< The tool can start and erase them.
  std::optional<std::uint64_t> backup_seconds = {};  ///< since this host last saved all data

  static auto fields(auto& self) {
    auto& [version, findings, links, free_bytes, held_level, owns_replicas, backup] = self;
    return std::tie(version, findings, links, free_bytes, held_level, owns_replicas, backup);
  }
};

/// What a member waits for before it is ready for the first time.
struct StartWait {
  std::string text;
  bool may_progress = false;  ///< by this member's own work
};

struct HostReport {
  std::map<NodeId, Member> hosts;  ///< the names and URLs of this host, and of those of its groups
  std::map<GroupId, ReplicaReport> replicas;
  std::vector<LoggedEvent> events;
  std::optional<std::string> unused = {};  ///< It keeps the numbers of the later fields.
  bool has_failed = false;
  std::uint64_t log_bytes = 0;
  HostDetails details = {};
  std::optional<StartWait> start = {};  ///< It is not sent to other hosts.

  static auto fields(auto& self) {
    auto& [hosts, replicas, events, unused, has_failed, log_bytes, details, start] = self;
    return std::tie(hosts, replicas, events, unused, has_failed, log_bytes, details);
  }
};

/// Reports all but the events, the disk and the certificates, and wakes no group. `host` and
/// `cluster` may be null. Only the engine's strand may call it.
[[nodiscard]] HostReport report_of(runtime::Engine& engine,
                                   runtime::GroupManager* host,
                                   const placement::Placement* cluster);

}  // namespace raftkit::control
