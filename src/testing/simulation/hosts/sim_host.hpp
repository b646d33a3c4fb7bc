// One simulated machine. It runs the production runtime of a Host, or of a single Node.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "placement/placement.hpp"
#include "runtime/group_manager.hpp"
#include "testing/simulation/checks/sim_traffic.hpp"
#include "testing/simulation/hosts/sim_owner.hpp"
#include "testing/simulation/hosts/sim_replica.hpp"
#include "testing/simulation/hosts/sim_system.hpp"
#include "testing/simulation/sim_log.hpp"

namespace raftkit::testing {

/// What a host has just begun to do. A fault can wait for such a moment.
enum class SimMoment : std::uint8_t {
  vote,        ///< a term or a vote is being written
  append,      ///< entries are
  truncation,  ///< entries are being replaced
  install,     ///< the log begins anew after a snapshot
  compaction,  ///< of the log
  save,        ///< a snapshot of the state is being written
  restore,     ///< the state machine reads one
  transfer,    ///< one is being sent
  joint,       ///< a joint phase begins
  compacting,  ///< of the log, between two changes of its files
  // Only a Host reaches the following ones.
  move,   ///< entries are being copied to the end of the log
  begin,  ///< a replica is being created
  erase,  ///< or erased
};
inline constexpr std::uint32_t kNodeMoments = 10;
inline constexpr std::uint32_t kHostMoments = 13;

/// What a process tells its operator, as far as it is checked here.
class SimMetrics final : public MetricsSink {
 public:
  void add(CounterMetric counter, std::uint64_t count) override {
    if (counter == CounterMetric::messages_received) received += count;
  }
  void set(GaugeMetric gauge, std::uint64_t value) override {
    if (gauge == GaugeMetric::proposals_pending) proposals_pending = value;
  }
  void observe(HistogramMetric /*histogram*/, double /*value*/) override {}

  std::uint64_t received = 0;
  std::uint64_t proposals_pending = 0;
};

/// Prints a process's log between the lines of the trace.
class SimLogSink final : public LogSink {
 public:
  SimLogSink(std::ostream* out, NodeId host) : out_(out), host_(host) {}

  [[nodiscard]] bool enabled(LogLevel level) const override {
    return out_ != nullptr && level > LogLevel::debug;
  }
  void write(const LogRecord& record) override {
    *out_ << "  log of n" << host_.value << ": " << record.event;
    for (const LogField& field : record.fields)
      *out_ << ' ' << field.key << '=' << field.value;
    *out_ << '\n';
  }

 private:
  std::ostream* out_;
  NodeId host_;
};

/// Outlives its process: between crash() and start() only the disk is left. Owner: the simulation.
class SimHost final : private runtime::EngineTracer {
 public:
  enum class Kind : std::uint8_t {
    genuine,
    wiped,      ///< has the ID and address of a host that has lost its disk
    duplicate,  ///< has the ID of a host that still runs, and only calls others
  };

  enum class Stage : std::uint8_t { starting, running };

  /// The numbers count the faults that last.
  struct Faults {
    std::uint32_t down = 0;
    std::uint32_t paused = 0;
    std::uint32_t hung_disk = 0;
    std::uint32_t full_disk = 0;
    std::uint32_t failed_restore = 0;
    std::uint32_t slow_disk = 0;      ///< a write takes up to `slowest_write`
    std::uint32_t crawling_disk = 0;  ///< every write takes more than an election timeout
    SimTime slowest_write{0};
    SimTime resumed_at{0};     ///< after the last pause
    bool is_lost = false;      ///< its disk is gone or damaged, so another host takes its place
    bool is_forsaken = false;  ///< it stays down, mute or deaf after the other faults
    bool withdraws_verdicts = false;
  };

  SimHost(SimWorld& world, NodeId id, Site site, Kind kind);
  SimHost(const SimHost&) = delete;
  SimHost(SimHost&&) = delete;
  SimHost& operator=(const SimHost&) = delete;
  SimHost& operator=(SimHost&&) = delete;
  ~SimHost() override { end_process(); }

  // --- the process

  /// A single Node starts with its group. A damaged disk leaves the host down and lost.
  void start();
  /// Stops all groups in order, and then ends.
  void stop();
  /// Stops the process, whose next start has the default size limit.
  void raise_limit();
  void crash(SimNetwork::Farewell farewell);
  /// Takes effect at the next start. A host adopts the log of a single Node as group 0.
  void set_node(bool is_node) { is_node_ = is_node; }
  /// Fails the run unless a fault of the disk explains `error`, and otherwise reacts to that fault.
  void require_disk_fault(const Error& error, Stage stage);

  /// What the disk of a host that is down holds.
  struct Image {
    StoreId store;
    SimLog::Image log = {};
    std::map<GroupId, ListMachine::Disk> states = {};
    std::shared_ptr<const placement::HostList> list = {};
  };
  [[nodiscard]] Image take_image() const;
  void restore(const Image& image);

  // --- groups

  SimReplica& add_replica(SimGroup& group, NodeId member);
  /// Returns the replica that has had this member ID here, or adds one.
  SimReplica& replica_of(SimGroup& group, NodeId member);
  /// From now on, what this host does in the group counts only for the checks of `branch`.
  SimGroup& branch_off(const SimGroup& branch) {
    return branches_.try_emplace(branch.id, branch).first->second;
  }
  /// The host is about to start `replica`, and has let go of the group's previous one.
  void replace_current(SimReplica& replica);
  // These need is_responsive(), and do nothing while the group is busy on this host.
  void start_group(SimReplica& replica);
  void erase_group(GroupId group) { run_->manager->erase_group(group, {}); }
  /// Tries to create a replica that was erased here, which must be refused.
  void start_erased(const ReplicaId& replica);

  // --- faults

  /// Calls `action` shortly after the next such moment, if this process sees one.
  void when(SimMoment moment, SimAction action) { run_->traps[moment] = std::move(action); }
  void forget_traps() {
    if (is_up()) run_->traps.clear();
  }
  void reach(SimMoment moment);

  // --- queries

  [[nodiscard]] NodeId id() const { return id_; }
  [[nodiscard]] StoreId store() const { return store_; }
  [[nodiscard]] Site site() const { return site_; }
  [[nodiscard]] bool runs_witnesses() const { return site_ == Site::third; }
  [[nodiscard]] bool is_node() const { return is_node_; }
  [[nodiscard]] bool is_impostor() const { return kind_ != Kind::genuine; }
  [[nodiscard]] bool is_up() const { return run_ != nullptr && !run_->has_ended; }
  [[nodiscard]] bool is_responsive() const {
    return is_up() && faults.paused == 0 && !run_->is_stopping;
  }
  [[nodiscard]] const MachineOptions& options() const { return options_; }
  [[nodiscard]] bool has_changed_limit() const { return has_changed_limit_; }
  /// Returns whether its own files leave too little of a small disk for a large write.
  [[nodiscard]] bool has_outgrown_disk() {
    return world_.settings.disk_bytes && log_.files().room() < 4 * SimFiles::kSegmentBytes;
  }
  [[nodiscard]] Member describe(NodeId member) const;
  [[nodiscard]] SimGroup& group(GroupId id) {
    return branches_.contains(id) ? branches_.at(id) : world_.group(id);
  }
  /// Returns the group's replica if it is up, and otherwise null.
  [[nodiscard]] SimReplica* find(GroupId group) const;
  /// Returns the group's replica that was started last, or null.
  [[nodiscard]] SimReplica* current(GroupId group) const {
    return current_.contains(group) ? current_.at(group) : nullptr;
  }
  [[nodiscard]] SimReplica& founder_of(const SimGroup& group) const {
    return *group.replicas.at(hub::member_on(*group.first.membership, id_)->id);
  }
  [[nodiscard]] SimLog& log() { return log_; }
  [[nodiscard]] SimLocalClock& clock() { return clock_; }
  [[nodiscard]] std::uint64_t own_milliseconds() const {
    return static_cast<std::uint64_t>(clock_.now() / milliseconds(1));
  }

  // --- the parts of the process; only while it is up

  void post(SimAction handler) { run_->system.post(std::move(handler)); }
  [[nodiscard]] SimProcess& process() const { return run_->system.process(); }
  [[nodiscard]] runtime::Engine& engine() const { return *run_->engine; }
  [[nodiscard]] runtime::GroupManager& manager() const { return *run_->manager; }
  /// Needs SimulationOptions::owned.
  [[nodiscard]] SimOwner& owner() const { return *run_->owner; }
  /// Needs SimulationOptions::placed.
  [[nodiscard]] placement::Placement& placement() const { return *run_->placement; }
  [[nodiscard]] SimTransport& transport() const { return *run_->transport; }
  [[nodiscard]] SimTraffic& traffic() const { return run_->traffic; }
  [[nodiscard]] const SimMetrics& metrics() const { return *run_->metrics; }

  Faults faults;
  bool is_upgraded = false;     ///< it does not run SimulationOptions::previous_release
  std::uint32_t zone = 0;       ///< in a placed cluster
  std::string program = "sim";  ///< the same
  std::shared_ptr<const placement::HostList> last_list;  ///< as member/addresses keeps it
  std::uint64_t disk_share = 0;                          ///< for SimSettings::group_bytes

 private:
  using Task = base::Scheduler::Task;

  /// What a crash ends.
  struct Run {
    explicit Run(SimHost& host);

    SimSystem system;
    SimTraffic traffic;
    std::shared_ptr<SimMetrics> metrics = std::make_shared<SimMetrics>();
    SimTransport* transport = nullptr;  // the engine owns it
    std::shared_ptr<runtime::Engine> engine;
    std::shared_ptr<runtime::GroupManager> manager;  // null in a single Node
    std::unique_ptr<SimOwner> owner;
    placement::Placement* placement = nullptr;  // the manager owns it
    std::map<SimMoment, SimAction> traps;
    SimTime last_tick{0};
    bool is_stopping = false;
    bool has_ended = false;
    bool was_full = false;  // when the last maintenance began
  };

  // runtime::EngineTracer
  [[nodiscard]] runtime::GroupTracer& tracer_of(GroupId group) override {
    return *current_.at(group);
  }
  void before_tick() override;
  void after_turn(std::size_t awake_before) override;
  void on_maintenance(const hub::LogMaintenance& maintenance) override;
  void on_event(const hub::HostEvent& event) override;

  void choose_options();
  void make_engine(runtime::EngineOptions options);
  [[nodiscard]] Result<void> start_node();
  [[nodiscard]] Result<void> start_host();
  void end_process();
  void cut_compaction_short();
  [[nodiscard]] SimTime begin(Task task);
  [[nodiscard]] bool hangs(Task task) const;
  [[nodiscard]] SimTime disk_time();

  SimWorld& world_;
  NodeId id_;
  Site site_;
  Kind kind_;
  bool is_node_;
  StoreId store_;
  MachineOptions options_;
  bool has_changed_limit_ = false;
  SimLocalClock clock_;
  std::map<GroupId, SimGroup> branches_;
  SimLog log_;
  std::vector<std::unique_ptr<SimReplica>> replicas_;  // all that it has had, or was meant to have
  std::map<GroupId, SimReplica*> current_;             // the one that was started last
  std::unique_ptr<Run> run_;
};

}  // namespace raftkit::testing
