// The metrics of a program that has set none.
#include "control/own_metrics.hpp"

#include <sstream>

#include "raftkit/prometheus.hpp"

#include "unit/service/services.hpp"

namespace raftkit::test::own_metrics {

/// Returns the comments and the series, with one spelling for each number.
std::map<std::string, double> series_in(const std::string& text) {
  std::map<std::string, double> all;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (const std::size_t bound = line.find("le=\""); bound != std::string::npos) {
      const std::size_t length = line.find('"', bound + 4) - bound - 4;
      line.replace(bound + 4, length, std::to_string(std::stod(line.substr(bound + 4))));
    }
    const std::size_t end = line.starts_with('#') ? line.size() : line.rfind(' ');
    all[line.substr(0, end)] += end == line.size() ? 1 : std::stod(line.substr(end));
  }
  return all;
}

TEST_CASE("The status port's own metrics are those that raftkit::prometheus would export") {
  const bool is_host = GENERATE(false, true);
  const auto measure = [&](MetricsSink& sink) {
    sink.add(CounterMetric::repairs, 2);
    sink.set(GaugeMetric::term, 7);
    for (const double seconds : {0.0, 0.25, 0.5, 64.0})
      sink.observe(HistogramMetric::apply, seconds);
    if (is_host) sink.set_host_gauge(HostGaugeMetric::groups, 3);
    sink.open_peer(NodeId{1}, NodeId{2})->set_active(true);
    const auto third = sink.open_peer(NodeId{1}, NodeId{3});
    const auto fourth = sink.open_peer(NodeId{1}, NodeId{4});
    third->add(PeerCounterMetric::sent_bytes, 100);
    third->observe_round_trip(0.125);
    fourth->set_active(true);
    return series_in(sink.prometheus_text());
  };
  Metrics registry;

  const auto own = measure(*control::make_own_metrics());

  CHECK(own == measure(*registry.make_sink("raftkit")));
  CHECK(own.at("raftkit_raft_apply_seconds_sum") == 64.75);
}

}  // namespace raftkit::test::own_metrics
