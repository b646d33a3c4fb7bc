#include "runtime/group_log.hpp"

#include <string>
#include <variant>
#include <vector>

namespace raftkit::runtime {

namespace {

std::string show(const std::optional<NodeId>& node) {
  return node ? to_string(*node) : "none";
}

struct LogEvent {
  LogSink& sink;

  void operator()(const event::RoleChanged& e) const {
    sink.log(LogLevel::info,
             "role_changed",
             e.reason,
             {{"role", std::string(to_string(e.role))},
              {"term", to_string(e.term)},
              {"leader", show(e.leader)}});
  }
  void operator()(const event::VoteCast& e) const {
    sink.log(e.pre_vote ? LogLevel::debug : LogLevel::info,
             e.granted ? "vote_granted" : "vote_refused",
             e.reason,
             {{"candidate", to_string(e.candidate)},
              {"term", to_string(e.term)},
              {"pre_vote", e.pre_vote ? "true" : "false"}});
  }
  void operator()(const event::SuffixReplaced& e) const {
    sink.log(LogLevel::info,
             "suffix_replaced",
             "uncommitted entries of an earlier leader were replaced",
             {{"from", to_string(e.from)}, {"old_last", to_string(e.old_last)}});
  }
  void operator()(const event::SnapshotNeeded& e) const {
    sink.log(LogLevel::info,
             "snapshot_needed",
             "a follower needs entries that were compacted away",
             {{"peer", to_string(e.peer)}, {"snapshot", to_string(e.snapshot)}});
  }
  void operator()(const event::SnapshotAccepted& e) const {
    sink.log(LogLevel::info,
             "snapshot_accepted",
             "the leader's snapshot replaces this log",
             {{"last", to_string(e.last)}, {"from", to_string(e.from)}});
  }
  void operator()(const event::TransferStarted& e) const {
    sink.log(LogLevel::info,
             "transfer_started",
             "transferring leadership",
             {{"target", to_string(e.target)}});
  }
  void operator()(const event::TransferAborted& e) const {
    sink.log(LogLevel::info, "transfer_ended", e.reason, {{"target", to_string(e.target)}});
  }
  void operator()(const event::MembershipChangeRefused& e) const {
    sink.log(
        LogLevel::warn, "membership_change_refused", e.reason, {{"entry", to_string(e.entry)}});
  }
  // The engine logs these two once for all groups.
  void operator()(const event::LogFull& /*event*/) const {}
  void operator()(const event::LogHasRoom& /*event*/) const {}
  void operator()(const event::InvariantViolated& e) const {
    sink.log(LogLevel::error, "invariant_violated", e.what, {{"id", e.id}});
  }
};

}  // namespace

void GroupLog::write(const LogRecord& record) {
  if (!group_) return sink_.write(record);
  std::vector<LogField> fields{{"group", std::to_string(group_->value)}};
  fields.append_range(record.fields);
  sink_.write({map(record.level), record.event, record.text, fields});
}

void GroupLog::write_event(const Event& event) {
  std::visit(LogEvent{*this}, event);
}

/// Nothing else tells the operator why a majority is running and elects no leader.
void GroupLog::write_refused_candidate(NodeId candidate) {
  log(level_of_lost_site(),
      "candidate_behind",
      "this witness refuses its vote to a data member that lacks log entries; if no leader is "
      "elected, bring back the data member that was the leader last",
      {{"candidate", to_string(candidate)}});
}

void GroupLog::write_stall(const driver::StallReport& report, std::chrono::milliseconds tick) {
  using Stage = driver::StallReport::Stage;
  const bool is_log = report.part == driver::StallReport::Part::log;
  const std::string part = is_log ? "the log's disk" : "the state machine";
  const std::string waited =
      std::to_string(report.ticks * static_cast<std::uint64_t>(tick.count()));
  switch (report.stage) {
    case Stage::began:
      log(LogLevel::warn,
          is_log ? "log_stalled" : "state_machine_stalled",
          part + " makes no progress; check the disk of this member",
          {{"waited_ms", waited}});
      break;
    case Stage::handing_over:
      log(LogLevel::warn,
          "leader_gives_way",
          "this leader is transferring leadership because " + part + " has stalled",
          {{"target", to_string(report.successor)}, {"waited_ms", waited}});
      break;
    case Stage::ended:
      log(LogLevel::info, "stall_ended", part + " makes progress again", {{"waited_ms", waited}});
      break;
  }
}

void GroupLog::write_reliance(const NodeStatus& now) {
  if (now.relies_on_witness) {
    log(level_of_lost_site(),
        "relies_on_witness",
        "too few data members keep up, so writes are committed with the witness and may be "
        "stored in one site only; bring the other data members back");
  } else if (now.role == Role::leader) {
    log(LogLevel::info, "data_members_in_step", "a quorum of data members holds all writes again");
  }
}

void GroupLog::write_failed_save(const SnapshotMeta& snapshot,
                                 const Error& error,
                                 const driver::LogRetention& retention) {
  if (error == Errc::not_supported) {
    if (!retention.is_snapshot_awaited()) return;
    return log(LogLevel::warn,
               "snapshot_not_supported",
               "a new member cannot catch up, because the state machine takes no snapshots; "
               "implement capture() and restore(), and on disk also async_sync()");
  }
  log(LogLevel::warn,
      "snapshot_not_saved",
      "a snapshot could not be saved; the log grows until the next attempt succeeds",
      {{"index", to_string(snapshot.last.index)}, {"error", error.message()}});
}

void GroupLog::write_health(const driver::HealthReport& report) {
  using Kind = driver::HealthReport::Kind;
  const auto say = [&](LogLevel level, const char* event, const char* text) {
    log(level, event, text, {{"detail", report.detail}});
  };
  switch (report.kind) {
    case Kind::damaged:
      return say(LogLevel::error,
                 "repair_started",
                 "this replica has stopped serving, and asks the other members for their state");
    case Kind::damaged_but_serving:
      return say(LogLevel::error,
                 "repair_started",
                 "this replica asks the other members for their state, and keeps its own until one "
                 "has arrived");
    case Kind::suspended:
      return say(LogLevel::error,
                 "replica_suspended",
                 "this replica has stopped serving, and its log grows; a repair replaces its data, "
                 "so copy them first, and then repair it with `raftkit-ctl repair`");
    case Kind::no_source:
      return say(LogLevel::error,
                 "repair_waits",
                 "no other member has sent its state; start a healthy member, or "
                 "name another source if you have named one. If all copies are damaged, "
                 "keep them for a salvage, and restore a backup elsewhere");
    case Kind::no_space:
      return say(
          LogLevel::error,
          "repair_waits",
          "the disk is full, and the log cannot shrink before the repair; free or add disk space");
    case Kind::entries_lost:
      return say(LogLevel::error,
                 "repair_started",
                 "this replica neither serves nor votes until other members have sent what its log "
                 "has lost");
    case Kind::no_entry_source:
      return say(LogLevel::error,
                 "repair_waits",
                 "no other member has sent the lost entries or a state that includes them; start "
                 "the other members, and keep this data directory, whose other data are intact");
    case Kind::log_whole:
      return log(
          LogLevel::info, "log_repaired", "the log is whole, and this replica takes part again");
    case Kind::not_compared:
      return say(LogLevel::warn,
                 "member_not_compared",
                 "a connected member gave no digest in time; it is slow, damaged, or runs another "
                 "release");
    case Kind::installing:
      return say(LogLevel::info, "repair_installing", "installing the state of another member");
    case Kind::repaired:
      return log(LogLevel::info, "repaired", "this replica has a healthy state, and serves again");
    case Kind::refused:
      return say(LogLevel::warn, "repair_refused", "the request for a repair is ignored");
    case Kind::snapshot_damaged:
      return say(LogLevel::error,
                 "snapshot_damaged",
                 "the stored snapshot is damaged, so a new one is being saved; check the disk");
    case Kind::disputed:
      return say(LogLevel::error,
                 "digests_disputed",
                 "the replicas differ, and no majority shows which are right; find the right one, "
                 "and repair or replace the others");
    default:
      write_verdict(report);
      return write_about_peer(report);
  }
}

void GroupLog::write_verdict(const driver::HealthReport& report) {
  using Kind = driver::HealthReport::Kind;
  if (report.kind == Kind::verdict_stored) {
    log(LogLevel::error,
        "verdict_stored",
        report.detail +
            ". This member neither serves nor votes until the others accept it. To overrule them, "
            "stop those that are wrong, and start it once with --withdraw-verdict "
            "(NodeOptions::withdraw_verdict)");
  } else if (report.kind == Kind::verdict_stands) {
    log(LogLevel::error,
        "verdict_stands",
        "an earlier run of this member found that " + report.detail +
            ". It neither serves nor votes until the others accept it. To overrule them, start it "
            "once with --withdraw-verdict");
  } else if (report.kind == Kind::verdict_withdrawn) {
    log(LogLevel::warn,
        "verdict_withdrawn",
        "the verdict of an earlier run is withdrawn; remove the option before the next start",
        {{"detail", report.detail}});
  } else if (report.kind == Kind::verdict_lifted) {
    log(LogLevel::info, "verdict_lifted", "this member takes part again");
  }
}

void GroupLog::write_about_peer(const driver::HealthReport& report) {
  using Kind = driver::HealthReport::Kind;
  const auto say = [&](Kind kind, LogLevel level, const char* event, const char* text) {
    if (kind == report.kind)
      log(level, event, text, {{"peer", to_string(report.peer)}, {"detail", report.detail}});
  };
  say(Kind::peer_failed,
      LogLevel::warn,
      "peer_failed",
      "another member has stopped after an error");
  say(Kind::peer_differs,
      LogLevel::error,
      "peer_differs",
      "this member ignores a peer that has another history; keep the data directories of both");
  say(Kind::peer_unchecked,
      LogLevel::warn,
      "peer_not_checked",
      "this member and a peer do not check each other's history, options and health, because the "
      "transport drops Envelope::report");
  if (report.kind == Kind::lineage_missing) {
    log(LogLevel::warn,
        "history_not_checked",
        "the members do not check each other's history before the stored snapshot, because a "
        "release before 0.5.0 wrote it, or because the log, the snapshot store or the transport "
        "drops Membership::lineage");
  }
  say(Kind::member_ahead,
      LogLevel::error,
      "election_given_up",
      "this member does not become the leader, because a peer has committed entries that it lacks; "
      "if that peer cannot be elected, recover from its data, or stop it to go on without those "
      "entries");
  say(Kind::other_founders,
      LogLevel::warn,
      "bootstrap_ignored",
      "this member's `bootstrap` does not list the group's initial members, so it waits for a "
      "snapshot");
  say(Kind::rare_heartbeats,
      LogLevel::warn,
      "heartbeats_too_rare",
      "the leader sends heartbeats so rarely that this member stretches its election timeout; give "
      "all members the same timing");
  say(Kind::entry_too_large,
      LogLevel::error,
      "entry_too_large",
      "an entry is too large to be sent to a follower, which waits for a snapshot; raise "
      "max_command_bytes, or the transport's max_message_bytes");
  say(Kind::witness_is_new,
      LogLevel::warn,
      "witness_is_new",
      "this witness has no data, so it cannot tell whether the candidate lacks writes, and does "
      "not "
      "vote; bring back the other data members, or recover from the candidate");
  say(Kind::leader_blocked,
      LogLevel::warn,
      "leader_blocked",
      "this leader cannot commit, because too few of the voters that it reaches can write; the "
      "others may replace it");
}

}  // namespace raftkit::runtime
