// The rest of a main function around launch().
#include "raftkit/program.hpp"

#include <csignal>
#include <fstream>
#include <iterator>

#include "raftkit/prometheus.hpp"

#include "unit/runtime/alone.hpp"

namespace raftkit::program_test {

using Catch::Contains;
using test::Alone;

namespace {

ProgramStart start_with(const std::vector<const char*>& arguments) {
  config::MemberOptions member;
  config::OptionTable table({.name = "example", .version_text = "example 1\n"});
  config::add_member_options(table, member);
  return start_program(table, member, static_cast<int>(arguments.size()), arguments.data());
}

}  // namespace

TEST_CASE("A program begins with a log, or ends as etcd does", "[runtime]") {
  CHECK(start_with({"example", "--version"}).exit_status == 0);
  CHECK(start_with({"example", "--no-such-flag"}).exit_status == 2);
  CHECK(start_with({"example", "--log-level=loud"}).exit_status == 1);

  const test::TemporaryDirectory directory;
  const std::string file = directory / "log";
  const auto start =
      start_with({"example", "--name=a", "--logger=zap", ("--log-outputs=" + file).c_str()});
  CHECK_FALSE(start.exit_status);
  REQUIRE(start.log != nullptr);
  CHECK(report(*start.log, Error(Errc::io_error, "no disk")) == 1);
  std::ifstream in(file);
  const std::string lines{std::istreambuf_iterator<char>(in), {}};
  CHECK_THAT(lines, Contains("no disk") && Contains(R"("name":"name","value":"a")"));
}

TEST_CASE("A port for clients is bound, or it is said which option is wrong and why", "[runtime]") {
  boost::asio::io_context io;
  auto port = listen(io.get_executor(), config::Url::parse("http://localhost:0").value());
  REQUIRE(port);
  const auto taken =
      config::Url::parse("http://127.0.0.1:" + std::to_string(port->local_endpoint().port()));
  const auto refused = listen(io.get_executor(), taken.value());
  REQUIRE_FALSE(refused);
  CHECK_THAT(refused.error().message(),
             Contains("--listen-client-urls: " + taken->text() +
                      ": address already in use: another process listens"));
}

TEST_CASE("A signal stops the member, and then the program", "[runtime]") {
  const Alone alone;
  boost::asio::io_context io;
  const auto instance = launch(io.get_executor(), alone.options());
  REQUIRE(instance);
  Node& node = (*instance)->node();
  error_code last;
  node.async_propose(Bytes::copy_of("a"), [&](error_code failed, const ProposeResult&) {
    CHECK_FALSE(failed);
    CHECK(std::raise(SIGTERM) == 0);
  });
  CHECK(run_until_signal(io, **instance) == 0);
  io.restart();
  node.async_propose(Bytes::copy_of("b"),
                     [&](error_code failed, const ProposeResult&) { last = failed; });
  io.poll();
  CHECK(last == Errc::stopped);
}

TEST_CASE("A member that fails ends the program with a status of its own", "[runtime]") {
  const Alone alone;
  boost::asio::io_context io;
  LaunchOptions options = alone.options();
  options.state_machine = [](const StateMachineHome&) {
    return std::make_unique<test::ThrowingMachine>();
  };
  const auto instance = launch(io.get_executor(), options);
  REQUIRE(instance);
  (*instance)->node().async_propose(Bytes::copy_of("a"), [](error_code, const ProposeResult&) {});
  CHECK(run_until_signal(io, **instance) == 1);
}

TEST_CASE("Prometheus is shown all that raftkit measures", "[runtime]") {
  Metrics metrics;
  const auto sink = metrics.make_sink("jobs");
  sink->add(CounterMetric::log_syncs, 3);
  sink->set(GaugeMetric::term, 7);
  sink->observe(HistogramMetric::apply, 0.00015);
  const std::string text = metrics.text();
  CHECK_THAT(text,
             Contains("# TYPE jobs_raft_log_syncs_total counter\njobs_raft_log_syncs_total 3"));
  CHECK_THAT(text, Contains("\njobs_raft_term 7"));
  CHECK_THAT(text, Contains(R"(jobs_raft_apply_seconds_bucket{le="0.0001"} 0)"));
  CHECK_THAT(text, Contains(R"(jobs_raft_apply_seconds_bucket{le="0.0002"} 1)"));
}

TEST_CASE("Each metric that has a name is listed, and shown", "[runtime]") {
  Metrics metrics;
  const auto sink = metrics.make_sink("jobs");
  const std::string text = metrics.text();
  for (const CounterMetric counter : kCounterMetrics)
    CHECK_THAT(text, Contains("\njobs_raft_" + std::string(to_string(counter)) + "_total "));
  CHECK(to_string(static_cast<CounterMetric>(kCounterMetrics.size())) == "unknown");
  CHECK(to_string(static_cast<GaugeMetric>(kGaugeMetrics.size())) == "unknown");
  CHECK(to_string(static_cast<HistogramMetric>(kHistogramMetrics.size())) == "unknown");
}

}  // namespace raftkit::program_test
