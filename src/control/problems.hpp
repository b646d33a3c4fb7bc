// The problems of a cluster: its differences from the wanted state, each with a remedy.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/node_types.hpp"

namespace raftkit::control {

struct ClusterView;

enum class Severity : std::uint8_t {
  critical,  ///< Calls fail, or data are at risk.
  degraded,  ///< Calls work, but the cluster tolerates fewer further faults.
  warning,   ///< Everything works, but an operator should act.
};

/// On the wire: never reuse a value. Each has a row in all_kinds().
enum class Code : std::uint8_t {
  none,
  other,  ///< from a release that has other codes, or none
  no_replica,
  no_quorum,
  no_leader,
  two_histories,
  host_failed,
  host_refused,
  certificate_expired,
  host_unreachable,
  host_silent,
  link_down,
  not_a_member,
  too_few_replicas,
  disk_full,
  replica_failed,
  replica_stopped,
  replica_missing,
  replica_suspended,
  replica_repairing,
  replicas_differ,
  replica_has_verdict,
  replica_stalled,
  replica_lags,
  replica_left_behind,
  relies_on_witness,
  replica_outside,
  disk_low,
  log_held,
  certificate_expires,
  host_cloned,
  no_descriptors,
  move_stuck,
  certificate_refused,
  certificates_kept,
  unclean_starts,
  backup_old,
  paused,
  no_spare_host,
  move_failed,
  groups_not_placed,
  files_set_aside,
  timer_overdue,
  job_overdue,
  replica_held,
  not_begun,
  cordoned,
};

struct Kind {
  std::string_view name;  ///< Scripts and alert rules depend on it.
  Severity severity;
  std::string_view text;    ///< unless the problem has a more exact one
  std::string_view advice;  ///< that holds if no command can mend the problem
};
[[nodiscard]] std::span<const Kind> all_kinds();
[[nodiscard]] const Kind& kind_of(Code code);
[[nodiscard]] std::string name_of(Severity severity);

struct Remedy {
  std::string advice;        ///< whole sentences, which include the command
  std::string command = {};  ///< the arguments of raftkit-ctl, which would accept them now
  NodeId run_on = {};        ///< the host that must get the command
};

struct Problem {
  Code code = Code::none;
  NodeId host = {};
  std::vector<GroupId> groups = {};
  std::string text = {};
  Remedy remedy = {};
  std::optional<std::uint64_t> seconds = {};  ///< for which it has lasted at least

  [[nodiscard]] Severity severity() const { return kind_of(code).severity; }
  [[nodiscard]] std::string sentences() const { return text + " " + remedy.advice; }
};

/// Returns what a replica knows to be wrong with itself.
[[nodiscard]] Code fault_of(const NodeStatus& status);
/// Returns the problems, the worst first. It depends on nothing but `view`.
[[nodiscard]] std::vector<Problem> diagnose(const ClusterView& view);
/// Returns a rough duration, such as "12 min".
[[nodiscard]] std::string describe_seconds(std::uint64_t seconds);

}  // namespace raftkit::control
