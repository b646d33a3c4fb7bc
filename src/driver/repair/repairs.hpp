// How a replica stops serving, gets the state of another member, and gives its own to others.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "raftkit/metrics_sink.hpp"

#include "driver/driver_calls.hpp"
#include "driver/leadership/leader_handover.hpp"
#include "driver/log/log_retention.hpp"
#include "driver/peers/outgoing.hpp"
#include "driver/repair/comparisons.hpp"
#include "driver/repair/entry_source.hpp"
#include "driver/repair/log_repair.hpp"
#include "driver/repair/repair_budget.hpp"
#include "driver/repair/result_checks.hpp"
#include "driver/snapshot_sends.hpp"

namespace raftkit::driver {

/// Carries out the rules R1 to R6 and R8 to R10 of docs/protocol.md. Owner: driver.
class Repairs {
 public:
  /// The other parts of the driver that a repair acts on.
  struct Parts {
    Ports& ports;
    MetricsSink& metrics;
    Outgoing& outgoing;
    SnapshotSends& sends;
    LeaderHandover& handover;
    Comparisons& comparisons;
    ResultChecks& results;
    LogRetention& retention;
    Publication& publication;
    ReportExchange& reports;
    const PayloadLimits& payload_limits;
    FailurePort& failures;
  };

  Repairs(const DriverState& state, const Recovered& recovered, Parts parts);

  /// As in Node.
  void report_damage(const Error& damage, UntilRepaired meanwhile = UntilRepaired::stop_serving);
  void report_intact();
  void repair(std::optional<NodeId> source);
  void report_damaged_snapshot(EntryId file, const Error& damage);
  /// Answers GroupPorts::rebuild_state().
  void rebuilt(const SnapshotMeta& state, const Result<void>& outcome);

  void start();
  /// This driver has replaced the one of `before`, which has repaired the log.
  void succeed(const Repairs& before);
  void tick();
  void flush();
  /// Returns false if the message is not about a repair.
  [[nodiscard]] bool receive(const Envelope& envelope);
  /// `peer` may have joined after the last entry that this member can read.
  void note_newcomer(NodeId peer) {
    if (lacks_entries()) repair_->of_log->note_newcomer(peer);
  }
  /// The note at `index` is committed, and all entries before it are dispatched.
  void on_note(const DigestNote& note, Index index);
  void on_suspended() { --pending_suspensions_; }
  /// The leader's `snapshot` is about to replace the state.
  void on_installed(const SnapshotMeta& snapshot);
  void on_restored();
  void on_snapshot_saved();

  [[nodiscard]] EntrySource& entry_source() { return entry_source_; }

  [[nodiscard]] ReplicaHealth health() const;
  /// Returns whether a LogRepair runs, so that the core must get no input.
  [[nodiscard]] bool lacks_entries() const { return is_damaged() && repair_->of_log != nullptr; }
  /// Needs lacks_entries().
  [[nodiscard]] const LostEntries& lost() const { return repair_->of_log->lost(); }
  [[nodiscard]] bool is_sound() const { return state_.is_sound(); }
  /// Returns whether the state is to be replaced, even if the replica still serves it.
  [[nodiscard]] bool is_damaged() const { return repair_ != nullptr; }
  [[nodiscard]] bool wants_state() const { return is_damaged() && repair_->stage == Stage::asking; }
  /// A compaction could drop the entries that continue the state which is being fetched.
  [[nodiscard]] bool allows_snapshot() const;
  /// Returns whether the state for a repair is on its way.
  [[nodiscard]] bool is_receiving() const;

 private:
  enum class Stage : std::uint8_t { suspended, asking, received, installing };
  /// It exists from the damage until the state is replaced.
  struct Repair {
    Error cause;
    Stage stage = Stage::suspended;
    /// An older state is refused: the log may not continue it, and its source may not have seen a
    /// verdict yet.
    Index least = {};
    std::optional<NodeId> only_source = {};
    bool is_automatic = false;  // No command is needed or was given, so it pauses during a dispute.
    bool awaits_comparison = false;  // of the possible sources (R9)
    std::uint8_t failed_comparisons = 0;
    bool was_overtaken = false;  // A snapshot of this replica has outdated a state on its way.
    std::uint64_t asking_ticks = 0;
    SnapshotMeta state = {};                 // from Stage::received on
    NodeId source = {};                      // of that state
    std::unique_ptr<LogRepair> of_log = {};  // It takes the place of the steps that fetch a state.
    std::optional<std::pair<Error, UntilRepaired>> postponed = {};  // until the log is whole
  };
  /// A verdict on `index` or an earlier one is about a state that is gone.
  struct Replacement {
    Index index;
    NodeId source;  // of the new state, if a repair has installed it
  };

  void report(const HealthReport& report);
  /// Stops the node, and returns false, if the damage must not be repaired.
  [[nodiscard]] bool count_damage(const Error& damage);
  void suspend_state_machine();
  void begin_repair(Error cause);
  void stop_serving(Error cause);
  void suspend();
  void end_repair();
  void resume_serving();
  void on_verdict(const DigestNote& note, Index index);
  void note_copy(const SnapshotMeta& state, NodeId source);
  void confirm_copy(const DigestComparison& verdict);
  void compare_sources();
  void review_repair(const DigestComparison& verdict, Index index);
  void report_missing_digests(const DigestComparison& verdict);
  /// Begins or continues a repair, as far as R6 allows.
  void ask_again();
  [[nodiscard]] std::vector<NodeId> other_copies() const;
  [[nodiscard]] bool can_spare_state(std::optional<NodeId> source) const;
  void report_waiting(std::uint64_t ticks);
  /// Returns false if the message asks for no help with a repair.
  [[nodiscard]] bool serve(const Envelope& envelope);
  void send_state(NodeId to, Index least);

  const DriverState& state_;
  Parts parts_;
  EntrySource entry_source_{state_, parts_.reports, parts_.payload_limits, parts_.ports};
  std::unique_ptr<Repair> repair_;  // null unless the state is damaged
  std::unique_ptr<Error> damage_at_start_;
  RepairBudget budget_;
  Index commit_at_start_;
  Replacement replaced_;
  NodeId last_sender_;                     // of a leader's snapshot
  std::uint32_t pending_suspensions_ = 0;  // a restore that was queued before one repairs nothing
  bool is_rewriting_snapshot_ = false;
};

}  // namespace raftkit::driver
