// The metrics that dashboards and alerts made for etcd query.
#include <fstream>
#include <iterator>
#include <regex>
#include <set>

#include <catch2/catch.hpp>

#include "metrics/call_metrics.hpp"
#include "metrics/member_metrics.hpp"
#include "metrics/process_metrics.hpp"
#include "metrics/raft_metrics.hpp"
#include "quiet_member.hpp"

namespace kvstore::test {

namespace {

using Catch::Contains;

double seven() {
  return 7;
}

/// With everything set.
MetricSources all_sources() {
  return {seven,
          seven,
          seven,
          seven,
          seven,
          seven,
          seven,
          seven,
          seven,
          seven,
          seven,
          seven,
          seven,
          seven,
          seven};
}

/// What /metrics can show.
struct AllMetrics : QuietMember {
  raftkit::Metrics metrics;
  std::shared_ptr<raftkit::MetricsSink> raft = make_raft_metrics(metrics);
  std::unique_ptr<raftkit::PeerMetricsSink> peer =
      raft->open_peer(raftkit::NodeId{0xab}, raftkit::NodeId{0xcd});
  Methods methods;

  AllMetrics() {
    methods.add("/etcdserverpb.KV/Put", Rule::anyone, {});
    methods.add("/etcdserverpb.Watch/Watch", Rule::anyone, {});
    count_calls(methods, metrics);
    add_process_metrics(metrics);
    add_member_metrics(metrics, context);
    add_metric_sources(metrics, all_sources());
  }
};

std::set<std::string> words_in(const std::string& text, const std::string& pattern) {
  const std::regex word(pattern);
  std::set<std::string> words;
  for (std::sregex_iterator found(text.begin(), text.end(), word), end; found != end; ++found)
    words.insert((*found)[1]);
  return words;
}

std::string dashboard() {
  std::ifstream file(KVSTORE_DIRECTORY "/deploy/grafana.json");
  const std::string text{std::istreambuf_iterator<char>(file), {}};
  return std::regex_replace(text, std::regex("by \\([^)]*\\)"), "");  // these are labels
}

}  // namespace

TEST_CASE("What raftkit measures has etcd's names and buckets", "[kvstore][metrics]") {
  raftkit::Metrics metrics;
  const auto raft = make_raft_metrics(metrics);
  raft->set(raftkit::GaugeMetric::has_leader, 1);
  raft->add(raftkit::CounterMetric::leader_changes, 2);
  raft->observe(raftkit::HistogramMetric::log_write, 0.003);
  const std::string text = metrics.text();
  CHECK_THAT(text, Contains("\netcd_server_has_leader 1"));
  CHECK_THAT(text,
             Contains("# TYPE etcd_server_leader_changes_seen_total counter\n"
                      "etcd_server_leader_changes_seen_total 2"));
  CHECK_THAT(text, Contains(R"(etcd_disk_wal_fsync_duration_seconds_bucket{le="0.002"} 0)"));
  CHECK_THAT(text, Contains(R"(etcd_disk_wal_fsync_duration_seconds_bucket{le="0.004"} 1)"));
  CHECK_THAT(text, Contains(R"(etcd_disk_wal_fsync_duration_seconds_bucket{le="8.192"} 1)"));
}

TEST_CASE("The metrics of a peer have etcd's names and labels", "[kvstore][metrics]") {
  using Counter = raftkit::PeerCounterMetric;
  AllMetrics all;
  all.peer->add(Counter::sent_bytes, 1);
  all.peer->add(Counter::received_bytes, 2);
  all.peer->add(Counter::send_failures, 3);
  all.peer->add(Counter::receive_failures, 4);
  all.peer->add(Counter::disconnections, 5);
  all.peer->set_active(true);
  all.peer->observe_round_trip(0.0003);
  const std::string text = all.metrics.text();
  for (const char* line : {R"(peer_sent_bytes_total{To="cd"} 1)",
                           R"(peer_received_bytes_total{From="cd"} 2)",
                           R"(peer_sent_failures_total{To="cd"} 3)",
                           R"(peer_received_failures_total{From="cd"} 4)",
                           R"(disconnected_peers_total{Local="ab",Remote="cd"} 5)",
                           R"(active_peers{Local="ab",Remote="cd"} 1)",
                           R"(peer_round_trip_time_seconds_bucket{To="cd",le="0.0002"} 0)",
                           R"(peer_round_trip_time_seconds_bucket{To="cd",le="0.0004"} 1)"})
    CHECK_THAT(text, Contains(std::string("\netcd_network_") + line));
}

TEST_CASE("The series of a peer go with the last node that has it", "[kvstore][metrics]") {
  AllMetrics all;
  auto of_another = all.raft->open_peer(raftkit::NodeId{0xef}, raftkit::NodeId{0xcd});
  all.peer.reset();
  of_another->add(raftkit::PeerCounterMetric::sent_bytes, 1);
  CHECK_THAT(all.metrics.text(), Contains(R"(etcd_network_peer_sent_bytes_total{To="cd"} 1)"));
  of_another.reset();
  CHECK_THAT(all.metrics.text(), !Contains(R"("cd")"));
}

TEST_CASE("Dashboards for older versions of etcd find their names", "[kvstore][metrics]") {
  const std::string text = AllMetrics().metrics.text();
  CHECK_THAT(text, Contains("\netcd_debugging_mvcc_db_total_size_in_bytes "));
  CHECK_THAT(text, Contains("\netcd_debugging_mvcc_put_total 7"));
}

TEST_CASE("A figure is asked for whenever the metrics are read", "[kvstore][metrics]") {
  raftkit::Metrics metrics;
  double total = 1;
  metrics.counter({"a_total", "help"}, [&] { return total; });
  metrics.gauge({"b", "help"}, nullptr);
  CHECK_THAT(metrics.text(), Contains("\na_total 1"));
  total = 5;
  CHECK_THAT(metrics.text(), Contains("\na_total 5"));
  CHECK_THAT(metrics.text(), !Contains("\nb "));
}

TEST_CASE("Calls are counted by method and by how they end", "[kvstore][metrics]") {
  AllMetrics all;
  {
    ObservedCall call;
    call.start(all.methods.find("/etcdserverpb.KV/Put")->observer.get());
    call.received(100);
    call.end(StatusCode::unavailable);
    ObservedCall gone;
    gone.start(all.methods.find("/etcdserverpb.Watch/Watch")->observer.get());
    gone.end(StatusCode::cancelled);
  }
  const std::string text = all.metrics.text();
  const std::string put = R"(grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} )";
  CHECK_THAT(text, Contains("grpc_server_started_total{" + put + "1"));
  CHECK_THAT(text, Contains(R"(grpc_server_handled_total{grpc_code="Unavailable",)" + put + "1"));
  CHECK_THAT(text, Contains(R"(grpc_server_handled_total{grpc_code="OK",)" + put + "0"));
  CHECK_THAT(text,
             Contains(R"({grpc_code="Canceled",grpc_method="Watch",)"
                      R"(grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"} 1)"));
  CHECK_THAT(text, Contains("etcd_network_client_grpc_received_bytes_total 100"));
}

TEST_CASE("A member shows its identity and its store", "[kvstore][metrics]") {
  AllMetrics all;
  must(all.machine.put("a", "1"));
  const std::string text = all.metrics.text();
  CHECK_THAT(text, Contains(R"(etcd_server_id{server_id="ab"} 1)"));
  CHECK_THAT(text, Contains(R"(etcd_cluster_version{cluster_version="3.4"} 1)"));
  CHECK_THAT(text, Contains("\netcd_debugging_mvcc_keys_total 1"));
  CHECK_THAT(text, Contains("\netcd_debugging_mvcc_current_revision 2"));
  CHECK_THAT(text, Contains("\netcd_debugging_mvcc_watcher_total 7"));
}

TEST_CASE("The dashboard shows nothing that is not there", "[kvstore][metrics]") {
  const std::set<std::string> shown =
      words_in(dashboard(), "\\b((?:etcd|grpc|process|os)_[a-z_]+)(?=[{\\[) ])");
  const std::set<std::string> there = words_in(AllMetrics().metrics.text(), "\n([a-z_]+)[{ ]");
  CHECK(shown.size() > 20);
  for (const std::string& name : shown) {
    CAPTURE(name);
    CHECK(there.count(name) == 1);
  }
}

}  // namespace kvstore::test
