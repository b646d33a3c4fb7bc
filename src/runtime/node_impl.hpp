// One group in an engine: the part of the runtime that each Node has for itself.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "raftkit/node.hpp"

#include "driver/driver.hpp"
#include "hub/replica.hpp"
#include "runtime/apply_worker.hpp"
#include "runtime/backup_tasks.hpp"
#include "runtime/engine.hpp"
#include "runtime/first_wait.hpp"
#include "runtime/group_log.hpp"
#include "runtime/observers.hpp"
#include "runtime/request_route.hpp"
#include "runtime/requests.hpp"
#include "runtime/snapshot_gate.hpp"
#include "runtime/state_read.hpp"

namespace raftkit::runtime {

/// What a group needs beside its engine.
struct GroupParts {
  std::unique_ptr<SnapshotStore> snapshots;
  StateMachine& state_machine;
  StateMachineKind kind = {};
  CommandVersions versions = {};
  bool is_forced = false;  ///< as in driver::RecoverOptions
  bool may_unpack = true;  ///< false if `snapshots` is known to keep file snapshots as streams

  std::uint32_t digest_version = 0;

  /// Sets `kind` and the versions. Errors: state_machine_failed.
  [[nodiscard]] Result<void> ask_state_machine();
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

/// Owner: the engine's strand, unless a method says otherwise; worker threads only post to it.
class Group final : private hub::ReplicaPorts,
                    private ApplyWorker::Reports,
                    public std::enable_shared_from_this<Group> {
 public:
  /// Adds the group to `engine`. start() must follow. Errors: those of hub::Hub::add().
  [[nodiscard]] static Result<std::shared_ptr<Group>> create(const std::shared_ptr<Engine>& engine,
                                                             GroupId group,
                                                             NodeOptions options,
                                                             GroupParts parts,
                                                             const driver::Recovered& recovered);

  Group(std::shared_ptr<Engine> engine, GroupId group, NodeOptions& options, GroupParts parts);

  // Any thread.
  void propose(Bytes command,
               detail::Completion<error_code, ProposeResult> done,
               std::optional<Term> only_in = {});
  void wait_applied(Index index,
                    std::chrono::milliseconds timeout,
                    detail::Completion<error_code, Index> done);
  void capture(detail::Completion<error_code, std::unique_ptr<SnapshotSource>> done);
  void snapshot(detail::Completion<error_code, Index> done);
  void shrink_log();
  void compare(detail::Completion<error_code, DigestComparison> done);
  void report_damage(Error damage);
  void repair(std::optional<NodeId> source);
  void hold_level(std::optional<std::uint32_t> level);
  void read_index(detail::Completion<error_code, Index> done);
  void transfer_leadership(std::optional<NodeId> target, detail::Completion<error_code> done);
  void request_leadership(detail::Completion<error_code> done);
  void set_priority(std::uint32_t priority);
  void read_state(const std::shared_ptr<StateRead>& read);
  void read_local(const std::shared_ptr<StateRead>& read);
  [[nodiscard]] BackupTasks& backups() { return backups_; }
  void change_membership(const MembershipChange& change,
                         detail::Completion<error_code, MembershipPtr> done);
  /// Adds a witness or a learner, under a new ID.
  void add_member(Member member, detail::Completion<error_code, NodeId> done);
  void promote(NodeId learner, detail::Completion<error_code> done);
  void remove(NodeId member, detail::Completion<error_code> done);
  void move_replica(NodeId from, const Member& to, detail::Completion<error_code> done);
  [[nodiscard]] StateMachine& state_machine() const { return state_machine_; }
  void request(NodeId to, Bytes request, detail::Completion<error_code, Bytes> done);
  void stop(detail::Completion<error_code> done);
  [[nodiscard]] NodeStatus status() const;
  [[nodiscard]] bool is_witness() const { return is_witness_; }
  Subscription subscribe(boost::asio::any_io_executor on,
                         std::function<void(const NodeStatus&)> observer);
  [[nodiscard]] const boost::asio::any_io_executor& executor() const { return engine_->executor(); }
  /// `slot` is held while the snapshot is being received.
  Result<std::unique_ptr<SnapshotSink>> accept_snapshot(const Envelope& envelope,
                                                        std::shared_ptr<void> slot);
  /// Returns whether a SnapshotRequest may be delivered: the node has stored that snapshot since
  /// its start, or does not need it. A start removes what was stored before it.
  [[nodiscard]] bool admit_snapshot(EntryId last);
  /// The Node is destroyed. The state machine is not in use afterwards. Not from a worker.
  void close();

  [[nodiscard]] hub::Replica& replica() const { return *replica_; }

  // node_life.cpp
  void start();
  void begin_stop();
  /// The steps of Engine::close().
  void end_abruptly();
  void leave_state_machine();
  void close_snapshots() { snapshots_.reset(); }
  void shorten_first_wait(const PeerReport& report);

  // node_health.cpp, for the Scrubber
  /// Takes this group's turn in a round of checks.
  void check();
  void step_scan(std::size_t bytes);

  // node_requests.cpp. Nodes are named by their host IDs.
  /// Returns false if the node has stopped.
  [[nodiscard]] bool on_request(NodeId from, std::uint64_t id, Bytes request);
  void on_reply(NodeId from, std::uint64_t id, Result<Bytes> reply);
  void fail_requests(PeerReport report);
  /// Returns whether requests or reads are still pending.
  [[nodiscard]] bool tick_requests();

 private:
  using Work = Engine::Work;
  enum class Life : std::uint8_t { running, stopping, stopped };

  /// Most groups never make an unreplicated request, so this is made when it is first needed.
  struct Exchanges {
    Exchanges(const Engine& engine, GroupId group, const hub::Peers& peers, RequestOptions options)
        : route(group, peers, engine.request_transport(), engine.group_transport()),
          requests(engine.strand(), engine.executor(), std::move(options)) {
      requests.use(route);
    }

    RequestRoute route;
    Requests requests;
  };

  // hub::ReplicaPorts
  void read_entries(const FetchRequest& request) override;
  void apply(driver::ApplyBatch batch) override;
  void restore(const SnapshotMeta& snapshot) override;
  void save_snapshot(const SnapshotMeta& snapshot) override;
  void open_snapshot(Envelope request, const SnapshotMeta& current) override;
  void drop_snapshot(EntryId last) override;
  void observe(const Event& event) override;
  void observe_stall(const driver::StallReport& report) override;
  void status_changed() override;
  void flushed() override;
  void failed(const Error& error) override;

  // node_health.cpp
  void rebuild_state(const SnapshotMeta& snapshot, EntryId last) override;
  void compute_digest(const SnapshotMeta& state, std::uint64_t round) override;
  [[nodiscard]] bool is_receiving_state() const override {
    return receiving_state_.use_count() > 1;
  }
  void observe_health(const driver::HealthReport& report) override;
  /// Reads what the next start, or a follower, would get.
  void verify_stored_state();
  /// `open` runs on the apply worker, and `done` on the strand.
  void scan(std::function<Result<std::unique_ptr<DigestSource>>()> open, Scans::Done done);
  void scan_state(const SnapshotMeta& state, std::optional<std::uint64_t> round);
  void on_transfer_failed(const Error& error);

  // ApplyWorker::Reports
  void on_applied(driver::ApplyBatch batch, Result<void> outcome) override;
  void on_restored(SnapshotMeta snapshot, Result<void> outcome) override;
  void on_saved(SnapshotMeta snapshot, Result<void> outcome) override;
  void on_captured(Envelope request, Result<std::unique_ptr<SnapshotSource>> source) override;

  /// Runs `work` on the strand. This object lives until then.
  void in_strand(Work work) { engine_->in_strand({shared_from_this(), std::move(work)}); }
  /// The same for a caller's request, which wakes the group.
  void as_request(Work work) {
    engine_->in_strand({shared_from_this(), std::move(work), replica_.get()});
  }
  [[nodiscard]] driver::Driver& driver() { return replica_->input(); }

  void queue_read(const std::shared_ptr<StateRead>& read);
  void send_captured(Envelope request, Result<std::unique_ptr<SnapshotSource>> source);
  /// Runs on the apply worker.
  Result<std::unique_ptr<SnapshotSource>> capture_now(const SnapshotMeta& meta);
  [[nodiscard]] Result<void> check_new_host(NodeId host) const;
  [[nodiscard]] Result<void> check_hosts(const MembershipChange& change) const;
  [[nodiscard]] Exchanges& exchanges();
  void publish_status();
  void drain_then_end();
  void end_stop();
  void leave_hub();
  void drain_workers();
  void finish_stop();
  void log_reliance(const NodeStatus& now);
  void log_saved(const SnapshotMeta& snapshot, const Result<void>& outcome);

  const std::shared_ptr<Engine> engine_;
  const GroupId group_;
  GroupTracer* const tracer_ = engine_->tracer_of(group_);  // null outside a simulation
  const std::size_t max_command_bytes_;
  const CommandVersions versions_;
  const bool applies_on_strand_;
  const bool is_witness_;
  const bool restores_by_copy_;  // the state machine writes a snapshot to the disk once more
  GroupLog log_;
  StateMachine& state_machine_;
  std::unique_ptr<SnapshotStore> snapshots_;
  const std::shared_ptr<SnapshotGate> gate_ = std::make_shared<SnapshotGate>();
  std::unique_ptr<hub::Replica> replica_;  // set once, by create()
  RequestOptions request_options_;
  std::shared_ptr<char> answer_permit_;  // on a host, close() ends the calls of `answer` with it
  std::unique_ptr<Exchanges> exchanges_;
  std::unique_ptr<FirstWait> first_wait_;  // null unless it is shortened

  WaitingReads waiting_reads_;
  BackupTasks backups_;
  /// A snapshot that is being received for a repair holds a copy.
  const std::shared_ptr<char> receiving_state_ = std::make_shared<char>();
  std::atomic<bool> wants_state_ = false;  // as the driver says, for the transport's threads
  bool was_compared_ = false;              // since the last check()
  bool notify_due_ = false;
  std::size_t pending_captures_ = 0;  // calls of async_capture() that the apply worker has not run
  Life life_ = Life::running;
  /// No thread is in the embedder's code any more, nor will be. Atomic for close().
  std::atomic<bool> is_closed_ = false;
  std::vector<detail::Completion<error_code>> stop_done_;

  mutable std::mutex status_mutex_;  // guards status_: written by the strand, read by any thread
  NodeStatus status_;
  Observers observers_;

  ApplyWorker apply_;  // last: its jobs use the others
};

}  // namespace raftkit::runtime
