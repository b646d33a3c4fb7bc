// The counter of examples/counter on a Host, for upgrade_to_hosts.py.
//
// Each line on standard input gets one line as its reply:
//   NUMBER          adds the number in group 0, and prints the sum
//   NUMBER GROUP    does the same in another group
//   found GROUP     starts a new group on the founding hosts, and prints "ok"
#include <iostream>
#include <map>
#include <sstream>
#include <string>
#include <thread>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/use_future.hpp>

#include "raftkit/launch_host.hpp"
#include "raftkit/program.hpp"

namespace {

using boost::asio::use_future;
using raftkit::Bytes;
using raftkit::GroupId;
using raftkit::Result;

/// Its commands and snapshots are those of examples/counter.
class Counter final : public raftkit::StateMachine {
 public:
  void apply(std::span<const raftkit::Command> commands,
             raftkit::EntryId /*last*/,
             std::span<Bytes> results) override {
    for (std::size_t i = 0; i < commands.size(); ++i) {
      sum_ += std::stoll(std::string(commands[i].payload.view()));
      results[i] = Bytes::copy_of(std::to_string(sum_));
    }
  }
  Result<std::unique_ptr<raftkit::SnapshotSource>> capture(
      const raftkit::SnapshotMeta& meta) override {
    return make_snapshot_source(meta, Bytes::copy_of(std::to_string(sum_)));
  }
  Result<std::unique_ptr<raftkit::SnapshotSink>> restore(
      const raftkit::SnapshotMeta& /*meta*/) override {
    return raftkit::make_snapshot_sink([this](const std::string& content) {
      sum_ = std::stoll(content);
      return Result<void>();
    });
  }

 private:
  long long sum_ = 0;
};

class Counters {
 public:
  explicit Counters(raftkit::HostInstance& instance) : instance_(instance) {}

  Result<void> start(GroupId group, raftkit::MembershipPtr bootstrap) {
    raftkit::GroupOptions options = instance_.group_options();
    options.node.bootstrap = std::move(bootstrap);
    Replica& replica = replicas_[group];
    auto started =
        instance_.host().async_start_group(group, options, replica.counter, use_future).get();
    if (!started) return started.error();
    replica.node = *std::move(started);
    return {};
  }

  std::string reply_to(const std::string& line) {
    std::string word;
    GroupId group;
    std::istringstream(line) >> word >> group.value;
    if (word == "found") {
      const auto started = start(group, raftkit::founding_membership(instance_.founding_hosts()));
      return started ? "ok" : "failed: " + started.error().message();
    }
    const auto& node = replicas_[group].node;
    if (!node) return "failed: the group does not run here";
    try {
      return std::string(node->async_propose(Bytes::copy_of(word), use_future).get().result.view());
    } catch (const boost::system::system_error& failed) {
      return std::string("failed: ") + failed.what();
    }
  }

 private:
  struct Replica {
    Counter counter;
    std::unique_ptr<raftkit::Node> node;
  };

  raftkit::HostInstance& instance_;
  std::map<GroupId, Replica> replicas_;
};

int serve(Counters& counters, const raftkit::Host& host, raftkit::LogSink& log) {
  for (const GroupId group : host.stored_groups()) {
    const auto started = counters.start(group, nullptr);
    if (!started) return raftkit::report(log, started.error());
  }
  for (std::string line; std::getline(std::cin, line);)
    std::cout << counters.reply_to(line) << std::endl;
  return 0;
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): an exception should end the test's program
int main(int argc, char** argv) {
  raftkit::HostLaunchOptions options;
  raftkit::config::OptionTable table(
      {.name = "counter_host", .version_text = "counter_host 1\n", .has_backup_options = false});
  options.member.program_name = "counter";  // It adopts the directories of examples/counter.
  raftkit::config::add_member_options(table, options.member);
  const auto start = raftkit::start_program(table, options.member, argc, argv);
  if (start.exit_status) return *start.exit_status;
  options.log_sink = start.log;

  boost::asio::io_context io;
  const auto work = boost::asio::make_work_guard(io);
  const auto instance = raftkit::launch_host(io.get_executor(), options);
  if (!instance) return raftkit::report(*start.log, instance.error());
  std::thread network([&] { io.run(); });
  Counters counters(**instance);
  const int exit_status = serve(counters, (*instance)->host(), *start.log);
  (*instance)->host().async_stop(use_future).get();
  io.stop();
  network.join();
  return exit_status;
}
