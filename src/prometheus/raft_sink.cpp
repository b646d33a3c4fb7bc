// What raftkit measures, as figures for Prometheus.
#include <array>
#include <mutex>

#include "raftkit/prometheus.hpp"

#include "base/metric_series.hpp"
#include "prometheus/peer_sink.hpp"

namespace raftkit {

namespace {

/// The figure that belongs to each metric, or null. Metrics are numbered from 0 on.
template <class Figure, std::size_t Count>
using Figures = std::array<Figure*, Count>;

template <class Metric>
std::size_t place(Metric metric) {
  return static_cast<std::size_t>(metric);
}

/// Thread-safe.
class RaftSink final : public MetricsSink {
 public:
  RaftSink(Metrics& metrics, const RaftMetricNames& names)
      : metrics_(metrics), peer_names_(names.peers), host_names_(names.host_gauges) {
    for (const auto& [counter, name] : names.counters)
      counters_.at(place(counter)) = &metrics.counter(name);
    for (const auto& [counter, name] : names.counters_as_gauges)
      sums_.at(place(counter)) = &metrics.gauge(name);
    for (const auto& [gauge, name] : names.gauges)
      gauges_.at(place(gauge)) = &metrics.gauge(name);
    for (const auto& [histogram, name] : names.histograms) {
      const auto bounds = names.bounds.find(histogram);
      histograms_.at(place(histogram)) = &metrics.histogram(
          name, bounds == names.bounds.end() ? base::latency_bounds() : bounds->second);
    }
  }

  std::string prometheus_text() override { return metrics_.text(); }
  void add(CounterMetric counter, std::uint64_t amount) override {
    const auto value = static_cast<double>(amount);
    if (auto* const shown = counters_.at(place(counter))) shown->Increment(value);
    if (auto* const shown = sums_.at(place(counter))) shown->Increment(value);
  }
  void set(GaugeMetric gauge, std::uint64_t value) override {
    if (auto* const shown = gauges_.at(place(gauge))) shown->Set(static_cast<double>(value));
  }
  void observe(HistogramMetric histogram, double seconds) override {
    if (auto* const shown = histograms_.at(place(histogram))) shown->Observe(seconds);
  }
  std::unique_ptr<PeerMetricsSink> open_peer(NodeId self, NodeId peer) override {
    return make_peer_sink(metrics_, peer_names_, self, peer);
  }
  void set_host_gauge(HostGaugeMetric gauge, std::uint64_t value) override {
    // A host reports only changes, so the gauges that are still 0 must appear with the first one.
    std::call_once(host_reported_, [this] {
      for (const auto& [metric, name] : host_names_)
        host_gauges_.at(place(metric)) = &metrics_.gauge(name);
    });
    if (auto* const shown = host_gauges_.at(place(gauge))) shown->Set(static_cast<double>(value));
  }

 private:
  Metrics& metrics_;
  const PeerMetricNames peer_names_;
  const std::map<HostGaugeMetric, MetricName> host_names_;
  std::once_flag host_reported_;
  Figures<prometheus::Gauge, kHostGaugeMetrics.size()> host_gauges_{};
  Figures<prometheus::Counter, kCounterMetrics.size()> counters_{};
  Figures<prometheus::Gauge, kCounterMetrics.size()> sums_{};
  Figures<prometheus::Gauge, kGaugeMetrics.size()> gauges_{};
  Figures<prometheus::Histogram, kHistogramMetrics.size()> histograms_{};
};

}  // namespace

std::shared_ptr<MetricsSink> Metrics::make_sink(const RaftMetricNames& names) {
  return std::make_shared<RaftSink>(*this, names);
}

}  // namespace raftkit
