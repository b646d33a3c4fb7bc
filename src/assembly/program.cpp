#include "raftkit/program.hpp"

#include <atomic>
#include <csignal>
#include <cstdio>
#include <optional>

#include <boost/asio/post.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/strand.hpp>

#include "raftkit/logging.hpp"

#include "assembly/signal_backups.hpp"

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

}  // namespace

ProgramStart start_program(const config::OptionTable& table,
                           const config::MemberOptions& member,
                           int argc,
                           const char* const* argv) {
  const auto outcome =
      config::parse(table, config::arguments_of(argc, argv), config::process_environment());
  if (const auto* stop = std::get_if<config::Stop>(&outcome)) return {nullptr, print(*stop)};
  ignore_signals_of_failed_writes();
  // A request for a backup must not kill a member that is still starting.
  if (!member.backup_file.empty()) (void)std::signal(SIGUSR1, SIG_IGN);
  auto log = logging::make_log_sink({member.log_level, member.log_outputs, member.logger});
  if (!log) return {nullptr, print(config::refusal(table.program(), log.error()))};
  const auto& run = std::get<config::Run>(outcome);
  config::log_notices(**log, run.notices);
  config::log_options(**log, table, run);
  return {*std::move(log)};
}

int report(LogSink& log, const Error& error) {
  log.log(LogLevel::error, "start_failed", error.message());
  return 1;
}

int run_until_signal(boost::asio::io_context& io, Instance& member) {
  // Not on the stack: another thread that runs `io` may be about to call the observer when this
  // function returns.
  struct Ending {
    std::atomic<bool> has_begun = false;
    std::atomic<int> exit_status = 0;
  };
  const auto ending = std::make_shared<Ending>();
  const auto stop = [ending, &io, &member] {
    if (ending->has_begun.exchange(true)) return;
    // What waited at the member has its answer now, and may be about to pass it on.
    member.node().async_stop([&io](error_code) { boost::asio::post(io, [&io] { io.stop(); }); });
  };
  const auto strand = boost::asio::make_strand(io);
  const Subscription subscription =
      member.node().subscribe(strand, [ending, stop](const NodeStatus& status) {
        if (!status.failure) return;
        ending->exit_status = *status.failure == Errc::removed ? kRemovedExitStatus : 1;
        stop();
      });
  boost::asio::signal_set signals(strand, SIGINT, SIGTERM);
  signals.async_wait([stop](error_code cancelled, int) {
    if (!cancelled) stop();
  });
  std::optional<assembly::SignalBackups> backups;
  if (!member.backup_file().empty()) backups.emplace(io.get_executor(), member);
  io.run();
  return ending->exit_status;
}

}  // namespace raftkit
