// The metrics of a host, which are the sums over its groups.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "raftkit/metrics_sink.hpp"

namespace raftkit::hub {

using Gauges = std::array<std::uint64_t, kGaugeMetrics.size()>;

/// Owner: hub.
struct MetricSums {
  MetricsSink& sink;
  Gauges gauges = {};

  [[nodiscard]] std::uint64_t sum(GaugeMetric gauge) const {
    return gauges.at(static_cast<std::size_t>(gauge));
  }
};

/// The sink of one group's driver. Owner: hub.
class GroupMetrics final : public MetricsSink {
 public:
  explicit GroupMetrics(MetricSums& sums) : sums_(sums) {}

  void add(CounterMetric counter, std::uint64_t amount) override {
    sums_.sink.add(counter, amount);
  }
  void set(GaugeMetric gauge, std::uint64_t value) override {
    const auto at = static_cast<std::size_t>(gauge);
    std::uint64_t& sum = sums_.gauges.at(at);
    sum += value - std::exchange(own_.at(at), value);
    sums_.sink.set(gauge, sum);
  }
  void observe(HistogramMetric histogram, double seconds) override {
    sums_.sink.observe(histogram, seconds);
  }

  /// Takes this group out of the sums.
  void withdraw() {
    for (const GaugeMetric gauge : kGaugeMetrics)
      set(gauge, 0);
  }

 private:
  MetricSums& sums_;
  Gauges own_ = {};
};

}  // namespace raftkit::hub
