// One simulated host: the production hub and disk queue on simulated ports.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "driver/disk_queue.hpp"
#include "hub/hub.hpp"
#include "testing/hosts/host_disk.hpp"
#include "testing/hosts/host_world.hpp"
#include "testing/hosts/sim_replica.hpp"

namespace raftkit::testing {

/// What a host has just begun to do. A fault can wait for such a moment.
enum class HostMoment : std::uint8_t {
  vote,
  append,
  truncation,
  install,
  compaction,
  move,
  begin,
  erase,
  save,
  restore,
  transfer,
  joint,
};
inline constexpr std::uint32_t kHostMoments = 12;

/// What a host needs from the simulation around it.
struct HostHooks {
  /// Returns the running replica of a group on a host, or null.
  std::function<const SimReplica*(NodeId, GroupId)> find;
  /// A replica has ended, and has answered all of its callers.
  std::function<void(NodeId, GroupId)> on_ended;
  /// The process is gone, and its callers get no answer.
  std::function<void(NodeId)> on_down;
};

/// Outlives its process: between crash() and start() only the disk is left. Owner: the simulation.
class SimHost final : private hub::HostPorts,
                      private driver::DiskPorts,
                      private TransportHandler,
                      private GroupHandler {
 public:
  enum class Kind : std::uint8_t {
    host,
    old_member,  ///< a single Node, which is a member of group 0
    wiped,       ///< has the ID and address of a host that has lost its disk
    duplicate,   ///< has the ID of a host that still runs, and only calls others
  };

  SimHost(HostWorld& world, NodeId id, Kind kind, HostHooks hooks);

  // --- the process

  void start();
  void crash(SimNetwork::Farewell farewell);
  /// Stops all groups in order, and then ends.
  void stop();
  void pause();
  void resume();
  /// The next start is that of a host, which adopts the old member's log as group 0.
  void upgrade() { kind_ = Kind::host; }

  // --- groups; only while is_responsive()

  /// Starts the stored replica, or creates it first. Does nothing if the group is busy.
  void start_group(GroupId group, NodeId member);
  /// Does nothing if the group is busy.
  void erase_group(GroupId group);
  /// Tries to create a replica that was erased here, which must be refused.
  void start_erased(const ReplicaId& replica);
  [[nodiscard]] std::optional<NodeId> stored(GroupId group) const;
  /// Returns the group's replica unless it has ended or the process is down; otherwise null.
  [[nodiscard]] SimReplica* find(GroupId group) const;

  // --- faults

  /// Calls `action` shortly after the next such moment, if this process sees one.
  void when(HostMoment moment, SimAction action) { life_->traps[moment] = std::move(action); }
  void slow_disk(SimTime most, SimTime until);
  void hang_disk(SimTime until) { disk_hung_until_ = until; }
  void set_clock_rate(std::uint32_t percent);
  /// Each of the next messages to other hosts that holds more than a beat is lost.
  void lose_notices(std::uint32_t messages) { notices_to_lose_ = messages; }
  /// Ends all faults but a failing disk, which needs a restart, and the clock's rate.
  void heal();
  [[nodiscard]] SimTransport& transport() { return *life_->transport; }

  // --- queries

  [[nodiscard]] NodeId id() const { return id_; }
  [[nodiscard]] bool is_up() const { return life_ != nullptr; }
  [[nodiscard]] bool is_responsive() const;
  [[nodiscard]] bool is_old() const { return kind_ == Kind::old_member; }
  [[nodiscard]] bool is_impostor() const {
    return kind_ == Kind::wiped || kind_ == Kind::duplicate;
  }
  [[nodiscard]] bool runs_witnesses() const { return world_.runs_witnesses(id_); }
  [[nodiscard]] bool is_connected(NodeId host) const { return life_->connected.contains(host); }
  [[nodiscard]] Member describe(NodeId member) const;
  [[nodiscard]] HostDisk& disk() { return disk_; }
  [[nodiscard]] hub::Hub& hub() const { return *life_->hub; }

  // --- for its replicas

  [[nodiscard]] HostWorld& world() const { return world_; }
  [[nodiscard]] SimProcess& process() const { return life_->process; }
  [[nodiscard]] SimChecks& checks(GroupId group);
  [[nodiscard]] SimTime disk_time();
  [[nodiscard]] const SimReplica* find_elsewhere(NodeId host, GroupId group) const {
    return hooks_.find(host, group);
  }
  /// Returns whether anything has come from `host` at `since` or later.
  [[nodiscard]] bool was_heard(NodeId host, SimTime since) const {
    const auto heard = life_->heard_at.find(host);
    return heard != life_->heard_at.end() && heard->second >= since;
  }
  [[nodiscard]] SimTime last_tick() const { return life_->last_tick; }
  void plan_turn();
  void reach(HostMoment moment);
  void remove(hub::Replica& replica);
  void send_snapshot(Envelope request, Result<std::unique_ptr<SnapshotSource>> source);

 private:
  /// Counts the messages that reach a driver.
  class Metrics final : public MetricsSink {
   public:
    void add(CounterMetric counter, std::uint64_t count) override {
      if (counter == CounterMetric::messages_received) received += count;
    }
    void set(GaugeMetric /*gauge*/, std::uint64_t /*value*/) override {}
    void observe(HistogramMetric /*histogram*/, double /*value*/) override {}

    std::uint64_t received = 0;
  };
  /// What a crash ends.
  struct Life {
    explicit Life(SimClock& clock) : process(clock) {}

    SimProcess process;
    std::unique_ptr<hub::Hub> hub;
    std::map<GroupId, std::unique_ptr<SimReplica>> replicas;
    std::unique_ptr<SimTransport> transport;
    bool is_paused = false;
    bool is_stopping = false;
    bool is_turn_planned = false;
    std::uint64_t alarm = 0;  // the newest one
    SimTime last_tick{0};
    std::map<NodeId, SimTime> heard_at;
    std::set<NodeId> connected;
    std::size_t snapshots_sending = 0;
    std::shared_ptr<int> snapshots_receiving = std::make_shared<int>();  // each sink has a copy
    std::map<HostMoment, SimAction> traps;

    std::deque<std::variant<driver::DiskQueue::Job, hub::Upkeep>> disk_jobs;
    driver::DiskQueue disk_queue;
    bool is_disk_busy = false;
    std::optional<hub::Upkeep> upkeep;  // what the disk is busy with, if not with its queue
    std::vector<GroupId> skipped;       // by the last write
    bool was_full_at_survey = false;
  };

  // hub::HostPorts
  void send(std::span<Envelope> envelopes) override;
  void set_peers(std::vector<PeerAddress> peers) override;
  [[nodiscard]] Result<std::string> normalize_peer_url(const std::string& url) const override;
  [[nodiscard]] bool carries_groups(NodeId host) const override;
  void queue_notices(NodeId host, Bytes notices) override;
  [[nodiscard]] std::size_t queued_bytes(NodeId host) const override;
  void report_when_drained(NodeId host) override;
  void write(PersistBatch batch) override;
  void wake_disk() override;
  void compact(const SnapshotMeta& snapshot, Index keep_from) override;
  void try_held() override;
  void keep_up(hub::Upkeep upkeep) override;
  [[nodiscard]] std::uint64_t now() const override;
  void set_alarm(std::uint32_t delay) override;
  void observe(const hub::HostEvent& event) override;
  void failed(const Error& error) override;

  // driver::DiskPorts
  Result<void> write_log(std::span<const PersistBatch> batches) override;
  Result<void> compact_log(const driver::Compaction& compaction) override;
  void on_written(std::vector<PersistBatch> batches, const Result<void>& outcome) override;
  void on_compacted(const driver::Compaction& compaction, const Result<void>& outcome) override;
  void on_held(const Error& error) override;
  void on_has_room() override;

  // TransportHandler and GroupHandler
  void on_message(Envelope envelope, StoreId store) override;
  void on_peer(PeerReport report) override;
  Result<void> admit(const Introduction& peer) override;
  [[nodiscard]] Index knows_up_to() const override { return hub().knows_up_to(); }
  Result<std::unique_ptr<SnapshotSink>> accept_snapshot(const Envelope& envelope) override;
  [[nodiscard]] MembershipPtr membership() const override { return nullptr; }
  void on_notices(NodeId from, StoreId store, Bytes notices) override;
  void on_drained(NodeId /*peer*/) override { plan_turn(); }
  void on_group_request(GroupId group, NodeId from, std::uint64_t id, Bytes request) override;
  void on_group_reply(GroupId group, NodeId from, std::uint64_t id, Result<Bytes> reply) override;

  [[nodiscard]] NewReplica first_record(const ReplicaId& replica) const;
  void open_group(const ReplicaId& replica);
  void end_when_stopped();
  void tick_later();
  void turn();
  void check_sent(Envelope& envelope);
  void deliver(Envelope envelope, StoreId store);
  void deliver_late_message(const ReplicaId& replica);
  void finish_on_disk();
  void finish_upkeep();
  void interrupt_disk();

  HostWorld& world_;
  NodeId id_;
  Kind kind_;
  HostHooks hooks_;
  StoreId store_;
  std::map<GroupId, SimChecks> own_checks_;  // of an impostor, whose log no group counts on
  HostDisk disk_;
  std::map<ReplicaId, ReplicaFiles> files_;
  Metrics metrics_;
  std::map<GroupId, Envelope> last_heartbeats_;  // that a replica has received

  SimTime slow_disk_time_{0};
  SimTime disk_slow_until_{0};
  SimTime disk_hung_until_{0};
  std::uint32_t notices_to_lose_ = 0;
  std::uint32_t clock_percent_ = 100;
  SimTime clock_base_{0};       // when the rate was set,
  SimTime clock_reading_{0};    // and what the clock showed then
  std::unique_ptr<Life> life_;  // null while the process is down
};

}  // namespace raftkit::testing
