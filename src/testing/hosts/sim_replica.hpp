// One replica on a simulated host: its state machine, its worker and its snapshots.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "driver/apply_queue.hpp"
#include "driver/snapshot_steps.hpp"
#include "hub/replica.hpp"
#include "testing/history/list_machine.hpp"
#include "testing/hosts/host_world.hpp"
#include "testing/hosts/witness_checks.hpp"

namespace raftkit::testing {

class SimHost;

[[nodiscard]] std::string_view state_name(hub::Replica::State state);

/// What a replica keeps on its host's disk, beside the log.
struct ReplicaFiles {
  std::shared_ptr<SnapshotStore> snapshots;
  ListMachine::Disk state;
};

/// Lives from the start of a replica until it has ended or its host crashes. Owner: that host.
class SimReplica final : private hub::GroupPorts {
 public:
  /// Recovers the replica from the disk.
  SimReplica(SimHost& host, const ReplicaId& id, ReplicaFiles& files);

  void start() { replica_->start(); }
  /// Runs `call` with the driver, as a request of the application.
  void request(base::UniqueFunction<void(driver::Driver&)> call);
  /// Hands leadership over, and then ends.
  void stop();
  void end();

  /// The state machine does not return before `time`.
  void hang_until(SimTime time) { hung_until_ = time; }
  /// The state machine fails at its next batch.
  void fail_state_machine() { fails_to_apply_ = true; }
  /// The next batch with entries does not continue the log.
  void spoil_next_batch() { spoils_batch_ = true; }
  void heal();

  /// Checks a batch on its way to the log, and may spoil it.
  void on_write(PersistBatch& batch);
  /// Checks the rules of sleep, before each tick of the host.
  void check_sleep();

  [[nodiscard]] GroupId group() const { return id_.group; }
  [[nodiscard]] NodeId member() const { return id_.member; }
  [[nodiscard]] SimHost& host() const { return host_; }
  [[nodiscard]] const driver::Driver& driver() const { return replica_->driver(); }
  [[nodiscard]] hub::Replica::State state() const { return replica_->state(); }
  [[nodiscard]] bool has_ended() const { return state() == hub::Replica::State::ended; }
  [[nodiscard]] bool leads() const { return driver().soft_state().role == Role::leader; }
  [[nodiscard]] bool is_witness() const { return is_witness_; }
  [[nodiscard]] const WitnessChecks& witness_checks() const { return witness_checks_; }
  /// Checks that the state machine holds the result of the committed commands up to `index`.
  void check_state(Index index) const;
  [[nodiscard]] const Lists& lists() const { return machine_.state().lists; }

 private:
  // hub::GroupPorts
  void fetch(const FetchRequest& request) override;
  void apply(driver::ApplyBatch batch) override { add_job(std::move(batch)); }
  void restore(const SnapshotMeta& snapshot) override;
  void save_snapshot(const SnapshotMeta& snapshot) override;
  void send_snapshot(Envelope request, const SnapshotMeta& current) override;
  void drop_snapshot(EntryId last) override;
  void observe(const Event& event) override;
  void observe_stall(const driver::StallReport& report) override;
  void status_changed() override;
  void flushed() override;
  void failed(const Error& error) override;

  /// Runs `action` in the host's process, followed by a turn, unless the replica ends first.
  void post(SimTime delay, SimAction action);
  void add_job(driver::ApplyQueue::Job job);
  void begin_job();
  void finish_job(driver::ApplyQueue::Job job);
  void finish(driver::ApplyBatch batch);
  void finish(const driver::ApplyQueue::Restore& job);
  void finish(const driver::ApplyQueue::Save& job);
  void finish(driver::ApplyQueue::Capture job);
  [[nodiscard]] bool is_expected(const Error& error) const;
  [[nodiscard]] bool is_leading(NodeId leader) const;
  [[nodiscard]] SimChecks& checks() const;
  void note(std::string_view what, std::uint64_t first = 0, std::uint64_t second = 0) const;

  SimHost& host_;
  HostWorld& world_;
  ReplicaId id_;
  std::shared_ptr<SnapshotStore> snapshots_;
  bool is_witness_;
  WitnessChecks witness_checks_;
  ListMachine machine_;  // a witness leaves it empty
  StateMachine& used_machine_ = is_witness_ ? witness_state_machine() : machine_;
  driver::SnapshotSteps steps_{used_machine_, used_machine_.kind(), *snapshots_};
  driver::ApplyQueue jobs_;
  bool is_working_ = false;
  std::shared_ptr<bool> is_running_ = std::make_shared<bool>(true);
  std::unique_ptr<hub::Replica> replica_;

  SimTime hung_until_{0};
  bool fails_to_apply_ = false;
  bool spoils_batch_ = false;
  bool has_spoiled_batch_ = false;

  hub::Replica::State traced_state_ = hub::Replica::State::ended;
  std::uint32_t ticks_without_leader_ = 0;  // asleep under a leader that is none
  std::uint32_t ticks_of_silence_ = 0;      // following a leader whose host sends nothing
};

}  // namespace raftkit::testing
