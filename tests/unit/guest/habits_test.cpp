// An application with habits of its own, to which raftkit must adapt. asio_macros.sh has one more.
#include <cstdio>
#include <sys/resource.h>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/bind_executor.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context_strand.hpp>
#include <boost/asio/strand.hpp>
#include <boost/version.hpp>
#if BOOST_VERSION >= 108600
#include <boost/asio/any_completion_handler.hpp>
#include <boost/asio/cancel_after.hpp>
#include <boost/asio/deferred.hpp>
#endif

#include "raftkit/launch_host.hpp"
#include "raftkit/program.hpp"
#include "raftkit/prometheus.hpp"
#include "raftkit/retry.hpp"
#include "raftkit/tcp_transport.hpp"

#include "unit/service/services.hpp"

raftkit::error_code place_order();

namespace raftkit::test::habits {

namespace asio = boost::asio;

std::size_t descriptors_of_a_child() {
  // NOLINTNEXTLINE(cert-env33-c): this is the habit
  std::FILE* child = ::popen("ls /dev/fd", "r");
  REQUIRE(child != nullptr);
  std::size_t lines = 0;
  for (int next = 0; next != EOF; next = std::fgetc(child))
    lines += next == '\n' ? 1 : 0;
  REQUIRE(::pclose(child) == 0);
  return lines;
}

TEST_CASE("A child process inherits no descriptor of a member") {
  Services services(2);
  const std::size_t before = descriptors_of_a_child();
  LaunchOptions on_leveldb = services.member(1);
  on_leveldb.member.log_storage = config::LogStorageKind::leveldb;

  services.start(0);
  ask(services.start(1, on_leveldb), "a");

  CHECK(descriptors_of_a_child() == before);
}

#ifndef __SANITIZE_ADDRESS__  // The checks of that preset need descriptors of their own.
TEST_CASE("A process without a free descriptor gets errors, and no exception") {
  const Services services(1);
  const LaunchOptions member = services.member(0);
  const HostLaunchOptions host = services.host(0);
  const std::vector<std::string> urls = {services.places.url(0)};
  asio::io_context io;
  rlimit usual{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &usual) == 0);
  const rlimit none{0, usual.rlim_max};
  const auto restore = [](const rlimit* limit) { ::setrlimit(RLIMIT_NOFILE, limit); };
  const std::unique_ptr<const rlimit, decltype(restore)> restorer(&usual, restore);

  REQUIRE(::setrlimit(RLIMIT_NOFILE, &none) == 0);

  CHECK_FALSE(listen(io.get_executor(), member.member.listen_peer_urls.front()));
  CHECK_FALSE(fetch_members(urls, std::chrono::milliseconds(100)));
  CHECK_FALSE(launch(io.get_executor(), member));
  CHECK_FALSE(launch_host(io.get_executor(), host));
  CHECK_FALSE(Service::start(member));
}
#endif

TEST_CASE("An error from a library with hidden symbols compares equal") {
  CHECK(place_order() == Errc::no_leader);
  CHECK(may_retry(place_order()));
}

TEST_CASE("Any name of a service is a prefix for its metrics") {
  Metrics metrics;
  Services services(1);
  LaunchOptions options = services.member(0);
  options.metrics = metrics.make_sink("1st-service");
  metrics.counter({"own-name", "", {{"own-label", "a"}}}, [] { return 1.0; });
  metrics.histogram({"own-name", "", {{"le", "a"}}}, {2, 1, 1}).Observe(1);

  ask(services.start(0, options), "a");

  CHECK(metrics.text().find("x1st_service_raft_leader_changes_total") != std::string::npos);
  CHECK(metrics.text().find("own-") == std::string::npos);
}

TEST_CASE("A call takes the tokens and executors that a timer takes") {
  asio::io_context io;
  asio::io_context::strand old_strand(io);
  const auto strand = asio::make_strand(io);
  std::atomic<int> waiting = 0;
  Services services(1);
  const auto node = services.start(0).node();
  const auto on = [&](const auto& executor) {
    ++waiting;
    return asio::bind_executor(executor, [&, executor](error_code failed, Index) {
      if (!failed && executor.running_in_this_thread()) --waiting;
    });
  };

  node->async_read_index(on(old_strand));
  node->async_read_index(with_limits({kPatience}, on(old_strand)));
  node->async_read_index(on(strand));
  node->async_read_index(asio::detached);
  ++waiting;
  node->async_read_index(
      asio::bind_executor(asio::system_executor(), [&](error_code, Index) { --waiting; }));
  get(node->async_read_index(asio::use_future));
#if BOOST_VERSION >= 108600
  node->async_read_index(asio::deferred)(on(strand));
  node->async_read_index(asio::cancel_after(kPatience, on(strand)));
  node->async_read_index(asio::any_completion_handler<void(error_code, Index)>(on(strand)));
#endif
  io.run();  // Each call keeps it busy.

  wait_until([&] { return waiting == 0; });
}

}  // namespace raftkit::test::habits
