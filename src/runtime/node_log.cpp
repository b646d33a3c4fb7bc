// What happens, as log lines.
#include "core/vote_tally.hpp"
#include "runtime/node_impl.hpp"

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
  void operator()(const event::LogFull& e) const {
    sink.log(LogLevel::error,
             "log_full",
             "no disk space for the log: proposals are refused until disk space is freed",
             {{"error", e.detail}});
  }
  void operator()(const event::LogHasRoom&) const {
    sink.log(LogLevel::info, "log_has_room", "the log has disk space again", {});
  }
  void operator()(const event::InvariantViolated& e) const {
    sink.log(LogLevel::error, "invariant_violated", e.what, {{"id", e.id}});
  }
};

}  // namespace

void Group::observe(const Event& event) {
  if (tracer_ != nullptr) tracer_->on_event(event);
  const bool is_of_the_log = std::holds_alternative<event::LogFull>(event) ||
                             std::holds_alternative<event::LogHasRoom>(event);
  if (is_of_the_log && engine_->is_hosted()) return;  // the engine logs it once for all groups
  const auto* vote = std::get_if<event::VoteCast>(&event);
  // Nothing else tells the operator why a majority is running and elects no leader.
  if (is_witness_ && vote != nullptr && vote->pre_vote &&
      vote->reason == core::kCandidateIsBehind) {
    log_.log(engine_->is_hosted() ? LogLevel::debug : LogLevel::warn,
             "candidate_behind",
             "this witness refuses its vote to a data member that lacks log entries; if no leader "
             "is elected, bring back the data member that was the leader last",
             {{"candidate", to_string(vote->candidate)}});
    return;
  }
  std::visit(LogEvent{log_}, event);
}

void Group::observe_stall(const driver::StallReport& report) {
  if (tracer_ != nullptr) tracer_->on_stall(report);
  using Stage = driver::StallReport::Stage;
  const bool is_log = report.part == driver::StallReport::Part::log;
  const std::string part = is_log ? "the log's disk" : "the state machine";
  const auto interval = static_cast<std::uint64_t>(engine_->options().heartbeat_interval.count());
  const std::string waited = std::to_string(report.ticks * interval);
  switch (report.stage) {
    case Stage::began:
      log_.log(LogLevel::warn,
               is_log ? "log_stalled" : "state_machine_stalled",
               part + " makes no progress; check the disk of this member",
               {{"waited_ms", waited}});
      break;
    case Stage::handing_over:
      log_.log(LogLevel::warn,
               "leader_gives_way",
               "this leader is transferring leadership because " + part + " has stalled",
               {{"target", to_string(report.successor)}, {"waited_ms", waited}});
      break;
    case Stage::ended:
      log_.log(
          LogLevel::info, "stall_ended", part + " makes progress again", {{"waited_ms", waited}});
      break;
  }
}

void Group::log_reliance(const NodeStatus& now) {
  // The loss of a site concerns all groups of a host at once, which the metric shows.
  const bool is_one_of_many = engine_->is_hosted();
  if (now.relies_on_witness) {
    log_.log(is_one_of_many ? LogLevel::debug : LogLevel::warn,
             "relies_on_witness",
             "too few data members keep up, so writes are committed with the witness and may be "
             "stored in one site only; bring the other data members back");
  } else if (now.role == Role::leader) {
    log_.log(is_one_of_many ? LogLevel::debug : LogLevel::info,
             "data_members_in_step",
             "a quorum of data members holds all writes again");
  }
}

void Group::log_saved(const SnapshotMeta& snapshot, const Result<void>& outcome) {
  if (outcome) return;
  if (outcome.error() == Errc::not_supported) {
    if (!replica_->driver().retention().is_snapshot_awaited()) return;
    return log_.log(LogLevel::warn,
                    "snapshot_not_supported",
                    "a new member cannot catch up, because the state machine takes no snapshots; "
                    "implement capture() and restore(), and on disk also async_sync()");
  }
  log_.log(LogLevel::warn,
           "snapshot_not_saved",
           "a snapshot could not be saved; the log grows until the next attempt succeeds",
           {{"index", to_string(snapshot.last.index)}, {"error", outcome.error().message()}});
}

}  // namespace raftkit::runtime
