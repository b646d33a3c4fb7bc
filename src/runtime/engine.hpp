// The shell around a hub: threads, timers and sockets. A Host has one, and so has a single Node.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <vector>

#include "raftkit/detail/slowness_log.hpp"
#include "raftkit/group_transport.hpp"
#include "raftkit/node.hpp"
#include "raftkit/request_transport.hpp"

#include "base/full_disk.hpp"
#include "base/heritage.hpp"
#include "base/unique_function.hpp"
#include "base/worker.hpp"
#include "hub/hub.hpp"
#include "runtime/apply_pool.hpp"
#include "runtime/asio.hpp"
#include "runtime/disk_worker.hpp"
#include "runtime/event_loop.hpp"
#include "runtime/group_watches.hpp"
#include "runtime/host_requests.hpp"
#include "runtime/inbox.hpp"
#include "runtime/query_threads.hpp"
#include "runtime/scrubber.hpp"
#include "runtime/tracer.hpp"

namespace raftkit::runtime {

class Group;

struct EngineOptions {
  hub::HubOptions hub;
  LocalIdentity identity;
  std::chrono::milliseconds heartbeat_interval{};
  std::size_t apply_threads = 1;
  std::chrono::microseconds worker_spin{};
  HealthOptions health = {};
  std::size_t jobs_per_turn = std::numeric_limits<std::size_t>::max();
  const driver::Remedies* remedies = &driver::kNodeRemedies;
};

struct EngineParts {
  std::shared_ptr<LogStorage> log;  ///< a SharedLog on a host
  TransportFactory transport;
  std::shared_ptr<LogSink> log_sink;     ///< may be null
  std::shared_ptr<MetricsSink> metrics;  ///< may be null
  EngineTracer* tracer = nullptr;        ///< set only in a simulation
};

/// What a Host learns from its engine, on the strand.
class EngineListener : public base::Interface {
 public:
  virtual void on_tick() = 0;
  virtual void on_status(const NodeStatus& status) = 0;
  /// The group has stopped, and nothing of it is in use any more.
  virtual void on_stopped(GroupId group) = 0;
  virtual void on_failed() = 0;
  /// As in hub::HostPorts.
  virtual void on_placement(NodeId host, const hub::Notice& notice) = 0;
  /// As in hub::HostPorts.
  [[nodiscard]] virtual Errc failure_of(const ReplicaId& replica) const = 0;
};

/// Makes no decisions of its own. Owner: its strand, unless a method says otherwise; worker threads
/// only post to it.
class Engine final : private hub::HostPorts,
                     private TransportHandler,
                     private GroupHandler,
                     private RequestHandler,
                     private base::StandingPort,
                     public std::enable_shared_from_this<Engine> {
 public:
  using Work = base::UniqueFunction<void()>;

  /// A job for the strand.
  struct Job {
    std::shared_ptr<void> owner;  ///< is kept until `work` has run
    Work work;
    /// If set, `work` is a request of this group: it keeps its order among those, and wakes it.
    hub::Replica* replica = nullptr;
  };

  Engine(boost::asio::any_io_executor executor, EngineOptions options, EngineParts parts);

  // --- life. check() and listen() run on the thread that creates the engine.

  /// `parts` names the caller's struct in errors. Errors: invalid_argument · overloaded.
  [[nodiscard]] Result<void> check(const std::string& parts) const;
  void set_listener(EngineListener& listener) { listener_ = &listener; }
  /// Lets the placement answer for a host's history. On the strand.
  void set_standing(base::StandingPort& host) { host_standing_ = &host; }
  /// Starts the transport. Then it runs `first` on the strand, and starts the clock.
  [[nodiscard]] Result<void> listen(Job first);
  /// Stops the clock and the transport. `done` is called on the strand.
  void disconnect(std::function<void()> done);
  /// Runs `last` as a task of its own, after which the strand no longer uses the hub, the transport
  /// or a worker. Any thread.
  void finish(Job last);
  /// Ends everything that has not ended, joins all threads, and lets go of the log, the snapshots
  /// and the transport. Not from a worker, and only after finish() or when the strand cannot run.
  void close();

  // --- groups

  void adopt(const std::shared_ptr<Group>& group);
  /// On a host, lets go of a group that has stopped.
  void release(GroupId group);
  /// Any thread.
  [[nodiscard]] std::shared_ptr<Group> find(GroupId id) const;
  [[nodiscard]] std::vector<std::shared_ptr<Group>> groups() const;
  /// Gives the group's unreplicated requests ticks until none is pending.
  void watch_requests(GroupId group) { asking_.insert(group); }
  /// Reviews the group's timer at the first tick from `time` on, instead of at `before`. Both are
  /// times of now(). That does not wake the group.
  void plan_timer(GroupId group, std::uint64_t before, std::uint64_t time) {
    timers_.erase({before, group});
    timers_.emplace(time, group);
  }
  [[nodiscard]] std::size_t max_message_bytes() const { return transport_->max_message_bytes(); }
  [[nodiscard]] bool can_use(const std::vector<std::string>& peer_urls) const;
  /// `source` is for the slot that hub::Hub::begin_transfer() has confirmed.
  void send_snapshot(Envelope request,
                     std::unique_ptr<SnapshotSource> source,
                     std::function<void(const Result<void>&)> ended);
  /// As in GroupTransport. Group 0 uses the calls of RequestTransport.
  Result<void> send_request(GroupId group, NodeId to, std::uint64_t id, Bytes request);
  Result<void> send_reply(GroupId group, NodeId to, std::uint64_t id, Result<Bytes> reply);
  /// Delivers a message as if the transport had. Any thread.
  void deliver(Envelope envelope);

  // --- work

  /// Runs the job on the strand, and then a turn for it and whatever else has come. Any thread.
  void in_strand(Job job);
  void schedule_turn();
  void turn();
  /// Runs `job` on the thread that reads old entries and removes files. Any thread.
  void in_background(std::function<void()> job) { background_.add(std::move(job)); }
  /// Runs `job` on the disk's thread, when all that was given to it before is done or held.
  void after_writes(std::function<void()> job) { disk_.when_drained(std::move(job)); }

  // --- parts

  [[nodiscard]] bool is_hosted() const { return options_.hub.is_hosted; }
  [[nodiscard]] bool is_finished() const { return phase_ == Phase::finished; }
  [[nodiscard]] const EngineOptions& options() const { return options_; }
  [[nodiscard]] const boost::asio::any_io_executor& executor() const { return executor_; }
  [[nodiscard]] boost::asio::any_io_executor strand() const { return loop_.strand(); }
  [[nodiscard]] std::int64_t unix_seconds() const { return loop_.unix_seconds(); }
  [[nodiscard]] std::uint64_t draw_number() const { return loop_.draw_number(); }
  [[nodiscard]] GroupTracer* tracer_of(GroupId group) const {
    return tracer_ == nullptr ? nullptr : &tracer_->tracer_of(group);
  }
  [[nodiscard]] hub::Hub& hub() { return hub_; }
  [[nodiscard]] LogStorage& log() { return *log_; }
  [[nodiscard]] SharedLog* shared_log() const { return shared_log_; }
  [[nodiscard]] LogSink& log_sink() const { return *log_sink_; }
  /// Returns why the log has last paused. On the strand.
  [[nodiscard]] base::Lacking log_lacks() const { return log_lacks_; }
  /// Sets who learns of each backup of all data. The launcher calls it before any backup can begin.
  void on_backup(std::function<void()> listener) { on_backup_ = std::move(listener); }
  /// Any thread.
  void note_backup() const { on_backup_(); }
  [[nodiscard]] MetricsSink& metrics() const { return *metrics_; }
  [[nodiscard]] ApplyPool& apply_pool() { return apply_pool_; }
  [[nodiscard]] QueryThreads& query_threads() { return query_threads_; }
  [[nodiscard]] WatchBudget& watch_budget() { return watch_budget_; }
  /// Any group may write over it, which spares it an allocation in each turn.
  [[nodiscard]] RaftStatus& scratch_status() { return scratch_status_; }
  /// Returns true once for each `kind`, for a warning that holds for all groups alike.
  [[nodiscard]] bool is_first_warning(driver::HealthReport::Kind kind) {
    return logged_once_.insert(kind).second;
  }
  [[nodiscard]] HostRequests& host_requests() { return host_requests_; }
  [[nodiscard]] Scrubber& scrubber() { return scrubber_; }
  [[nodiscard]] std::uint64_t now() const override;
  [[nodiscard]] EngineListener* listener() const { return listener_; }
  [[nodiscard]] RequestTransport* request_transport() const { return request_transport_; }
  [[nodiscard]] GroupTransport* group_transport() const { return group_transport_; }

 private:
  enum class Phase : std::uint8_t { running, disconnected, finished };

  // engine_ports.cpp: hub::HostPorts
  void send(std::span<Envelope> envelopes) override;
  void set_peers(std::vector<PeerAddress> peers) override;
  [[nodiscard]] Result<std::string> normalize_peer_url(const std::string& url) const override;
  [[nodiscard]] bool carries_groups(NodeId host) const override;
  void queue_notices(NodeId host, Bytes notices) override;
  [[nodiscard]] std::size_t queued_bytes(NodeId host) const override;
  void report_when_drained(NodeId host) override;
  void write(PersistBatch batch) override;
  void wake_disk() override { disk_.wake(); }
  void try_held() override { disk_.try_held(); }
  void use_reserve(const std::set<GroupId>& groups) override { disk_.use_reserve(groups); }
  void maintain(hub::LogMaintenance maintenance) override;
  void set_alarm(std::uint32_t milliseconds) override;
  void failed(const Error& error) override;
  void on_placement(NodeId host, const hub::Notice& notice) override {
    listener_->on_placement(host, notice);
  }
  [[nodiscard]] Errc failure_of(const ReplicaId& replica) const override {
    return listener_ == nullptr ? Errc{} : listener_->failure_of(replica);
  }
  [[nodiscard]] DiskWorker::Reports disk_reports();
  /// Passes a worker's report to the hub. Any thread.
  template <class Report>
  void tell_hub(Report report);

  // engine_peers.cpp: TransportHandler, GroupHandler, RequestHandler and StandingPort
  void on_message(Envelope envelope, StoreId store) override;
  void on_peer(PeerReport report) override;
  Result<void> admit(const Introduction& peer) override;
  [[nodiscard]] Index knows_up_to() const override { return hub_.knows_up_to(); }
  Result<std::unique_ptr<SnapshotSink>> accept_snapshot(const Envelope& envelope) override;
  [[nodiscard]] MembershipPtr membership() const override;
  void on_notices(NodeId from, StoreId store, Bytes notices) override;
  void on_drained(NodeId /*peer*/) override { schedule_turn(); }
  void on_group_request(GroupId group, NodeId from, std::uint64_t id, Bytes request) override;
  void on_group_reply(GroupId group, NodeId from, std::uint64_t id, Result<Bytes> reply) override;
  void on_request(NodeId from, std::uint64_t id, Bytes request) override {
    on_group_request({}, from, id, std::move(request));
  }
  void on_reply(NodeId from, std::uint64_t id, Result<Bytes> reply) override {
    on_group_reply({}, from, id, std::move(reply));
  }
  void on_lost(NodeId peer) override { fail_requests({peer, PeerState::disconnected}); }
  void fail_requests(const PeerReport& report);
  [[nodiscard]] base::Standing standing() const override;
  [[nodiscard]] bool is_former_founder(NodeId peer) const override {
    return host_standing_ != nullptr && host_standing_->is_former_founder(peer);
  }
  void contest(NodeId peer, const Error& why) override;

  // engine_log.cpp
  void observe(const hub::HostEvent& event) override;
  void log_peer(const PeerReport& report);

  // engine.cpp
  void arm_tick();
  void on_tick();
  void run_jobs(Inbox<Job>::Burst burst);
  [[nodiscard]] bool gathers_input() const { return !is_finished() && hub_.awake_groups() > 1; }
  /// Lets the executor's other work go first `delays` times.
  void post_turn(unsigned delays);
  /// Makes sure of another turn within a few milliseconds.
  void turn_soon();

  const EngineOptions options_;
  const boost::asio::any_io_executor executor_;
  EventLoop loop_;
  EngineTracer* tracer_;
  Inbox<Job> inbox_;
  std::vector<Job> spare_jobs_;  // empty, and kept for its memory
  std::shared_ptr<LogSink> log_sink_;
  base::Lacking log_lacks_ = base::Lacking::disk_space;
  std::shared_ptr<MetricsSink> metrics_;
  std::shared_ptr<LogStorage> log_;
  SharedLog* shared_log_;  // null for a single Node
  std::unique_ptr<Transport> transport_;
  RequestTransport* request_transport_;  // null if the transport carries no requests
  GroupTransport* group_transport_;      // null for a single Node
  hub::Hub hub_;
  EngineListener* listener_ = nullptr;
  base::StandingPort* host_standing_ = nullptr;
  HostRequests host_requests_{*this};
  Scrubber scrubber_{*this, options_.health, options_.heartbeat_interval};

  DiskWorker disk_;
  ApplyPool apply_pool_;
  base::FunctionWorker background_;
  QueryThreads query_threads_;

  SlownessLog slow_loop_{log_sink_, options_.heartbeat_interval};
  EventLoop::Timer tick_timer_{loop_};
  std::chrono::steady_clock::time_point next_tick_;
  EventLoop::Timer alarm_timer_{loop_};
  EventLoop::Timer turn_timer_{loop_};
  bool is_turn_timed_ = false;
  bool is_turn_scheduled_ = false;
  bool has_ticked_ = false;  // the next turn arms the timer again
  Phase phase_ = Phase::running;
  /// While only threads are waited for, nothing else would keep the executor running.
  std::optional<boost::asio::executor_work_guard<boost::asio::any_io_executor>> ending_;

  std::set<driver::HealthReport::Kind> logged_once_;
  RaftStatus scratch_status_;
  std::function<void()> on_backup_ = [] {};
  std::set<GroupId> asking_;
  std::set<std::pair<std::uint64_t, GroupId>> timers_;
  WatchBudget watch_budget_;
  /// Each snapshot that is being received holds a copy, so its use count limits them.
  std::shared_ptr<char> receiving_slots_ = std::make_shared<char>();
  /// Guards groups_, which the transport's threads read, and the copying of receiving_slots_.
  mutable std::mutex mutex_;
  std::map<GroupId, std::shared_ptr<Group>> groups_;
};

}  // namespace raftkit::runtime
