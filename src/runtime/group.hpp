// One group in an engine: the part of the runtime that each Node has for itself.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "raftkit/node.hpp"
#include "raftkit/sessions.hpp"

#include "hub/replica.hpp"
#include "runtime/apply_worker.hpp"
#include "runtime/backup_tasks.hpp"
#include "runtime/engine.hpp"
#include "runtime/first_wait.hpp"
#include "runtime/group_clock.hpp"
#include "runtime/group_log.hpp"
#include "runtime/group_requests.hpp"
#include "runtime/group_status.hpp"
#include "runtime/group_timer.hpp"
#include "runtime/group_watches.hpp"
#include "runtime/snapshot_transfers.hpp"
#include "runtime/state_checks.hpp"
#include "runtime/state_read.hpp"

namespace raftkit::runtime {

/// What a group needs beside its engine.
struct GroupParts {
  std::shared_ptr<SnapshotStore> snapshots;
  StateMachine& state_machine;
  StateMachineKind kind = {};
  CommandVersions versions = {};
  bool is_forced = false;  ///< as in driver::RecoverOptions
  bool may_unpack = true;  ///< false if `snapshots` is known to keep file snapshots as streams
  std::uint32_t digest_version = 0;
  std::optional<Result<Index>> applied = {};       ///< see applied_index()
  std::optional<std::uint32_t> cluster_hold = {};  ///< as in driver::DriverOptions
  std::shared_ptr<ClusterClock> clock = {};
  bool has_parallel_queries = false;
  std::optional<bool> has_sessions = {};  ///< as in MemberSettings
  bool may_share_urls = false;            ///< as in driver::DriverOptions

  /// Sets what the state machine says about itself. Errors: state_machine_failed ·
  /// invalid_argument.
  [[nodiscard]] Result<void> ask_state_machine(ClusterId cluster, GroupId group);
  /// Asks the state machine at the first call, which may block.
  const Result<Index>& applied_index();
};

/// Returns the state machine that the member `self` runs.
[[nodiscard]] inline StateMachine& state_machine_of(const Member& self, StateMachine& given) {
  return self.is_witness ? witness_state_machine() : given;
}

/// Reads a group's log, and fits its state machine to it. Calls `prepare_log` first, unless the
/// state machine fails. Blocks. Errors: those of driver::recover() · state_machine_failed.
[[nodiscard]] Result<driver::Recovered> recover(
    Engine& engine,
    GroupId group,
    const Member& self,
    GroupParts& parts,
    const std::function<Result<void>()>& prepare_log = {});

/// A single Node is the only group of a host of its own. `options` must be valid.
[[nodiscard]] EngineOptions engine_options(const NodeOptions& options);
/// Starts that group and its engine. Errors: those of Node::create().
[[nodiscard]] Result<std::shared_ptr<Group>> start_alone(const std::shared_ptr<Engine>& engine,
                                                         const NodeOptions& options,
                                                         std::unique_ptr<SnapshotStore> snapshots,
                                                         StateMachine& state_machine);

/// Errors: command_too_large, if the command in `request` has more than `limit` bytes.
[[nodiscard]] Result<void> check_command_size(const SessionRequest& request, std::size_t limit);

class PendingCapture;

/// A Node is the application's handle to it. Owner: the engine's strand, unless a method says
/// otherwise; worker threads only post to it.
class Group final : private hub::ReplicaPorts,
                    private ApplyWorker::Reports,
                    public std::enable_shared_from_this<Group> {
 public:
  enum class Phase : std::uint8_t { running, stopping, stopped };

  /// Adds the group to `engine`. start() must follow. Errors: those of hub::Hub::add().
  [[nodiscard]] static Result<std::shared_ptr<Group>> create(const std::shared_ptr<Engine>& engine,
                                                             GroupId id,
                                                             NodeOptions options,
                                                             GroupParts parts,
                                                             const driver::Recovered& recovered);

  Group(std::shared_ptr<Engine> engine, GroupId id, NodeOptions& options, GroupParts parts);

  // --- Any thread may make these calls.

  /// Runs `work` on the strand. This object lives until then.
  void in_strand(Engine::Work work) { engine_->in_strand({shared_from_this(), std::move(work)}); }
  /// The same for a caller's request, which wakes the group. `call` gets the driver.
  template <class Call>
  void ask(Call call) {
    auto work = [this, call = std::move(call)]() mutable { call(driver()); };
    engine_->in_strand({shared_from_this(), std::move(work), replica_.get()});
  }

  // group_calls.cpp: the calls of Node that need more than the driver.
  void propose(Bytes command,
               detail::Completion<error_code, ProposeResult> done,
               std::optional<Term> only_in = {});
  /// Unlike propose(), it runs no code of the application. `handler` may run inside this call or
  /// inside the driver, so it must only pass the outcome on.
  void propose_on(driver::ProposalTerms terms, Bytes command, driver::ProposeHandler handler);
  [[nodiscard]] static driver::ProposeHandler completing(
      detail::Completion<error_code, ProposeResult> done);
  [[nodiscard]] bool has_versions() const { return static_cast<bool>(versions_.of); }
  /// Returns null unless the state machine is typed.
  [[nodiscard]] std::atomic<std::uint32_t>* level_of_typed() const {
    return versions_.level_of_typed.get();
  }
  [[nodiscard]] std::uint32_t ticks_in(std::chrono::milliseconds time) const {
    return static_cast<std::uint32_t>(time / engine_->options().heartbeat_interval);
  }
  /// Calls CommandVersions::of.
  [[nodiscard]] Result<std::uint32_t> version_of(const Bytes& command) const;
  /// Checks the size of a request before it copies anything, and returns its version. It runs the
  /// application's code. Errors: command_too_large · invalid_argument.
  [[nodiscard]] Result<std::uint32_t> check(const SessionRequest& request) const;
  [[nodiscard]] std::size_t max_command_bytes() const { return max_command_bytes_; }
  void read_state(const std::shared_ptr<StateRead>& read, detail::CallPtr call = {});
  void read_local(const std::shared_ptr<StateRead>& read);
  /// Calls StateMachine::answer_query() in a linearizable read, unless `call` has ended by then.
  /// `done` runs on any thread. Only the state machine's own errors have a message. Ending the
  /// result ends a query that has not begun.
  std::weak_ptr<StateRead> query(const Bytes& question,
                                 const detail::CallPtr& call,
                                 const std::function<void(Result<Bytes>)>& done);
  void capture(detail::Completion<error_code, std::unique_ptr<SnapshotSource>> done);
  /// Captures after a linearizable read, so the state has every acknowledged command.
  void capture_current(detail::Completion<error_code, std::unique_ptr<SnapshotSource>> done);
  void change_membership(const MembershipChange& change,
                         detail::Completion<error_code, MembershipPtr> done);
  void report_damage(Error damage, UntilRepaired meanwhile = UntilRepaired::stop_serving);
  /// Adds a witness or a learner, under a new ID.
  void add_member(Member member, detail::Completion<error_code, NodeId> done);
  void move_replica(NodeId from,
                    const Member& to,
                    detail::Completion<error_code> done,
                    detail::CallPtr call = {});
  void request(NodeId to, Bytes request, detail::Completion<error_code, Bytes> done);

  void stop(detail::Completion<error_code> done);
  /// The Node is destroyed. The state machine is not in use afterwards. Not from a worker.
  void close();
  /// Returns a further handle, whose end leaves the group running. It does not keep the state
  /// machine.
  [[nodiscard]] std::shared_ptr<Node> borrow();
  [[nodiscard]] static Group& of(Node& node) { return *node.impl_; }

  [[nodiscard]] GroupId id() const { return id_; }
  [[nodiscard]] bool is_witness() const { return is_witness_; }
  [[nodiscard]] Engine& engine() const { return *engine_; }
  /// Returns why the state machine has last paused. On the strand.
  [[nodiscard]] base::Lacking state_lacks() const { return state_lacks_; }
  [[nodiscard]] const boost::asio::any_io_executor& executor() const { return engine_->executor(); }
  [[nodiscard]] StateMachine& state_machine() const { return state_machine_; }
  [[nodiscard]] SnapshotStore& snapshots() const { return *snapshots_; }
  [[nodiscard]] ApplyWorker& apply_worker() { return apply_; }
  [[nodiscard]] GroupLog& log() { return log_; }
  [[nodiscard]] GroupStatus& status() { return status_; }
  [[nodiscard]] SnapshotTransfers& transfers() { return transfers_; }
  [[nodiscard]] BackupTasks& backups() { return backups_; }
  [[nodiscard]] GroupWatches& watches() { return watches_; }
  /// Lets committed commands be applied as soon as a caller or a watch may need them.
  void review_apply_delay();

  // --- Only the strand makes these.

  void start();
  /// Fails with `unavailable` unless that is the last entry that the state machine has been given.
  void capture_at(EntryId last,
                  detail::Completion<error_code, std::unique_ptr<SnapshotSource>> done);
  void on_peer(const PeerReport& report);
  /// Warns if the host's balancing will undo this priority.
  void check_priority(std::uint32_t priority);
  /// Returns whether requests, reads or a resumption are still pending.
  [[nodiscard]] bool tick_requests();
  /// The steps of Engine::close().
  void end_abruptly();
  void leave_state_machine();
  void close_snapshots() { snapshots_.reset(); }

  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] hub::Replica& replica() const { return *replica_; }
  [[nodiscard]] driver::Driver& driver() { return replica_->input(); }
  [[nodiscard]] GroupRequests& requests() { return requests_; }
  [[nodiscard]] StateChecks& checks() { return checks_; }
  [[nodiscard]] GroupTimer& timer() { return timer_; }
  /// Returns null unless the state machine has sessions with a clock.
  [[nodiscard]] const GroupClock* clock() const { return clock_.get(); }

 private:
  // group_ports.cpp: hub::ReplicaPorts
  void read_entries(const FetchRequest& request) override;
  void apply(driver::ApplyBatch batch) override;
  void restore(const SnapshotMeta& snapshot) override;
  void save_snapshot(const SnapshotMeta& snapshot) override;
  void rebuild_state(const SnapshotMeta& snapshot, EntryId last) override;
  void compute_digest(const SnapshotMeta& state, std::uint64_t round) override {
    checks_.compute_digest(state, round);
  }
  void open_snapshot(Envelope request, const SnapshotMeta& current) override {
    apply_.capture(std::move(request), current);
  }
  void restart() override;
  void drop_snapshot(EntryId last) override;
  [[nodiscard]] bool is_receiving_state() const override { return transfers_.is_receiving_state(); }
  void observe(const Event& event) override;
  void observe_stall(const driver::StallReport& report) override;
  void observe_health(const driver::HealthReport& report) override;
  void status_changed() override;
  void flushed() override;
  void failed(const Error& error) override;

  // group_ports.cpp: ApplyWorker::Reports
  void on_applied(driver::ApplyBatch batch, Result<void> outcome) override;
  void on_restored(SnapshotMeta snapshot, Result<void> outcome) override;
  void on_saved(SnapshotMeta snapshot, Result<void> outcome) override;
  void on_room(Result<void> room) override;
  /// The apply worker may be waiting inside apply(), for as long as the shortage lasts.
  void fail_captures();
  void on_captured(Envelope request, Result<std::unique_ptr<SnapshotSource>> source) override {
    transfers_.send(std::move(request), std::move(source));
  }

  void save_empty_state(const SnapshotMeta& snapshot);
  void queue_read(const std::shared_ptr<StateRead>& read);
  void read_in_parallel(const std::shared_ptr<StateRead>& read);
  void queue_capture(const std::shared_ptr<PendingCapture>& pending);
  /// Runs on the apply worker.
  Result<std::unique_ptr<SnapshotSource>> capture_now(const SnapshotMeta& meta);
  [[nodiscard]] Result<void> check_new_host(NodeId host) const;
  void drain_then_end();
  void end_stop();
  void drain_workers();
  void finish_stop();

  const std::shared_ptr<Engine> engine_;
  const GroupId id_;
  GroupTracer* const tracer_ = engine_->tracer_of(id_);  // null outside a simulation
  const std::size_t max_command_bytes_;
  const CommandVersions versions_;
  const bool applies_on_strand_;
  bool may_hold_commands_ = false;  // in the apply pool
  const bool is_witness_;
  Phase phase_ = Phase::running;
  /// No thread is in the embedder's code any more, nor will be. Atomic for close().
  std::atomic<bool> is_closed_ = false;
  GroupLog log_;
  StateMachine& state_machine_;
  std::shared_ptr<SnapshotStore> snapshots_;
  SnapshotTransfers transfers_;
  const std::unique_ptr<GroupClock> clock_;
  const std::shared_ptr<QueryThreads::Gate> gate_;  // null unless queries run in parallel
  std::unique_ptr<hub::Replica> replica_;           // set once, by create()
  GroupRequests requests_;
  std::unique_ptr<FirstWait> first_wait_;            // null unless it is shortened
  std::unique_ptr<Result<Index>> applied_at_start_;  // only for restart()
  WaitingReads waiting_reads_;
  BackupTasks backups_;
  StateChecks checks_{*this};
  GroupTimer timer_{*this};
  GroupWatches watches_{*this};
  std::vector<std::weak_ptr<PendingCapture>> pending_captures_;  // that wait for the apply worker
  std::uint32_t ticks_until_resume_ = 0;  // of a state machine that lacks disk space
  base::Lacking state_lacks_ = base::Lacking::disk_space;
  std::uint32_t paused_timeouts_ = 0;
  /// They decide how much log the leader keeps for other members.
  struct Sizes {
    std::uint64_t room_bytes = std::numeric_limits<std::uint64_t>::max();
    std::optional<std::uint64_t> state_bytes = 0;  // If it is empty, the save tells it.
  } sizes_;
  std::vector<detail::Completion<error_code>> stop_done_;
  GroupStatus status_{*this};
  ApplyWorker apply_;  // last: its jobs use the others
};

}  // namespace raftkit::runtime
