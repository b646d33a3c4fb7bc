#include "server/server.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <thread>
#include <vector>

#include "raftkit/certificate_metrics.hpp"
#include "raftkit/launch.hpp"
#include "raftkit/program.hpp"
#include "raftkit/tcp_transport.hpp"

#include "gateway/json_error.hpp"
#include "gateway/json_gateway.hpp"
#include "grpc/connections.hpp"
#include "maintenance/auto_compaction.hpp"
#include "maintenance/corruption_check.hpp"
#include "maintenance/hash_exchange.hpp"
#include "maintenance/hash_page.hpp"
#include "metrics/raft_metrics.hpp"
#include "metrics/slow_operation_log.hpp"
#include "platform/service_manager.hpp"
#include "process/descriptor_limited_disk.hpp"
#include "process/descriptors.hpp"
#include "process/private_directory.hpp"
#include "process/process_exit.hpp"
#include "rpc/status.hpp"
#include "rpc/version.hpp"
#include "server/auth_options.hpp"
#include "server/client_address.hpp"
#include "server/client_listener.hpp"
#include "server/connection_limiter.hpp"
#include "server/http.hpp"
#include "server/http2_site.hpp"
#include "server/monitoring.hpp"
#include "server/peer_version.hpp"
#include "server/services.hpp"
#include "state_machine/features.hpp"

namespace kvstore {

namespace {

using raftkit::Error;
using raftkit::LogLevel;
using raftkit::Result;

constexpr std::chrono::seconds kDrainTimeout{5};
// For everything, beyond the election timeout that handing over leadership may take.
constexpr std::chrono::seconds kStopTimeout{10};

// Some 10,000 puts. A follower that is further behind is served from the disk.
constexpr std::size_t kLogWindowBytes = std::size_t{4} << 20;

std::string version_json(const std::string& version) {
  return R"({"etcdserver":")" + version + R"(","etcdcluster":")" +
         cluster_version_of(version).value_or("") + R"("})";
}

std::shared_ptr<Quota> make_quota(const ServerOptions& options) {
  const std::int64_t bytes = options.quota_backend_bytes;
  if (bytes < 0) return std::make_shared<Quota>();
  return std::make_shared<Quota>(
      static_cast<std::uint64_t>(bytes == 0 ? kDefaultQuotaBytes : bytes));
}

/// One running server. Everything happens on the thread that called run().
class Server {
 public:
  Server(const ServerOptions& options, std::shared_ptr<raftkit::LogSink> log)
      : options_(options), log_(std::move(log)), signals_(io_, SIGTERM, SIGINT) {}

  int run(const ReplicaFactory& make_replica) {
    if (auto started = start(make_replica); !started)
      return raftkit::report(*log_, started.error());
    io_.run();
    close();
    return exit_process({signal_, exit_status_});
  }

 private:
  enum class Grpc { offered, not_offered };

  Result<void> start(const ReplicaFactory& make_replica) {
    const bool is_apart = !options_.listen_client_http_urls.empty();
    if (auto listening = listen("listen-client-urls",
                                options_.listen_client_urls,
                                is_apart ? empty_site_ : site_,
                                Grpc::offered);
        !listening)
      return listening;
    if (auto listening = listen(
            "listen-client-http-urls", options_.listen_client_http_urls, site_, Grpc::not_offered);
        !listening)
      return listening;
    if (auto listening = listen(
            "listen-metrics-urls", options_.listen_metrics_urls, metrics_site_, Grpc::not_offered);
        !listening)
      return listening;
    if (auto open = open_tls(options_.client_tls.options); !open) return open;
    auto instance = raftkit::launch(io_.get_executor(), launch_options());
    if (!instance) return std::move(instance).error();
    instance_ = *std::move(instance);
    if (auto made = make_certificate(); !made) return made;
    warn_unless_private(instance_->data_directory(), *log_);
    warn_unless_private(options_.member.wal_dir, *log_);
    replica_ = make_replica(instance_->node());
    add_services();
    monitoring_->add_to(metrics_site_.pages);
    site_.pages = metrics_site_.pages;
    site_.access = HttpAccess(options_.host_whitelist, options_.origins);
    site_.pages["/version"] = constant_page(
        {boost::beast::http::status::ok, kJsonType, version_json(options_.reported_version)});
    site_.pages[kHashPath] = make_hash_page(services_->context());
    if (options_.enable_grpc_gateway) site_.gateway = gateway_.get();
    for (const auto& listener : listeners_)
      listener->start(tls_);
    subscription_ = instance_->node().subscribe(
        io_.get_executor(), [this](const raftkit::NodeStatus& status) { on_status(status); });
    signals_.async_wait([this](boost::system::error_code code, int signal) {
      if (!code) stop(signal);
    });
    return {};
  }

  Result<void> listen(const std::string& option,
                      const std::vector<raftkit::config::Url>& urls,
                      const HttpSite& site,
                      Grpc offer) {
    const auto grpc = [this, &site, offer](raftkit::Stream stream) {
      serve_http2(std::move(stream), site, offer);
    };
    for (const raftkit::config::Url& url : urls) {
      const auto shares = [&](const auto& listener) { return listener->maybe_share(url); };
      if (std::any_of(listeners_.begin(), listeners_.end(), shares)) continue;
      auto listener = std::make_shared<ClientListener>(
          io_,
          gate_,
          ClientListener::Handlers{.grpc = grpc, .http = [&site](raftkit::Stream stream) {
                                     serve_http(std::move(stream), site);
                                   }});
      if (auto listening = listener->listen(url, option); !listening)
        return Error(listening.error().code(),
                     listening.error().message() + raftkit::note_on_host(options_.member));
      listeners_.push_back(std::move(listener));
    }
    return {};
  }

  [[nodiscard]] bool serves_https() const {
    const std::array lists = {&options_.listen_client_urls,
                              &options_.listen_client_http_urls,
                              &options_.listen_metrics_urls};
    return std::any_of(lists.begin(), lists.end(), [](const auto* urls) {
      return std::any_of(
          urls->begin(), urls->end(), [](const auto& url) { return url.is_encrypted(); });
    });
  }

  /// As with etcd, certificates that no port needs may be of any kind.
  Result<void> open_tls(raftkit::TlsOptions options) {
    options.expiry_sink = raftkit::make_expiry_sink(metrics_, "kvstore", "client");
    auto tls = raftkit::Tls::open(options, log_);
    if (!tls && !serves_https()) {
      log_->log(LogLevel::warn, "tls_ignored", tls.error().message());
      return open_tls({});
    }
    if (!tls) return Error(tls.error().code(), "client TLS: " + tls.error().message());
    tls_ = *std::move(tls);
    tls_->start_checks(io_.get_executor());
    return {};
  }

  /// It lies in the data directory, which is there now.
  Result<void> make_certificate() {
    if (!options_.client_tls.auto_tls) return {};
    const auto made =
        raftkit::with_own_certificate(options_.client_tls.options,
                                      instance_->data_directory() + "/fixtures/client",
                                      raftkit::config::hosts(options_.listen_client_urls),
                                      options_.member.self_signed_cert_validity);
    if (!made) return Error(made.error().code(), "--auto-tls: " + made.error().message());
    return open_tls(*made);
  }

  raftkit::LaunchOptions launch_options() {
    raftkit::LaunchOptions launch;
    launch.member = options_.member;
    launch.member.peer_tls.options.expiry_sink =
        raftkit::make_expiry_sink(metrics_, "kvstore", "peer");
    launch.attributes[std::string(raftkit::kClientUrlsAttribute)] =
        raftkit::config::to_string(options_.advertise_client_urls);
    launch.attributes[kLevelAttribute] = std::to_string(number_of(kNewestLevel));
    launch.program_version = number_of(kNewestLevel);
    launch.admit_program = [this](const raftkit::PeerProgram& peer) {
      return check_peer_version(peer, *state_machine_);
    };
    launch.admin_tool = "etcdctl";
    launch.version_json = version_json(options_.reported_version);
    launch.max_command_bytes =
        std::max<std::size_t>(1, options_.max_request_bytes);  // none is that short
    launch.tune = [](raftkit::NodeOptions& node) { node.log_window_bytes = kLogWindowBytes; };
    launch.log_sink = log_;
    launch.disk = disk_.get();
    // Asked on the thread that runs io_, which does not before there are services.
    launch.answer = [this](raftkit::NodeId from, const raftkit::Bytes& request, const auto& reply) {
      services_->answer(from, request, reply);
    };
    launch.metrics =
        log_slow_batches(make_raft_metrics(metrics_), options_.warning_apply_duration, log_);
    launch.state_machine = [this](const raftkit::StateMachineHome& home) {
      return open_state(home);
    };
    return launch;
  }

  Result<std::unique_ptr<raftkit::StateMachine>> open_state(const raftkit::StateMachineHome& home) {
    mvcc::StoreOptions options;
    options.directory = home.directory;
    options.database.values.convert_below_bytes = make_quota(options_)->most_bytes() / 4 * 3;
    options.disk = home.disk;
    options.must_exist = !home.is_first_start;
    options.log = log_;
    auto opened = KvStateMachine::open(options);
    if (!opened) return std::move(opened).error();
    state_machine_ = opened->get();
    auto lessor = lease::Lessor::open(*state_machine_, lessor_options());
    if (!lessor) return std::move(lessor).error();
    lessor_ = *std::move(lessor);
    return std::unique_ptr<raftkit::StateMachine>(*std::move(opened));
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
    context.max_watcher_bytes = options_.max_watcher_bytes;
    context.log = log_;
    context.tokens = std::make_shared<auth::Tokens>(options_.tokens);
    context.bcrypt_cost = static_cast<int>(options_.bcrypt_cost);
    context.auth_warnings = auth_warnings(options_);
    context.quota = make_quota(options_);
    context.election_timeout = election_timeout();
    SnapshotScratch scratch = {instance_->data_directory() + "/member/backup.tmp", disk_.get()};
    services_ = std::make_unique<Services>(io_, std::move(context), lessor_, std::move(scratch));
    services_->methods().set_connection_rules(options_.connections);
    monitoring_ = std::make_unique<Monitoring>(io_, metrics_, *services_);
    log_slow_calls(services_->methods(), options_.warning_request_duration, log_);
    clients_ = std::make_unique<http2::Connections>(io_, services_->methods());
    gateway_ = std::make_unique<JsonGateway>(io_.get_executor(), services_->methods(), *readers_);
    const auto ask = [this](const raftkit::Member& member, std::int64_t revision, HashKvDone done) {
      async_ask_hash(io_, *replica_, member.id, revision, std::move(done));
    };
    check_ = std::make_unique<CorruptionCheck>(io_, services_->context(), ask, log_);
    compaction_ = std::make_unique<AutoCompaction>(io_, services_->context(), log_);
  }

  /// Until the member is ready it answers probes, and gRPC clients wait or use other members.
  void serve_http2(raftkit::Stream stream, const HttpSite& site, Grpc offer) {
    http2::SessionOptions options{.offers_grpc = offer == Grpc::offered,
                                  .plain = http2_site(site, stream),
                                  .holds_calls = !is_serving_,
                                  .address = client_address(stream)};
    // As in etcd, a trusted CA alone does not make certificates name users.
    if (options_.client_tls.options.client_cert_auth)
      options.certificate_name = stream.certificate_name();
    clients_->serve(std::move(stream), std::move(options));
  }

  void on_status(const raftkit::NodeStatus& status) {
    services_->on_status(status);
    if (status.failure) {
      const bool is_removed = *status.failure == raftkit::Errc::removed;
      log_->log(LogLevel::error,
                is_removed ? "member_removed" : "server_failed",
                status.failure->message());
      exit_status_ = is_removed ? raftkit::kRemovedExitStatus : 1;
      return stop(0);
    }
    if (is_stopping_ || !status.published || std::exchange(is_ready_, true)) return;
    if (!options_.initial_corrupt_check) return serve();
    check_->compare([this](const Result<mvcc::Agreement>& agreement) {
      if (is_stopping_) return;
      if (may_serve(agreement, instance_->node().status().id.value)) return serve();
      log_->log(LogLevel::error,
                "server_failed",
                "the initial corruption check failed, so this member's data may be corrupt; see "
                "the log lines above");
      exit_status_ = 1;
      stop(0);
    });
  }

  void serve() {
    is_serving_ = true;
    monitoring_->set_serving(true);
    gateway_->open();
    clients_->release_calls();
    check_->start(options_.corrupt_check_time);
    compaction_->start(options_.retention);
    // Test containers wait for a line that ends with etcd's words, so the URLs are not a field.
    log_->log(LogLevel::info,
              "ready",
              "serving clients at " + raftkit::config::to_string(options_.listen_client_urls) +
                  ": ready to serve client requests");
    notify("READY=1");
  }

  void notify(std::string_view state) {
    platform::notify_service_manager(std::getenv("NOTIFY_SOCKET"), state, *log_);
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
    for (const auto& listener : listeners_)
      listener->stop();
    monitoring_->set_serving(false);
    check_->stop();
    compaction_->stop();
    notify("STOPPING=1");
    state_machine_->stop_waiting();
    const auto on_drained = [this] {
      if (--undrained_ == 0) stop_node();
      end_when_all_have_stopped();
    };
    gateway_->drain(to_status(raftkit::Errc::stopped), kDrainTimeout, on_drained);
    clients_->drain(to_status(raftkit::Errc::stopped), kDrainTimeout, on_drained);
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
    gateway_.reset();
    clients_.reset();
    monitoring_.reset();
    services_.reset();
    instance_.reset();
  }

  void end_when_all_have_stopped() {
    if (undrained_ > 0 || !has_node_stopped_) return;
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
  raftkit::Metrics metrics_;
  // One thread: what it does is short, and handing work from thread to thread costs more than the
  // work.
  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> keep_running_{
      io_.get_executor()};
  boost::asio::signal_set signals_;
  std::shared_ptr<raftkit::Tls> tls_;  // of the ports for clients
  std::vector<std::shared_ptr<ClientListener>> listeners_;
  HttpSite site_;
  HttpSite metrics_site_;
  HttpSite empty_site_;

  DescriptorBudget descriptors_{raise_descriptor_limit()};
  ConnectionLimiter gate_{descriptors_, log_};
  raftkit::storage::DiskCounters disk_counters_;
  std::unique_ptr<raftkit::storage::Disk> counted_disk_ =
      raftkit::storage::make_counting_disk(raftkit::storage::posix_disk(), disk_counters_);
  std::unique_ptr<raftkit::storage::Disk> disk_ =
      make_descriptor_limited_disk(*counted_disk_, descriptors_);
  std::unique_ptr<raftkit::Instance> instance_;
  KvStateMachine* state_machine_ = nullptr;  // the instance's
  std::shared_ptr<lease::Lessor> lessor_;
  std::unique_ptr<Replica> replica_;
  std::shared_ptr<Readers> readers_ = std::make_shared<Readers>(
      Readers::Limits{.threads = std::max(2U, std::thread::hardware_concurrency())});
  std::unique_ptr<Services> services_;
  std::unique_ptr<Monitoring> monitoring_;
  std::unique_ptr<http2::Connections> clients_;
  std::unique_ptr<JsonGateway> gateway_;
  std::unique_ptr<CorruptionCheck> check_;
  std::unique_ptr<AutoCompaction> compaction_;
  raftkit::Subscription subscription_;

  bool is_ready_ = false;
  bool is_serving_ = false;
  bool is_stopping_ = false;
  int undrained_ = 2;  // of gateway_ and clients_
  bool is_node_stopping_ = false;
  bool has_node_stopped_ = false;
  int signal_ = 0;
  int exit_status_ = 0;
};

}  // namespace

int run_server(const ServerOptions& options,
               std::shared_ptr<raftkit::LogSink> log,
               const ReplicaFactory& make_replica) {
  return Server(options, std::move(log)).run(make_replica);
}

}  // namespace kvstore
