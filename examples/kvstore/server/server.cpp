#include "server/server.hpp"

#include <algorithm>
#include <cstdlib>
#include <thread>

#include "raftkit/certificate_metrics.hpp"
#include "raftkit/launch.hpp"
#include "raftkit/program.hpp"
#include "raftkit/supervisor.hpp"
#include "raftkit/tcp_transport.hpp"

#include "maintenance/auto_compaction.hpp"
#include "maintenance/corruption_check.hpp"
#include "maintenance/hash_exchange.hpp"
#include "metrics/member_metrics.hpp"
#include "metrics/raft_metrics.hpp"
#include "metrics/slow_operation_log.hpp"
#include "platform/heap.hpp"
#include "process/descriptor_limited_disk.hpp"
#include "process/descriptors.hpp"
#include "process/private_directory.hpp"
#include "process/process_exit.hpp"
#include "rpc/alarms.hpp"
#include "rpc/version.hpp"
#include "server/auth_options.hpp"
#include "server/client_ports.hpp"
#include "server/memory_limits.hpp"
#include "server/monitoring.hpp"
#include "server/services.hpp"
#include "state_machine/features.hpp"

namespace kvstore {

namespace {

using raftkit::LogLevel;
using raftkit::Result;

// For everything, beyond the election timeout that handing over leadership may take.
constexpr std::chrono::seconds kStopTimeout{10};

// Some 10,000 puts. A follower that is further behind is served from the disk.
constexpr std::size_t kLogWindowBytes = std::size_t{4} << 20;
// Twice what the Raft log leaves free, so that it still takes the compaction.
constexpr std::uint64_t kFreeBytesForHistory = std::uint64_t{64} << 20;

std::uint64_t quota_bytes(const ServerOptions& options) {
  const std::int64_t bytes = options.quota_backend_bytes;
  if (bytes < 0) return Quota::kNone;
  return static_cast<std::uint64_t>(bytes == 0 ? kDefaultQuotaBytes : bytes);
}

platform::MemoryBudget set_up_memory(const ServerOptions& options, raftkit::LogSink& log) {
  const auto limit = options.memory_limit_bytes == 0
                         ? platform::memory_limit_bytes()
                         : static_cast<std::uint64_t>(options.memory_limit_bytes);
  if (options.memory_limit_bytes < 0 || !limit) {
    platform::keep_heap_for_reuse();
    return {};
  }
  platform::keep_heap_small();
  constexpr std::uint64_t least = platform::MemoryBudget::kSmallestLimit;
  if (*limit < least) {
    log.log(LogLevel::warn,
            "memory_limit_too_low",
            "this member may exceed its container's memory limit; give it at least 128 MiB",
            {{"bytes", std::to_string(*limit)}});
  } else {
    log.log(LogLevel::info,
            "memory_limit",
            "this member keeps within a memory limit",
            {{"bytes", std::to_string(*limit)}});
  }
  return {std::max(*limit, least / 2)};
}

raftkit::Error with_salvage(const raftkit::Error& error) {
  return {error.code(),
          error.message() +
              ". If the files are damaged and no other member has the data, 'kvstore snapshot save "
              "--salvage' exports what is intact"};
}

/// One running server. Everything happens on the thread that called run().
class Server {
 public:
  Server(const ServerOptions& options, std::shared_ptr<raftkit::LogSink> log)
      : options_(options), log_(std::move(log)), signals_(io_, SIGTERM, SIGINT, SIGUSR2) {}

  int run(const ReplicaFactory& make_replica) {
    if (auto started = start(make_replica); !started)
      return raftkit::report(*log_,
                             started.error() == raftkit::Errc::corrupt_data
                                 ? with_salvage(started.error())
                                 : started.error());
    io_.run();
    close();
    return exit_process({signal_, exit_status_});
  }

 private:
  Result<void> start(const ReplicaFactory& make_replica) {
    if (auto listening = ports_.listen(); !listening) return listening;
    supervisor_.starting("reading the data directory", true);
    auto instance = raftkit::launch(io_.get_executor(), launch_options());
    if (!instance) return std::move(instance).error();
    instance_ = *std::move(instance);
    last_at_start_ = instance_->node().status().last;
    if (auto made = ports_.make_certificate(instance_->data_directory()); !made) return made;
    warn_unless_private(instance_->data_directory(), *log_);
    warn_unless_private(options_.member.wal_dir, *log_);
    if (memory_.limit_bytes && (platform::is_on_tmpfs(instance_->data_directory()) ||
                                platform::is_on_tmpfs(options_.member.wal_dir)))
      log_->log(
          LogLevel::warn,
          "data_in_memory",
          "this member's files are on a tmpfs, so they count as its memory: move them to a disk, "
          "or set --memory-limit-bytes below the container's limit by the size of the tmpfs");
    replica_ = make_replica(instance_->node());
    add_services();
    ClientPorts::Pages pages;
    monitoring_->add_to(pages);
    ports_.start(services_->methods(), *readers_, std::move(pages));
    subscription_ = instance_->node().subscribe(
        io_.get_executor(), [this](const raftkit::NodeStatus& status) { on_status(status); });
    await_signal();
    return {};
  }

  void await_signal() {
    signals_.async_wait([this](boost::system::error_code code, int signal) {
      if (code) return;
      if (signal != SIGUSR2) return stop(signal);
      instance_->node().repair();
      await_signal();
    });
  }

  raftkit::LaunchOptions launch_options() {
    raftkit::LaunchOptions launch = common_launch_options(options_, metrics_, log_);
    launch.attributes[std::string(raftkit::kClientUrlsAttribute)] =
        raftkit::config::to_string(options_.advertise_client_urls);
    launch.tune = [this](raftkit::NodeOptions& node) {
      node.log_window_bytes = kLogWindowBytes;
      node.wait_with_verdict = true;
      node.await_initial_members = false;  // As in etcd, a quorum of the initial members begins.
      fit_into(memory_, node);
      node.health.check_interval =
          std::chrono::ceil<std::chrono::milliseconds>(options_.corrupt_check_time);
    };
    launch.disk = disk_.get();
    // Asked on the thread that runs io_, which does not before there are services.
    launch.answer = [this](raftkit::NodeId from, const raftkit::Bytes& request, const auto& reply) {
      services_->answer(from, request, reply);
    };
    launch.metrics = log_slow_batches(
        make_raft_metrics(metrics_), metrics_, options_.warning_apply_duration, log_);
    launch.state_machine = [this](const raftkit::StateMachineHome& home) {
      return open_state(home);
    };
    return launch;
  }

  Result<std::unique_ptr<raftkit::StateMachine>> open_state(
      const raftkit::StateMachineHome& home) try {
    disk_reserve().renew();
    mvcc::StoreOptions options;
    options.directory = home.directory;
    options.quota_bytes = quota_bytes(options_);
    options.database.values.convert_below_bytes = *options.quota_bytes / 4 * 3;
    options.disk = home.disk;
    options.must_exist = !home.is_first_start;
    options.least_free_bytes = kFreeBytesForHistory;
    options.log = log_;
    fit_into(memory_, options);
    auto opened = adopt(KvStateMachine::open(options));
    if (opened || opened.error() != raftkit::Errc::corrupt_data || home.is_first_start ||
        !home.may_repair)
      return opened;
    return adopt(KvStateMachine::open_placeholder(options, opened.error()));
  } catch (const std::system_error& error) {
    return raftkit::Error(raftkit::Errc::overloaded,
                          std::string("cannot start a thread of the store: ") + error.what());
  }

  Result<std::unique_ptr<raftkit::StateMachine>> adopt(
      Result<std::unique_ptr<KvStateMachine>> opened) {
    if (!opened) return std::move(opened).error();
    state_machine_ = opened->get();
    state_machine_->defer_responses_above(2 * Readers::kSmallBytes);
    if (memory_.limit_bytes)
      state_machine_->kept_views().limit_stages(memory_.bytes(platform::Share::kOutdatedStages));
    auto lessor = lease::Lessor::open(*state_machine_, lessor_options());
    if (!lessor) return std::move(lessor).error();
    lessor_ = *std::move(lessor);
    return std::unique_ptr<raftkit::StateMachine>(*std::move(opened));
  }

  [[nodiscard]] DiskReserve disk_reserve() const {
    return {*disk_, options_.member.data_dir + "/member"};
  }

  lease::LessorOptions lessor_options() {
    lease::LessorOptions options;
    options.election_timeout = election_timeout();
    options.on_earlier_expiry = [this] {
      boost::asio::post(io_, [this] { services_->on_earlier_expiry(); });
    };
    return options;
  }

  [[nodiscard]] std::chrono::milliseconds election_timeout() const {
    return std::chrono::ceil<std::chrono::milliseconds>(options_.member.election_timeout);
  }

  void add_services() {
    ServiceContext context{*replica_, *state_machine_, *readers_, options_.reported_version};
    context.max_txn_operations = options_.max_txn_ops;
    context.max_request_bytes = options_.max_request_bytes;
    context.strict_reconfig_check = options_.strict_reconfig_check;
    context.max_learners = options_.max_learners;
    context.watch_progress_interval = options_.watch_progress_interval;
    context.memory = memory_;
    context.max_watcher_bytes = options_.max_watcher_bytes;
    if (options_.max_watcher_bytes == ServerOptions().max_watcher_bytes)
      memory_.fit(context.max_watcher_bytes, platform::Share::kWatchers);
    context.log = log_;
    context.tokens = std::make_shared<auth::Tokens>(options_.tokens);
    context.bcrypt_cost = static_cast<int>(options_.bcrypt_cost);
    context.auth_warnings = auth_warnings(options_);
    context.quota = std::make_shared<Quota>(quota_bytes(options_));
    context.election_timeout = election_timeout();
    context.repairs_damage = options_.member.max_repairs > 0;
    SnapshotScratch scratch = {instance_->data_directory() + "/member/backup.tmp", disk_.get()};
    services_ = std::make_unique<Services>(io_, std::move(context), lessor_, std::move(scratch));
    services_->methods().set_connection_rules(options_.connections);
    services_->guard_disk(io_, disk_reserve());
    add_disk_metrics(metrics_, *disk_, options_.member);
    monitoring_ = std::make_unique<Monitoring>(io_, metrics_, *services_);
    log_slow_calls(services_->methods(), options_.warning_request_duration, log_);
    const auto ask = [this](const raftkit::Member& member, std::int64_t revision, HashKvDone done) {
      async_ask_hash(io_, *replica_, member.id, revision, std::move(done));
    };
    check_ = std::make_unique<CorruptionCheck>(io_, services_->context(), ask, log_);
    compaction_ = std::make_unique<AutoCompaction>(io_, services_->context(), log_);
  }

  void on_status(const raftkit::NodeStatus& status) {
    if (status.stalled || !status.leader) {
      supervisor_.starting(status.stalled ? "waiting for the disk" : "waiting for a leader", false);
    } else {
      supervisor_.starting("catching up with the leader", true);
    }
    services_->on_status(status);
    check_->on_status(status);
    if (status.failure) {
      if (exit_status_ == 0)
        exit_status_ = report_failure(
            *log_, state_machine_->is_damaged() ? with_salvage(*status.failure) : *status.failure);
      return stop(0);
    }
    // With a full disk the member cannot publish itself, but it can serve what it has.
    const raftkit::Member* self = status.membership->find(status.id);
    const bool serves_reads =
        status.log_full && !state_machine_->is_withdrawn() && self != nullptr && has_started(*self);
    if (is_stopping_ || !(status.published || serves_reads) || std::exchange(is_ready_, true))
      return;
    if (!options_.initial_corrupt_check) return serve();
    log_->log(LogLevel::info,
              "initial_check",
              "comparing this member's data with the others' before it serves clients");
    check_->compare([this](const Result<mvcc::Agreement>& agreement) {
      if (is_stopping_) return;
      const raftkit::NodeStatus now = instance_->node().status();
      const bool will_heal =
          !agreement && options_.member.max_repairs > 0 && data_member_count(*now.membership) > 1;
      // After an earlier suspension the member must start, so that it can be repaired.
      const bool is_newly_suspended = now.health == raftkit::ReplicaHealth::suspended &&
                                      now.comparison && now.comparison->index > last_at_start_;
      if (!is_newly_suspended && (will_heal || may_serve(agreement, now.id.value))) return serve();
      log_->log(LogLevel::error,
                "server_failed",
                "the initial corruption check failed, so this member's data may be corrupt; see "
                "the log lines above");
      exit_status_ = 1;
      stop(0);
    });
  }

  void serve() {
    monitoring_->set_serving(true);
    ports_.release_calls();
    compaction_->start(options_.retention, instance_->data_directory());
    report_no_space_alarm(services_->context());
    // Test containers wait for a line that ends with etcd's words, so the URLs are not a field.
    log_->log(LogLevel::info,
              "ready",
              "serving clients at " + raftkit::config::to_string(options_.listen_client_urls) +
                  ": ready to serve client requests");
    supervisor_.ready(io_.get_executor());
  }

  /// The clients go first, while the node still answers the requests under way. But a client that
  /// does not take its answer must not keep a member from being started again.
  void stop(int signal) {
    if (std::exchange(is_stopping_, true)) return;
    signal_ = signal;
    exit_process_within(
        kStopTimeout + std::chrono::ceil<std::chrono::seconds>(options_.member.election_timeout),
        {signal_, exit_status_});
    if (signal != 0) {
      log_->log(
          LogLevel::info, "stopping", "received a signal", {{"signal", std::to_string(signal)}});
    }
    monitoring_->set_serving(false);
    compaction_->stop();
    supervisor_.stopping();
    state_machine_->stop_waiting();
    ports_.drain([this] {
      is_drained_ = true;
      stop_node();
      end_when_all_have_stopped();
    });
    // Such a member could only keep the requests under way waiting; the node's stop answers them.
    const raftkit::NodeStatus status = instance_->node().status();
    if (!status.leader || status.failure || !can_write(status)) stop_node();
  }

  /// A leader hands over first, so that the others hardly notice.
  void stop_node() {
    if (std::exchange(is_node_stopping_, true)) return;
    services_->stop();
    instance_->node().async_stop([this](raftkit::error_code) {
      readers_->stop();
      has_node_stopped_ = true;
      end_when_all_have_stopped();
    });
  }

  /// In this order: what serves clients uses the instance's state machine until it is gone.
  void close() {
    readers_->join();
    compaction_.reset();
    check_.reset();
    ports_.close();
    monitoring_.reset();
    services_.reset();
    instance_.reset();
  }

  void end_when_all_have_stopped() {
    if (!is_drained_ || !has_node_stopped_) return;
    subscription_ = {};
    log_->log(LogLevel::info,
              "stopped",
              "shutdown complete",
              {{"file_syncs", std::to_string(disk_counters_.file_syncs)},
               {"written_bytes", std::to_string(disk_counters_.written_bytes)}});
    io_.stop();
  }

  const ServerOptions& options_;
  std::shared_ptr<raftkit::LogSink> log_;
  const platform::MemoryBudget memory_ = set_up_memory(options_, *log_);
  raftkit::Metrics metrics_;
  // One thread: what it does is short, and handing work from thread to thread costs more than the
  // work.
  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> keep_running_{
      io_.get_executor()};
  boost::asio::signal_set signals_;

  DescriptorBudget descriptors_{raise_descriptor_limit()};
  ClientPorts ports_{io_, options_, metrics_, descriptors_, log_, memory_};
  raftkit::storage::DiskCounters disk_counters_;
  std::unique_ptr<raftkit::storage::Disk> counted_disk_ =
      raftkit::storage::make_counting_disk(raftkit::storage::posix_disk(), disk_counters_);
  std::unique_ptr<raftkit::storage::Disk> disk_ =
      make_descriptor_limited_disk(*counted_disk_, descriptors_);
  std::unique_ptr<raftkit::Instance> instance_;
  KvStateMachine* state_machine_ = nullptr;  // the instance's
  std::shared_ptr<lease::Lessor> lessor_;
  std::unique_ptr<Replica> replica_;
  std::shared_ptr<Readers> readers_ = std::make_shared<Readers>(limits_of_readers(memory_));
  std::unique_ptr<Services> services_;
  std::unique_ptr<Monitoring> monitoring_;
  std::unique_ptr<CorruptionCheck> check_;
  std::unique_ptr<AutoCompaction> compaction_;
  raftkit::Subscription subscription_;
  raftkit::Supervisor supervisor_{log_};

  bool is_ready_ = false;
  bool is_stopping_ = false;
  bool is_drained_ = false;
  bool is_node_stopping_ = false;
  bool has_node_stopped_ = false;
  int signal_ = 0;
  raftkit::Index last_at_start_;
  int exit_status_ = 0;
};

}  // namespace

raftkit::LaunchOptions common_launch_options(const ServerOptions& options,
                                             raftkit::Metrics& metrics,
                                             std::shared_ptr<raftkit::LogSink> log) {
  raftkit::LaunchOptions launch;
  launch.member = options.member;
  launch.member.peer_tls.options.expiry_sink =
      raftkit::make_expiry_sink(metrics, "kvstore", "peer");
  if (!options.member.witness && !options.client_tls.options.cert_file.empty() &&
      std::ranges::any_of(options.listen_client_urls, &raftkit::config::Url::is_encrypted))
    launch.control.watched_tls = {options.client_tls.options};
  launch.attributes[kLevelAttribute] = std::to_string(number_of(kLastAttributeLevel));
  launch.program_version = number_of(kNewestLevel);
  if (launch.member.program_name.empty()) launch.member.program_name = "kvstore";
  launch.admin_tool = "etcdctl";
  launch.may_split_cluster = true;
  launch.control.permit = [](std::string_view command) -> raftkit::Result<void> {
    // The others would bypass kvstore's member IDs, its feature level or its backup format.
    for (const char* safe : {"status",
                             "wait",
                             "may-stop",
                             "groups",
                             "members",
                             "events",
                             "move-leader",
                             "snapshot",
                             "compare",
                             "repair"}) {
      if (command == safe) return {};
    }
    return raftkit::Error(
        raftkit::Errc::not_supported,
        "kvstore does not take " + std::string(command) +
            " from raftkit-ctl: use etcdctl, as docs/kvstore/runbooks.md describes");
  };
  launch.version_json = version_json(options.reported_version);
  launch.max_command_bytes =
      std::max<std::size_t>(1, options.max_request_bytes);  // none is that short
  launch.log_sink = std::move(log);
  return launch;
}

int report_failure(raftkit::LogSink& log, const raftkit::Error& failure) {
  const bool is_removed = failure == raftkit::Errc::removed;
  log.log(LogLevel::error, is_removed ? "member_removed" : "server_failed", exit_message(failure));
  return is_removed ? raftkit::kRemovedExitStatus : 1;
}

int run_server(const ServerOptions& options,
               std::shared_ptr<raftkit::LogSink> log,
               const ReplicaFactory& make_replica) {
  return Server(options, std::move(log)).run(make_replica);
}

}  // namespace kvstore
