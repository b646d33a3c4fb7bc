// One host of a map whose keys are spread over many Raft groups. See README.md.
#include <chrono>
#include <csignal>
#include <cstdint>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>

#include "raftkit/launch_host.hpp"
#include "raftkit/program.hpp"

#include "balancer.hpp"
#include "mover.hpp"
#include "service.hpp"

namespace shards {
namespace {

namespace asio = boost::asio;
namespace config = raftkit::config;

struct Settings {
  std::vector<config::Url> client_urls = config::parse_url_list("http://localhost:7100").value();
  std::uint64_t groups = 256;
  std::uint64_t max_moves = 16;
  std::uint64_t max_log_mib = 256;
};

void add_options(config::OptionTable& table, Settings& settings) {
  const auto add = [&](const char* name, const char* help, auto value) {
    table.add({.name = name, .group = "Shards", .help = help}, std::move(value));
  };
  add("listen-client-urls",
      "URL to listen on for clients. Other hosts redirect clients to it.",
      config::bind(settings.client_urls));
  add("groups",
      "Number of groups that hold keys. It applies only when the cluster is founded.",
      config::bind(settings.groups, {1, 50'000}));
  add("max-moves",
      "Number of replicas that the balancer moves at a time.",
      config::bind(settings.max_moves, {0, 1'000}));
  add("max-log-mib",
      "Size of the shared log in MiB, above which the host frees its oldest part.",
      config::bind(settings.max_log_mib, {1, 8'192}));
}

/// Owner: the main thread, which alone runs `io`.
class Program {
 public:
  Program(asio::io_context& io,
          raftkit::HostInstance& instance,
          raftkit::LogSink& log,
          const Settings& settings)
      : io_(io),
        instance_(instance),
        log_(log),
        groups_(settings.groups),
        replicas_(
            instance,
            [this](const std::string& key, const std::string& value) {
              asio::post(io_, [this, key, value] { placement_.note(key, value); });
            },
            [this](const raftkit::Error& error) { fail(error); }),
        balancer_(placement_, settings.max_moves) {}

  /// Runs until SIGINT, SIGTERM or a failure, and returns the exit status.
  int run(asio::ip::tcp::acceptor& port) {
    const raftkit::Subscription failures = instance_.host().subscribe(
        io_.get_executor(), [this](GroupId, const raftkit::NodeStatus& status) {
          if (status.failure && *status.failure != raftkit::Errc::removed) fail(*status.failure);
        });
    asio::signal_set signals(io_, SIGINT, SIGTERM);
    signals.async_wait([this](raftkit::error_code, int) { stop(); });
    serve(port, [this](const Words& words, const Reply& reply) { service_.handle(words, reply); });
    tick();
    io_.run();
    return exit_status_;
  }

 private:
  enum class View : std::uint8_t { outdated, refreshing, current };

  void tick() {
    if (is_stopping_) return;
    timer_.expires_after(std::chrono::milliseconds(100));
    timer_.async_wait([this](raftkit::error_code) { tick(); });
    if (const auto failure = instance_.host().status().failure) return fail(*failure);
    const Replica* replica = replicas_.find(kPlacementGroup);
    if (replica == nullptr) return;
    if (view_ == View::outdated) refresh(*replica->node);
    if (view_ != View::current) return;
    replicas_.follow(placement_);
    mover_.tick();
    balancer_.tick(*replica->node);
  }

  /// After a start, group 0 replays its log. The host does not act on the old placements in it.
  void refresh(raftkit::Node& node) {
    view_ = View::refreshing;
    node.async_read_index([this, &node](raftkit::error_code failed, raftkit::Index) {
      view_ = failed || placement_.groups() == 0 ? View::outdated : View::current;
      if (failed || placement_.groups() != 0 || instance_.founding_hosts().empty()) return;
      node.async_propose(founding_command(groups_, instance_.founding_hosts()),
                         [](const auto&... /*outcome*/) {});
    });
  }

  void fail(const raftkit::Error& error) {
    if (is_stopping_) return;
    log_.log(raftkit::LogLevel::error, "host_failed", error.message());
    exit_status_ = 1;
    stop();
  }

  void stop() {
    if (std::exchange(is_stopping_, true)) return;
    instance_.host().async_stop([this](raftkit::error_code) { io_.stop(); });
  }

  asio::io_context& io_;
  raftkit::HostInstance& instance_;
  raftkit::LogSink& log_;
  std::uint64_t groups_;
  View view_ = View::outdated;
  bool is_stopping_ = false;
  int exit_status_ = 0;
  asio::steady_timer timer_{io_};
  Placement placement_;
  Replicas replicas_;
  Mover mover_{replicas_, placement_};
  Balancer balancer_;
  Service service_{instance_, replicas_, placement_};
};

}  // namespace
}  // namespace shards

// NOLINTNEXTLINE(bugprone-exception-escape): an exception from Asio should end the program
int main(int argc, char** argv) {
  raftkit::HostLaunchOptions options;
  shards::Settings settings;
  raftkit::config::OptionTable table({.name = "shards",
                                      .version_text = "shards 1\n",
                                      .environment_prefix = "SHARDS_",
                                      .has_backup_options = false});
  raftkit::config::add_member_options(table, options.member);
  shards::add_options(table, settings);
  const auto start = raftkit::start_program(table, options.member, argc, argv);
  if (start.exit_status) return *start.exit_status;

  const std::uint64_t max_log_bytes = settings.max_log_mib << 20U;
  options.tune = [&](raftkit::HostOptions& host) { host.max_log_bytes = max_log_bytes; };
  options.segment_bytes = max_log_bytes / 8;
  options.log_sink = start.log;
  options.attributes.emplace(raftkit::kClientUrlsAttribute, settings.client_urls.front().text());

  boost::asio::io_context io;
  auto port = raftkit::listen(io.get_executor(), settings.client_urls.front());
  if (!port) return raftkit::report(*start.log, port.error());
  const auto instance = raftkit::launch_host(io.get_executor(), options);
  if (!instance) return raftkit::report(*start.log, instance.error());
  return shards::Program(io, **instance, *start.log, settings).run(*port);
}
