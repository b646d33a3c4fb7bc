#include "raftkit/program.hpp"

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <fcntl.h>
#include <optional>
#include <stop_token>
#include <thread>
#include <unistd.h>
#include <vector>

#include <boost/asio/post.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/strand.hpp>

#include "raftkit/detail/text.hpp"
#include "raftkit/http_access.hpp"
#include "raftkit/launch_host.hpp"
#include "raftkit/logging.hpp"
#include "raftkit/version.hpp"

#include "assembly/signal_backups.hpp"
#include "control/control.hpp"

namespace raftkit {

namespace {

int print(const config::Stop& stop) {
  // Standard error is unbuffered, so the usage comes first when both streams go to one pipe.
  (void)std::fputs(stop.standard_error.c_str(), stderr);
  (void)std::fputs(stop.standard_output.c_str(), stdout);
  return stop.exit_status;
}

/// The system's default for both is to end the process.
void ignore_signals_of_failed_writes() {
  (void)std::signal(SIGPIPE, SIG_IGN);
  (void)std::signal(SIGXFSZ, SIG_IGN);
}

bool has_handler(int signal) {
  struct sigaction action = {};
  return sigaction(signal, nullptr, &action) == 0 && action.sa_handler != SIG_DFL &&
         action.sa_handler != SIG_IGN;
}

/// Without a terminal that could hang up, SIGHUP asks for a reload, and there is nothing to reload.
/// A child would inherit SIG_IGN, but not a handler.
void survive_reloads() {
  const int terminal = ::open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (terminal >= 0) (void)::close(terminal);
  struct sigaction action = {};
  if (terminal >= 0 || sigaction(SIGHUP, nullptr, &action) != 0 || action.sa_handler != SIG_DFL)
    return;
  action.sa_handler = [](int) {};
  action.sa_flags = SA_RESTART;
  (void)sigaction(SIGHUP, &action, nullptr);
}

/// The kernel drops a signal to process 1 that has no handler. This one ends the process as the
/// default does elsewhere, until run_until_signal() or the program takes the signal over.
void let_signals_end_process_1() {
  for (const int signal : {SIGTERM, SIGINT}) {
    if (::getpid() == 1 && !has_handler(signal))
      (void)std::signal(signal, [](int number) { ::_exit(128 + number); });
  }
}

void repair_on_signal(Node& node) {
  node.repair();
}

void repair_on_signal(Host& host) {
  for (const NodeStatus& each : host.replicas()) {
    const auto node = each.health == ReplicaHealth::suspended ? host.find(each.group) : nullptr;
    if (node != nullptr) node->repair();
  }
}

void run_on_threads(boost::asio::io_context& io, std::size_t count) {
  std::vector<std::jthread> others;
  while (others.size() + 1 < count) {
    others.emplace_back([&io](const std::stop_token& joined) {
      // An exception on the calling thread must not wait for this one for ever.
      const std::stop_callback stop(joined, [&io] { io.stop(); });
      io.run();
    });
  }
  io.run();
}

/// Stops a Node or a Host, and then `io`. It is not on the stack: another thread that runs `io` may
/// be about to call a handler when run_until_signal() returns. Thread-safe.
template <class Running>
struct Shutdown : std::enable_shared_from_this<Shutdown<Running>> {
  Shutdown(boost::asio::io_context& context, Running& target, control::Control& its_control)
      : io(context), running(target), control(its_control) {}

  void begin() {
    if (has_begun.exchange(true)) return;
    // What waited at the member has its answer now, and may be about to pass it on.
    running.async_stop([to = &io](error_code) { boost::asio::post(*to, [to] { to->stop(); }); });
  }

  void await_signal(const std::shared_ptr<boost::asio::signal_set>& signals) {
    signals->async_wait([self = this->shared_from_this(), weak = std::weak_ptr(signals)](
                            error_code cancelled, int signal) {
      if (cancelled || self->has_begun) return;
      if (signal != SIGUSR2) {
        self->control.announce_end_of_process();
        return self->begin();
      }
      repair_on_signal(self->running);
      if (const auto again = weak.lock()) self->await_signal(again);
    });
  }

  void run_until_signal(std::size_t threads) {
    const auto signals = std::make_shared<boost::asio::signal_set>(strand, SIGINT, SIGTERM);
    if (!has_handler(SIGUSR2)) signals->add(SIGUSR2);
    await_signal(signals);
    run_on_threads(io, threads);
    has_begun = true;  // The application may have stopped `io`, and may destroy `running` now.
  }

  boost::asio::io_context& io;
  Running& running;
  control::Control& control;
  const boost::asio::any_io_executor strand = boost::asio::make_strand(io);
  std::atomic<bool> has_begun = false;
};

/// A host notifies only the observers of its groups, and it may fail while none is running.
void poll_for_failure(const std::shared_ptr<Shutdown<Host>>& shutdown) {
  constexpr std::chrono::milliseconds interval{100};
  if (shutdown->has_begun) return;
  if (shutdown->running.status().failure) return shutdown->begin();
  const auto timer = std::make_shared<boost::asio::steady_timer>(shutdown->strand, interval);
  timer->async_wait([timer, shutdown](error_code) { poll_for_failure(shutdown); });
}

void add_client_port_options(config::OptionTable& table, ClientPortOptions& clients) {
  table.add({.name = "listen-client-urls",
             .group = "Member",
             .help = "Comma-separated URLs on which this member serves clients."},
            config::bind(clients.listen_urls));
  table.add({.name = "advertise-client-urls",
             .group = "Clustering",
             .help = "Comma-separated URLs at which clients reach this member. The default is "
                     "--listen-client-urls, unless that has a wildcard address."},
            config::bind(clients.advertise_urls));
  config::add_port_tls(table, config::PortUse::clients, clients.tls);
  config::add_http_access(table, clients.origins, clients.host_whitelist);
}

template <class Options>
void add_raftkits_options(config::OptionTable& table, Options& options) {
  const config::GuardedOptions guarded(table);
  config::add_member_options(table, options.member);
  if (options.clients) add_client_port_options(table, *options.clients);
  table.add({.name = "notify-systemd",
             .group = "Member",
             .help = "Report readiness to systemd, as a unit with Type=notify expects."},
            config::bind(options.control.notifies_systemd));
  table.add({.name = "max-backup-age",
             .group = "Member",
             .help = "Age of the last backup above which the status warns, or 0 for no warning.",
             .is_replaceable = true},
            config::bind(options.control.max_backup_age, {std::chrono::nanoseconds(0), {}}));
  if constexpr (std::is_same_v<Options, HostLaunchOptions>) {
    if (options.placement) {
      options.placement->add_flags(table);
      table.add({.name = "initial-backup",
                 .group = "Clustering",
                 .help = "Directory of a backup from which a new cluster starts. Give the same "
                         "backup to every host in --initial-cluster."},
                config::bind_plain(options.member.initial_backup));
    }
  }
}

template <class Options>
std::optional<int> start_plain_program(
    Options& options,
    int argc,
    const char* const* argv,
    const std::function<void(config::OptionTable&)>& add_flags = {}) {
  const std::string path = argc > 0 ? *argv : "raftkit";
  const std::string version =
      format_text("{}.{}.{}", RAFTKIT_VERSION_MAJOR, RAFTKIT_VERSION_MINOR, RAFTKIT_VERSION_PATCH);
  config::Program program{path.substr(path.rfind('/') + 1), "raftkit " + version + "\n"};
  if constexpr (std::is_same_v<Options, HostLaunchOptions>) {
    program.has_backup_options = false;
    program.hidden_options = {"force-new-cluster", "log-storage", "initial-election-tick-advance"};
  }
  config::OptionTable table(std::move(program));
  add_raftkits_options(table, options);
  if (add_flags) add_flags(table);
  const ProgramStart start = start_program(table, options.member, argc, argv);
  if (start.log != nullptr) options.log_sink = start.log;
  return start.exit_status;
}

}  // namespace

ProgramStart start_program(const config::OptionTable& table,
                           const config::MemberOptions& member,
                           int argc,
                           const char* const* argv) {
  const auto outcome =
      config::parse(table, config::arguments_of(argc, argv), config::process_environment());
  if (const auto* stop = std::get_if<config::Stop>(&outcome)) return {nullptr, print(*stop)};
  ignore_signals_of_failed_writes();
  survive_reloads();
  let_signals_end_process_1();
  // A request for a backup must not kill a member that is still starting.
  if (!member.backup_file.empty()) (void)std::signal(SIGUSR1, SIG_IGN);
  auto log = logging::make_log_sink({member.log_level, member.log_outputs, member.logger});
  if (!log) return {nullptr, print(config::refusal(table.program(), log.error()))};
  const auto& run = std::get<config::Run>(outcome);
  config::log_notices(**log, run.notices);
  config::log_options(**log, table, run);
  return {*std::move(log)};
}

std::optional<int> start_program(LaunchOptions& options, int argc, const char* const* argv) {
  return start_plain_program(options, argc, argv);
}

std::optional<int> start_program(HostLaunchOptions& options, int argc, const char* const* argv) {
  return start_plain_program(options, argc, argv);
}

std::optional<int> start_program(LaunchOptions& options,
                                 int argc,
                                 const char* const* argv,
                                 const std::function<void(config::OptionTable&)>& add_flags) {
  return start_plain_program(options, argc, argv, add_flags);
}

std::optional<int> start_program(HostLaunchOptions& options,
                                 int argc,
                                 const char* const* argv,
                                 const std::function<void(config::OptionTable&)>& add_flags) {
  return start_plain_program(options, argc, argv, add_flags);
}

int report(LogSink& log, const Error& error) {
  log.log(LogLevel::error, "start_failed", error.message());
  return 1;
}

int run_until_signal(boost::asio::io_context& io, Instance& member, std::size_t threads) {
  const auto shutdown =
      std::make_shared<Shutdown<Node>>(io, member.node(), control::Control::of(member));
  const auto exit_status = std::make_shared<std::atomic<int>>(0);
  const Subscription subscription =
      member.node().subscribe(shutdown->strand, [shutdown, exit_status](const NodeStatus& status) {
        if (!status.failure) return;
        *exit_status = *status.failure == Errc::removed ? kRemovedExitStatus : 1;
        shutdown->begin();
      });
  std::optional<assembly::SignalBackups> backups;
  if (!member.backup_file().empty()) backups.emplace(io.get_executor(), member);
  shutdown->run_until_signal(threads);
  return *exit_status;
}

int run_until_signal(boost::asio::io_context& io, HostInstance& host, std::size_t threads) {
  const auto shutdown =
      std::make_shared<Shutdown<Host>>(io, host.host(), control::Control::of(host));
  poll_for_failure(shutdown);
  shutdown->run_until_signal(threads);
  return host.host().status().failure ? 1 : 0;
}

}  // namespace raftkit
