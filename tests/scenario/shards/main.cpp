// One host of a map whose keys are spread over many Raft groups, which it places by hand. The tests
// of released data need it, because earlier releases have written such directories.
#include <chrono>
#include <csignal>
#include <cstdint>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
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
  std::chrono::nanoseconds check_interval = raftkit::HealthOptions().check_interval;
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
  add("check-interval",
      "Pause between two checks of the log and the snapshots for damage. 0 disables them.",
      config::bind(settings.check_interval));
}

/// Founds the groups, and runs the mover and the balancer. Owner: the main thread, which alone runs
/// `io`.
class Program {
 public:
  Program(asio::io_context& io,
          raftkit::HostInstance& instance,
          const Placement& placement,
          const Settings& settings)
      : instance_(instance),
        placement_(placement),
        groups_(settings.groups),
        timer_(io),
        balancer_(placement, settings.max_moves) {}

  void tick() {
    timer_.expires_after(std::chrono::milliseconds(100));
    timer_.async_wait([this](raftkit::error_code) { tick(); });
    // This does nothing on other hosts than the founders, or if the group is stored or has moved
    // away.
    const auto& founders = instance_.founding_hosts();
    for (; unfounded_.value <= placement_.groups(); ++unfounded_.value)
      instance_.host().async_start_replica(unfounded_, {founders}, asio::detached);
    const auto group_zero = instance_.host().find(kPlacementGroup);
    if (group_zero == nullptr) return;
    if (placement_.groups() > 0) {
      mover_.tick(*group_zero);
      balancer_.tick(*group_zero);
    } else if (!founders.empty() && group_zero->status().role == raftkit::Role::leader) {
      group_zero->async_propose(founding_command(groups_, founders), asio::detached);
    }
  }

 private:
  raftkit::HostInstance& instance_;
  const Placement& placement_;
  std::uint64_t groups_;
  GroupId unfounded_;
  asio::steady_timer timer_;
  Mover mover_{instance_.host(), placement_};
  Balancer balancer_;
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
  options.tune = [&](raftkit::HostOptions& host) {
    host.max_log_bytes = max_log_bytes;
    host.health.check_interval =
        std::chrono::ceil<std::chrono::milliseconds>(settings.check_interval);
  };
  options.segment_bytes = max_log_bytes / 8;
  options.log_sink = start.log;
  options.attributes.emplace(raftkit::kClientUrlsAttribute, settings.client_urls.front().text());

  boost::asio::io_context io;
  shards::Placement placement;
  const shards::Map::Observer observer = [&](const std::string& key, const std::string& value) {
    boost::asio::post(io, [&placement, key, value] { placement.note(key, value); });
  };
  options.state_machine = [&](raftkit::GroupId group, const raftkit::StateMachineHome& /*home*/) {
    return std::make_unique<shards::Map>(group == shards::kPlacementGroup ? observer : nullptr);
  };
  options.tune_group = [](raftkit::GroupId group, raftkit::NodeOptions& node) {
    node.promote_learners = group == shards::kPlacementGroup;
  };

  auto port = raftkit::listen(io.get_executor(), settings.client_urls.front());
  if (!port) return raftkit::report(*start.log, port.error());
  const auto instance = raftkit::launch_host(io.get_executor(), options);
  if (!instance) return raftkit::report(*start.log, instance.error());
  shards::Server service((*instance)->host(), placement);
  shards::serve(*port, [&](const auto& words, const auto& reply) { service.handle(words, reply); });
  shards::Program program(io, **instance, placement, settings);
  program.tick();
  return raftkit::run_until_signal(io, **instance);
}
