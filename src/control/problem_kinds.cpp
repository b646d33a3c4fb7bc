// The names, severities and usual words of the problems.
#include <array>

#include "control/problems.hpp"

namespace raftkit::control {

namespace {

using enum Severity;

// clang-format off
constexpr auto kKinds = std::to_array<Kind>({
    {"none", warning, "", ""},
    {"other", degraded, "", "The log of the replica's host has the reason."},
    {"no_replica", critical, "no host that answers has a replica", "Start a host that has a replica."},
    {"no_quorum", critical, "most voters are missing, so no call can succeed", "Start the missing voters, or fix the connections to them."},
    {"no_leader", critical, "no leader is elected", "If that lasts, fix the other problems."},
    {"two_histories", critical, "members with another history run too, and may accept writes", "Stop the members of the wrong history."},
    {"host_failed", critical, "the host has failed", "Remove the cause, and start the host again."},
    {"host_refused", critical, "", "The host serves no call while this problem lasts."},
    {"certificate_expired", critical, "", "Check the host's clock, and replace the file. The member reads it again, but needs a restart if its service manager copies the file."},
    {"host_unreachable", degraded, "", "Start it, or fix the connection to it."},
    {"host_silent", degraded, "it is connected, but does not answer", "Check whether it hangs."},
    {"link_down", degraded, "", "Check the network, the firewalls and the certificates of both. The peer port must be open in both directions."},
    {"not_a_member", degraded, "it was removed or has not joined yet", "Ask another member about the cluster."},
    {"too_few_replicas", degraded, "", "The placement adds the missing replicas when a host can take them."},
    {"disk_full", degraded, "the disk is full", "Free some disk space."},
    {"replica_failed", degraded, "the replica has failed", "Remove the cause, and start the member again."},
    {"replica_stopped", degraded, "the replica does not run", "The program has not started the replica yet, or has stopped it."},
    {"replica_missing", degraded, "the host has no replica, although it is a voter", "If that lasts, replace the member."},
    {"replica_suspended", degraded, "the replica is suspended, because its state is damaged or differs", "Start a healthy replica, so that this one can be repaired."},
    {"replica_repairing", degraded, "the replica is damaged, and fetches the state of another one", "Keep a healthy replica running."},
    {"replicas_differ", critical, "the replicas differ, and no majority agrees", "Decide which replica is right, and repair the others from it."},
    {"replica_has_verdict", degraded, "the replica waits until the others lift its verdict", "The member's log has the reason."},
    {"replica_stalled", degraded, "the disk or the state machine is stalled", "Check the disk's latency, and whether the state machine blocks."},
    {"replica_lags", degraded, "the replica is catching up", "Stop no other member until it has caught up."},
    {"replica_left_behind", degraded, "a recovery has left the replica behind, so it serves no call", "The host sets the replica aside while the group runs elsewhere. Otherwise the host logs why it cannot."},
    {"relies_on_witness", degraded, "the leader commits with a witness", "Bring the other data members back."},
    {"replica_outside", warning, "the replica is not a member of its group", "The host erases the replica when the group has confirmed the removal."},
    {"disk_low", warning, "", "Free some disk space, or enlarge the disk."},
    {"log_held", warning, "", "Get that replica working again, so that it can take a snapshot."},
    {"certificate_expires", warning, "", "Replace the file. The member reads it again, but needs a restart if its service manager copies the file."},
    {"host_cloned", warning, "", "Stop the copy, and start it with an empty data directory."},
    {"no_descriptors", degraded, "the process has no file descriptor left", "Raise its limit, which is LimitNOFILE under systemd, or close connections."},
    {"move_stuck", degraded, "", "Remove the cause; the logs of that host and of the group's leader have details. The cluster tries another host after --replace-after."},
    {"certificate_refused", critical, "", "Put the former certificate back, or give every host a bundle that has its CA. If the error is about a date, check the clock."},
    {"certificates_kept", degraded, "", "Correct the files. The member reads them again without a restart."},
    {"unclean_starts", warning, "", "Look for the cause in the host's log and in the kernel's, such as a memory limit. The warning ends after an hour, or with a clean restart."},
    {"backup_old", warning, "", "Take a backup, and check the job that should have done so. If you take them less often or never, raise --max-backup-age or ControlOptions::max_backup_age, or set it to 0."},
    {"paused", warning, "an operator has paused the placement, so no dead host is replaced", "Resume the placement when the list of hosts has a quorum."},
    {"no_spare_host", warning, "no other host can take the replica", ""},
    {"move_failed", warning, "a move to this host has failed, so the placement avoids it for a while", "Remove the cause that the host's log names."},
    {"groups_not_placed", warning, "the host is retired, but has groups that the cluster does not place", "Run `raftkit-ctl add-group` for each of them, or move them yourself."},
    {"files_set_aside", warning, "old replicas in member/set-aside take disk space that the groups need", "Move those files off the disk."},
    {"timer_overdue", warning, "", "Check that the timed command clears its deadline, and that the group's level allows the command's version."},
    {"job_overdue", warning, "", "Let while_leading return when its token asks for that. To end the call, kill the host and start it again."},
    {"replica_held", warning, "", "The host can neither erase nor start the replica meanwhile. Wait for the backup, or let the program release the replica."},
    {"not_begun", critical, "the list of hosts has no groups yet", "Start all initial members. During a restore, keep the backup until `raftkit-ctl wait` returns."},
    {"cordoned", warning, "the host is cordoned, so it is not replaced while it is down", "End the cordon when the list of hosts has a quorum."},
});
// clang-format on
static_assert(kKinds.size() == static_cast<std::size_t>(Code::cordoned) + 1);

}  // namespace

std::span<const Kind> all_kinds() {
  return std::span(kKinds).subspan(1);
}

const Kind& kind_of(Code code) {
  const auto place = static_cast<std::size_t>(code);
  return kKinds.at(place < kKinds.size() ? place : static_cast<std::size_t>(Code::other));
}

std::string name_of(Severity severity) {
  return std::array{"critical", "degraded", "warning"}.at(static_cast<std::size_t>(severity));
}

Code fault_of(const NodeStatus& status) {
  if (status.failure)
    return *status.failure == Errc::removed ? Code::replica_stopped : Code::replica_failed;
  if (status.history_contested) return Code::two_histories;
  if (status.has_verdict) return Code::replica_has_verdict;
  if (status.log_full) return Code::disk_full;
  if (status.health == ReplicaHealth::suspended) return Code::replica_suspended;
  if (status.health == ReplicaHealth::repairing) return Code::replica_repairing;
  if (status.comparison && status.comparison->is_disputed()) return Code::replicas_differ;
  if (status.stalled) return Code::replica_stalled;
  if (status.differing_peers > 0) return Code::two_histories;
  return status.relies_on_witness ? Code::relies_on_witness : Code::none;
}

std::string describe_seconds(std::uint64_t seconds) {
  if (seconds < 120) return std::to_string(seconds) + " s";
  if (seconds < 7'200) return std::to_string(seconds / 60) + " min";
  return seconds < 172'800 ? std::to_string(seconds / 3'600) + " h"
                           : std::to_string(seconds / 86'400) + " days";
}

}  // namespace raftkit::control
