#include "prometheus/peer_sink.hpp"

#include <map>
#include <string>

#include "base/metric_series.hpp"

namespace raftkit {

namespace {

/// Owner: the transport's executor.
class PeerSink final : public PeerMetricsSink {
 public:
  PeerSink(Metrics& metrics, const PeerMetricNames& names, NodeId self, NodeId peer) {
    const auto labelled = [&](const PeerMetricName& name) {
      return base::series_of_peer(name, self, peer);
    };
    for (const auto& [counter, name] : names.counters)
      counters_[counter] = metrics.temporary_counter(labelled(name));
    if (names.active) active_ = metrics.temporary_gauge(labelled(*names.active));
    if (names.round_trip) {
      round_trip_ =
          metrics.temporary_histogram(labelled(*names.round_trip), base::round_trip_bounds());
    }
  }

  void add(PeerCounterMetric counter, std::uint64_t amount) override {
    const auto shown = counters_.find(counter);
    if (shown != counters_.end()) shown->second->Increment(static_cast<double>(amount));
  }
  void set_active(bool is_active) override {
    if (active_ != nullptr) active_->Set(is_active ? 1 : 0);
  }
  void observe_round_trip(double seconds) override {
    if (round_trip_ != nullptr) round_trip_->Observe(seconds);
  }

 private:
  std::map<PeerCounterMetric, std::shared_ptr<prometheus::Counter>> counters_;
  std::shared_ptr<prometheus::Gauge> active_;
  std::shared_ptr<prometheus::Histogram> round_trip_;
};

}  // namespace

std::unique_ptr<PeerMetricsSink> make_peer_sink(Metrics& metrics,
                                                const PeerMetricNames& names,
                                                NodeId self,
                                                NodeId peer) {
  return std::make_unique<PeerSink>(metrics, names, self, peer);
}

}  // namespace raftkit
