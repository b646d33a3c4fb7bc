#include <algorithm>
#include <cstdio>
#include <system_error>

#include "raftkit/program.hpp"

#include "commands/snapshot_command.hpp"
#include "process/protobuf_log.hpp"
#include "server/data_directory.hpp"
#include "server/server.hpp"

namespace kvstore {

namespace {

/// The parser decides, because the word may be the value of another flag.
bool asks_for_help(const raftkit::config::OptionTable& table,
                   const std::vector<std::string>& arguments) {
  if (std::none_of(arguments.begin(), arguments.end(), is_help_flag)) return false;
  const auto outcome = raftkit::config::parse(table, arguments, {});
  const auto* const stop = std::get_if<raftkit::config::Stop>(&outcome);
  return stop != nullptr && stop->exit_status == 0 && !stop->standard_error.empty();
}

}  // namespace

int server_main(int argc, char** argv, const ReplicaFactory& make_replica) try {
  const auto arguments = raftkit::config::arguments_of(argc, argv);
  if (!arguments.empty() && arguments.front() == "snapshot")
    return run_snapshot_command(std::span(arguments).subspan(1));
  ServerOptions options;
  const auto table = make_option_table(options);
  if (asks_for_help(*table, arguments)) {
    const std::string usage = raftkit::config::usage_text(table->program());
    (void)std::fputs((usage + snapshot_commands_help()).c_str(), stderr);
    (void)std::fputs(raftkit::config::help_text(*table).c_str(), stdout);
    return 0;
  }
  const auto start = raftkit::start_program(*table, options.member, argc, argv);
  if (start.exit_status) return *start.exit_status;
  const ProtobufLog protobuf_log(start.log);
  if (auto prepared = prepare_data_directory(options.member, start.log); !prepared)
    return raftkit::report(*start.log, prepared.error());
  if (options.member.witness) return run_witness(options, start.log);
  return run_server(options, start.log, make_replica);
} catch (const std::system_error& error) {
  if (error.code() != std::errc::resource_unavailable_try_again) throw;
  (void)std::fputs(
      "kvstore: cannot start a thread; raise the limit of tasks (TasksMax, pids.max or ulimit -u) "
      "to at least 100\n",
      stderr);
  return 1;
}

}  // namespace kvstore
