// A host as a program: signals, the exit status, and advice to operators.
#include <atomic>
#include <csignal>
#include <future>
#include <latch>

#include "raftkit/program.hpp"

#include "testing/disk/faulty_disk.hpp"
#include "unit/launch_host/hosts.hpp"

namespace raftkit::launch_host_test {

namespace {

/// A host whose io_context the test runs itself.
struct HostProgram {
  HostProgram() {
    HostLaunchOptions options = hosts.options(0);
    options.disk = &disk;
    instance = launch_host(io.get_executor(), options).value();
  }

  /// Founds a group, proposes a command, and then raises SIGTERM.
  int run(StateMachine& machine) {
    GroupOptions options = instance->group_options();
    options.node.bootstrap = founding_membership(instance->founding_hosts());
    const auto on_started = [this](Result<std::unique_ptr<Node>> started) {
      if (!started) return;
      node = *std::move(started);
      node->async_propose(Bytes::copy_of("a"), [](error_code, const ProposeResult&) {
        CHECK(std::raise(SIGTERM) == 0);
      });
    };
    instance->host().async_start_group(GroupId{1}, options, machine, on_started);
    return run_until_signal(io, *instance);
  }

  Hosts hosts{1};
  testing::FaultyDisk disk{storage::posix_disk()};
  boost::asio::io_context io;
  std::unique_ptr<HostInstance> instance;
  std::unique_ptr<Node> node;
};

}  // namespace

TEST_CASE("A signal stops a host with its groups, and then the program") {
  Machine machine;
  HostProgram program;

  CHECK(program.run(machine) == 0);

  error_code last;
  program.node->async_read_index([&](error_code failed, Index) { last = failed; });
  program.io.restart();
  program.io.poll();
  CHECK(last == Errc::stopped);
}

TEST_CASE("A program runs its handlers on as many threads as it asks for") {
  HostProgram program;
  std::latch together(3);
  for (int handler = 0; handler < 2; ++handler)
    boost::asio::post(program.io, [&] { together.arrive_and_wait(); });
  boost::asio::post(program.io, [&] {
    together.arrive_and_wait();
    static_cast<void>(std::raise(SIGTERM));
  });

  CHECK(run_until_signal(program.io, *program.instance, 3) == 0);
}

TEST_CASE("A group that fails is no failure of its host's program") {
  test::ThrowingMachine machine;
  HostProgram program;

  CHECK(program.run(machine) == 0);
  CHECK(program.node->status().failure.has_value());
}

TEST_CASE("A failure of the log ends a host's program, even if no group runs") {
  Machine machine;
  HostProgram program;
  program.disk.set({.lasts = true, .path = "/wal/"});

  CHECK(program.run(machine) == 1);
  CHECK(program.node == nullptr);
}

TEST_CASE("A host's advice names the program's administration tool") {
  Hosts hosts(2);
  const auto sink = std::make_shared<test::Lines>();
  HostLaunchOptions advising = hosts.options(0);
  advising.admin_tool = "shardctl";
  advising.log_sink = sink;
  HostLaunchOptions unreachable = hosts.options(1);
  unreachable.member.listen_peer_urls = config::parse_url_list(hosts.urls[2]).value();

  require_done(hosts.try_start(0, advising));
  require_done(hosts.try_start(1, unreachable));
  hosts.found(0, 1);
  hosts.found(1, 1);

  test::wait_until([&] { return sink->has("peer_not_reached"); });
  CHECK_THAT(sink->of("peer_not_reached").front().text, Catch::Contains("shardctl member update"));
}

}  // namespace raftkit::launch_host_test
