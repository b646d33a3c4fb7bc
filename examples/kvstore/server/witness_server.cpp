// The server of a witness. It runs a node and the monitoring endpoints, and has no store.
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "raftkit/launch.hpp"
#include "raftkit/program.hpp"
#include "raftkit/supervisor.hpp"

#include "metrics/member_metrics.hpp"
#include "metrics/metrics_page.hpp"
#include "metrics/process_metrics.hpp"
#include "metrics/raft_metrics.hpp"
#include "process/private_directory.hpp"
#include "process/process_exit.hpp"
#include "server/client_ports.hpp"
#include "server/server.hpp"
#include "state_machine/features.hpp"
#include "witness/probes.hpp"
#include "witness/refusals.hpp"

namespace kvstore {

namespace {

using raftkit::LogLevel;
using raftkit::Result;

/// One running witness. Owner: the thread that called run().
class WitnessServer {
 public:
  WitnessServer(const ServerOptions& options, std::shared_ptr<raftkit::LogSink> log)
      : options_(options), log_(std::move(log)) {}

  int run() {
    if (auto started = start(); !started) return raftkit::report(*log_, started.error());
    io_.run();
    readers_->stop();
    readers_->join();
    ports_.close();
    instance_.reset();
    return exit_process(reason_);
  }

 private:
  Result<void> start() {
    if (auto listening = ports_.listen(); !listening) return listening;
    auto instance = raftkit::launch(io_.get_executor(), launch_options());
    if (!instance) return std::move(instance).error();
    instance_ = *std::move(instance);
    if (auto made = ports_.make_certificate(instance_->data_directory()); !made) return made;
    warn_unless_private(instance_->data_directory(), *log_);
    warn_unless_private(options_.member.wal_dir, *log_);
    replica_ = std::make_unique<NodeReplica>(instance_->node());
    methods_.set_connection_rules(options_.connections);
    ports_.start(methods_, *readers_, make_pages());
    ports_.release_calls();
    subscription_ = instance_->node().subscribe(
        io_.get_executor(), [this](const raftkit::NodeStatus& status) { on_status(status); });
    signals_.async_wait([this](boost::system::error_code code, int signal) {
      if (!code) stop({.signal = signal});
    });
    return {};
  }

  raftkit::LaunchOptions launch_options() {
    raftkit::LaunchOptions launch = common_launch_options(options_, metrics_, log_);
    launch.metrics = make_raft_metrics(metrics_);
    // The node calls this on the thread that runs io_, which begins after start().
    launch.answer = [this](raftkit::NodeId, const raftkit::Bytes& request, const auto& reply) {
      reply(witness::answer_member(*replica_, request));
    };
    return launch;
  }

  ClientPorts::Pages make_pages() {
    add_process_metrics(metrics_);
    add_identity_metrics(metrics_, *replica_, options_.reported_version);
    ClientPorts::Pages pages;
    pages["/metrics"] = make_metrics_page(metrics_, *readers_);
    witness::add_probes(pages, *replica_);
    return pages;
  }

  void on_status(const raftkit::NodeStatus& status) {
    if (status.failure) {
      if (reason_.exit_status == 0) reason_.exit_status = report_failure(*log_, *status.failure);
      return stop(reason_);
    }
    if (is_stopping_ || !status.published || std::exchange(is_ready_, true)) return;
    log_->log(LogLevel::info, "ready", "this member is a witness: it votes, and serves no clients");
    supervisor_.ready(io_.get_executor());
  }

  /// No call waits for the node, so it stops without delay.
  void stop(StopReason reason) {
    if (std::exchange(is_stopping_, true)) return;
    reason_ = reason;
    exit_process_within(std::chrono::seconds(10), reason_);
    if (reason.signal != 0) {
      log_->log(LogLevel::info,
                "stopping",
                "received a signal",
                {{"signal", std::to_string(reason.signal)}});
    }
    supervisor_.stopping();
    ports_.drain([this] { end_when_all_have_stopped(); });
    instance_->node().async_stop([this](raftkit::error_code) { end_when_all_have_stopped(); });
  }

  void end_when_all_have_stopped() {
    if (--running_ > 0) return;
    subscription_ = {};
    log_->log(LogLevel::info, "stopped", "shutdown complete");
    io_.stop();
  }

  const ServerOptions& options_;
  std::shared_ptr<raftkit::LogSink> log_;
  raftkit::Metrics metrics_;
  Methods methods_ = witness::refusing_methods();
  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> keep_running_{
      io_.get_executor()};
  boost::asio::signal_set signals_{io_, SIGTERM, SIGINT};
  DescriptorBudget descriptors_{raise_descriptor_limit()};
  ClientPorts ports_{io_, options_, metrics_, descriptors_, log_};
  std::unique_ptr<raftkit::Instance> instance_;
  std::unique_ptr<Replica> replica_;
  std::shared_ptr<Readers> readers_ = std::make_shared<Readers>(Readers::Limits{.threads = 1});
  raftkit::Subscription subscription_;
  raftkit::Supervisor supervisor_{log_};

  StopReason reason_;
  int running_ = 2;  // of ports_ and the node
  bool is_ready_ = false;
  bool is_stopping_ = false;
};

}  // namespace

int run_witness(const ServerOptions& options, std::shared_ptr<raftkit::LogSink> log) {
  return WitnessServer(options, std::move(log)).run();
}

}  // namespace kvstore
