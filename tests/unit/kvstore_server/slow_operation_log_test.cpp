// What took long is said in the log.
#include "metrics/slow_operation_log.hpp"

#include <catch2/catch.hpp>

#include "metrics/raft_metrics.hpp"
#include "support/log_lines.hpp"

namespace kvstore::test {

using Catch::Contains;
using raftkit::HistogramMetric;
using raftkit::test::Lines;
using std::chrono::milliseconds;

TEST_CASE("A batch that takes longer than it should is logged, and measured as before",
          "[kvstore][server]") {
  raftkit::Metrics metrics;
  const auto log = std::make_shared<Lines>();
  const auto sink = log_slow_batches(make_raft_metrics(metrics), metrics, milliseconds(100), log);

  sink->observe(HistogramMetric::apply, 0.1);
  sink->observe(HistogramMetric::log_write, 5);
  CHECK(log->size() == 0);

  sink->observe(HistogramMetric::apply, 0.25);
  CHECK(log->contain("slow_apply: applying a batch of commands took too long"));
  CHECK_THAT(metrics.text(), Contains("etcd_disk_wal_fsync_duration_seconds_count 1"));
  CHECK_THAT(metrics.text(), Contains("etcd_disk_wal_write_duration_seconds_count 1"));
  CHECK_THAT(metrics.text(), Contains("etcd_server_slow_apply_total 1"));
}

TEST_CASE("Of slow requests one in a second is logged, but for those that wait",
          "[kvstore][server]") {
  Methods methods;
  methods.add("/a.B/Fast", Rule::anyone, {.answer = [](const auto&, auto) {}});
  methods.add("/a.B/Other", Rule::anyone, {.answer = [](const auto&, auto) {}});
  methods.add("/a.B/Lock", Rule::anyone, {.answer = [](const auto&, auto) {}, .waits = true});
  const auto log = std::make_shared<Lines>();
  log_slow_calls(methods, milliseconds(300), log);

  CHECK(methods.find("/a.B/Lock")->observer == nullptr);
  CallObserver& observer = *methods.find("/a.B/Fast")->observer;
  observer.on_end(StatusCode::ok, milliseconds(300));
  CHECK(log->size() == 0);
  observer.on_end(StatusCode::ok, milliseconds(301));
  CHECK(log->contain("slow_request: /a.B/Fast took too long"));
  methods.find("/a.B/Other")->observer->on_end(StatusCode::ok, milliseconds(999));
  CHECK(log->size() == 1);
}

TEST_CASE("Without a limit nothing is slow", "[kvstore][server]") {
  Methods methods;
  methods.add("/a.B/Fast", Rule::anyone, {.answer = [](const auto&, auto) {}});
  log_slow_calls(methods, milliseconds(0), raftkit::null_log_sink());
  CHECK(methods.find("/a.B/Fast")->observer == nullptr);

  raftkit::Metrics metrics;
  const auto sink = make_raft_metrics(metrics);
  const auto log = std::make_shared<Lines>();
  log_slow_batches(sink, metrics, milliseconds(0), log)->observe(HistogramMetric::apply, 5);
  CHECK(log->size() == 0);
}

}  // namespace kvstore::test
