// One member of a simulated group: the application's side of a production runtime::Group.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/group.hpp"
#include "testing/simulation/checks/witness_checks.hpp"
#include "testing/simulation/hosts/sim_member_files.hpp"
#include "testing/simulation/sim_world.hpp"

namespace raftkit::testing {

/// Owns the member's state machine, and passes all that the member does to its group's checks. It
/// lasts for the whole simulation, whether the member runs or not. Owner: its host.
class SimReplica final : public runtime::GroupTracer {
 public:
  using Done = std::function<void(error_code)>;

  /// The numbers of the faults that last.
  struct Faults {
    std::uint32_t down = 0;
    std::uint32_t blocked = 0;         ///< no call of the state machine returns
    std::uint32_t stuck_restores = 0;  ///< no restore returns
    bool loses_state = false;          ///< before the next start
  };

  SimReplica(SimWorld& world, SimHost& host, SimGroup& group, NodeId member);

  // --- life

  /// Makes a new state machine, and returns the options to start with. release() must follow.
  [[nodiscard]] GroupOptions prepare();
  /// For a host that owns its replicas. Its end stands for release().
  [[nodiscard]] std::unique_ptr<StateMachine> lend_state_machine();
  /// Returns what a founder begins with, unless its host stores it or it needs none.
  [[nodiscard]] SeedFactory seed();
  /// Hands leadership over, finishes what was begun, and ends.
  void stop();
  /// Ends at once, as a Node on a host does that is destroyed. An owned one can only stop.
  void end();
  /// The start has failed, perhaps after the log was read.
  void abandon() { is_ending_ = is_in_use_; }
  /// The process is about to be killed.
  void begin_crash();
  /// Destroys the state machine, whose files lose power.
  void release();
  /// The next start forces a new group, whose history is `branch`.
  void force(SimGroup& branch);

  // --- requests; only while it is up. They are never answered if the process ends first.

  template <class Handler>
  void propose(const Bytes& command, Handler handler, milliseconds patience = {}) {
    raftkit::detail::Completion<error_code, ProposeResult> done(std::move(handler),
                                                                runtime_->executor());
    const auto version = runtime_->version_of(command);
    if (!version) return done(Errc::invalid_argument, {});
    runtime_->propose_on({{}, *version, {}, runtime_->ticks_in(patience)},
                         command,
                         runtime::Group::completing(std::move(done)));
  }
  /// Calls `look` when the state machine may be read, and then `done`.
  void read(std::function<void()> look, Done done);
  void change_membership(const MembershipChange& change, Done done = {});
  void promote(NodeId learner);
  void move_replica(NodeId from, const Member& to, Done done) {
    runtime_->move_replica(from, to, {std::move(done), runtime_->executor()});
  }
  void compare() {
    if (driver().comparisons().is_idle())
      runtime_->ask([](driver::Driver& own) { own.comparisons().ask({}); });
  }
  void report_damage_and_serve() {
    runtime_->report_damage({Errc::damaged, "a spoiled list"}, UntilRepaired::keep_serving);
  }
  void repair(std::optional<NodeId> source) {
    runtime_->ask([source](driver::Driver& own) { own.repairs().repair(source); });
  }
  /// Returns the seed with the backup that the cluster starts from.
  [[nodiscard]] Seed make_seed();
  void end_hold() {
    runtime_->ask([](driver::Driver& own) { own.hold_level({}); });
  }
  void transfer_leadership(NodeId target) {
    runtime_->ask([target](driver::Driver& own) { own.transfer_leadership(target, {}); });
  }
  /// Holds `source`, and passes it to `use` after `delay`, unless the replica ends first or this
  /// function is called again.
  void read_later(std::unique_ptr<SnapshotSource> source,
                  SimTime delay,
                  std::function<void(SnapshotSource&)> use);

  // --- faults and checks

  /// The next batch with entries does not continue the log.
  void set_spoiling(bool spoils) { spoils_batch_ = spoils; }
  /// Checks that the state machine holds the result of the committed commands up to `index`.
  void check_state(Index index) const;
  /// Makes the runtime forget the state machine's deadline, until the next command.
  void clear_timer() const { runtime_->timer().set(std::optional<runtime::GroupTimer::Next>()); }
  /// Checks the rules of sleep, before each tick of the host.
  void check_sleep(SimTime last_tick);

  // --- queries

  [[nodiscard]] NodeId id() const { return id_; }
  [[nodiscard]] SimHost& host() const { return host_; }
  [[nodiscard]] SimGroup& group() const { return *group_; }
  [[nodiscard]] bool is_witness() const;
  [[nodiscard]] std::uint64_t starts() const { return starts_; }
  /// Returns whether it is between prepare() and release().
  [[nodiscard]] bool is_in_use() const { return is_in_use_; }
  [[nodiscard]] bool is_up() const {
    return runtime_ != nullptr && !is_starting_ && !is_ending_ &&
           state() != hub::Replica::State::ended;
  }
  [[nodiscard]] bool has_stopped() const {
    return runtime_ != nullptr && !is_starting_ && !is_up();
  }
  /// Returns whether it has reported Errc::removed.
  [[nodiscard]] bool is_dismissed() const { return is_dismissed_; }
  [[nodiscard]] bool leads() const { return is_up() && driver().soft_state().role == Role::leader; }
  [[nodiscard]] const driver::Driver& driver() const { return runtime_->replica().driver(); }
  [[nodiscard]] runtime::Group& running() const { return *runtime_; }
  /// Returns whether its state machine has a clock that runs in simulated time.
  [[nodiscard]] bool keeps_time() const;
  [[nodiscard]] hub::Replica::State state() const { return runtime_->replica().state(); }
  /// Of the state machine itself. The driver learns of it a little later.
  [[nodiscard]] Index applied() const { return group_->checks.applied_index(id_); }
  [[nodiscard]] StateMachine& state_machine() const {
    return is_witness() ? witness_state_machine() : *machine_;
  }
  /// Returns null unless the state machine is the built-in one.
  [[nodiscard]] ListMachine* lists() const { return lists_; }
  [[nodiscard]] ListMachine::Disk& stored_state() { return list_disk_; }
  [[nodiscard]] const WitnessChecks& witness_checks() const { return witness_checks_; }
  /// Returns when it last applied an entry that may have changed the members.
  [[nodiscard]] SimTime members_changed_at() const { return members_changed_at_; }
  /// Returns what to propose here, so that the state machine sees `command` or `request`.
  [[nodiscard]] Bytes as_proposed(Bytes command) const;
  [[nodiscard]] Bytes encode(const SessionRequest& request) const;
  [[nodiscard]] std::string describe() const;

  /// Returns whether it needs an entry that it cannot receive, and that no snapshot can replace
  /// yet.
  [[nodiscard]] bool waits_for_large_entry() const;

  Faults faults;
  Index last_too_large;  ///< of the entries that it cannot receive, and its leader could not know
  SimTime refused_forward_at{};  ///< when it has last refused a follower's proposals

 private:
  // sim_replica_checks.cpp: runtime::GroupTracer
  void on_recovered(runtime::Group& group, const driver::Recovered& recovered) override;
  void on_write(PersistBatch& batch) override;
  void on_applied(const driver::ApplyBatch& batch) override;
  void on_restored(const SnapshotMeta& snapshot) override;
  void on_skipped(Index last) override;
  void on_replayed(const driver::ApplyBatch& batch) override;
  void on_rebuilt(Index last) override;
  void on_saved(const SnapshotMeta& snapshot, const Result<void>& outcome) override;
  void on_event(const Event& event) override;
  void on_stall(const driver::StallReport& report) override;
  void on_status_changed() override;
  void on_flushed() override;
  void on_failed(const Error& error) override;
  void check_promotions(const PersistBatch& batch) const;
  void check_leases(Role role);
  void check_successor(NodeId target) const;
  void note_large_entries();
  [[nodiscard]] bool can_receive(const Entry& entry) const;
  void check_sizes(const PersistBatch& batch) const;
  void note_newcomers(const PersistBatch& batch);
  [[nodiscard]] bool is_expected(const Error& error) const;
  [[nodiscard]] SimChecks& checks() const;

  /// In a placed cluster, the clients call the host instead.
  [[nodiscard]] bool has_callers() const {
    return group_->clients != nullptr && !world_.options.placed;
  }
  void make_state_machine();
  [[nodiscard]] bool is_founder() const { return group_->first.membership->contains(id_); }
  /// Every second Node that joins is given the founders. The others begin with an empty log.
  [[nodiscard]] bool knows_founders() const {
    return is_founder() || (!world_.has_hosts() && id_.value % 2 == 0);
  }
  /// Returns what it is told about the founders, which is wrong for some members that join.
  [[nodiscard]] MembershipPtr told_founders() const;
  /// Runs `call` as a request. Only the driver tells at which index a change was committed.
  void ask_driver(std::function<void(driver::Driver&, driver::ProposeHandler)> call, Done done);
  void note(std::string_view what, std::uint64_t first = 0, std::uint64_t second = 0) const;

  SimWorld& world_;
  SimHost& host_;
  SimGroup* group_;
  NodeId id_;
  WitnessChecks witness_checks_;
  SimTime members_changed_at_{};
  ListMachine::Disk list_disk_;
  std::optional<SimMemberFiles> files_;  // of an embedder's state machine
  std::uint64_t starts_ = 0;
  bool is_dismissed_ = false;
  bool is_forced_ = false;
  bool has_had_state_ = false;
  bool has_verdict_ = false;             // at its start, or at its last flush
  std::optional<milliseconds> promise_;  // that it has published in its last run
  SimTime bound_until_{};                // by a longer promise of the run before

  // What release() ends.
  bool is_in_use_ = false;
  std::unique_ptr<StateMachine> machine_;
  ListMachine* lists_ = nullptr;
  std::shared_ptr<SnapshotSource> being_read_;
  std::shared_ptr<runtime::Group> runtime_;
  std::vector<NodeId> unfit_;  // the voters that did not work at its last flush, if it led then
  bool is_starting_ = false;   // It is owned, and its start may still fail.
  bool is_stopping_ = false;
  bool is_ending_ = false;
  bool spoils_batch_ = false;
  bool has_spoiled_batch_ = false;
  bool awaits_first_restore_ = false;
  bool has_skipped_ = false;                // since the last restore
  bool has_replaced_entries_ = false;       // since it learned who the leader is
  std::uint32_t ticks_without_leader_ = 0;  // asleep under a leader that is none
  std::uint32_t ticks_of_silence_ = 0;      // following a leader whose host sends nothing
};

}  // namespace raftkit::testing
