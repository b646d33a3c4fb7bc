#include "runtime/guarded_metrics.hpp"

#include <cstdint>
#include <utility>

#include "base/no_throw.hpp"

namespace raftkit::runtime {

namespace {

class GuardedPeerMetrics final : public PeerMetricsSink {
 public:
  explicit GuardedPeerMetrics(std::unique_ptr<PeerMetricsSink> sink) : sink_(std::move(sink)) {}

  void add(PeerCounterMetric counter, std::uint64_t amount) override {
    base::ignore_exceptions([&] { sink_->add(counter, amount); });
  }
  void set_active(bool is_active) override {
    base::ignore_exceptions([&] { sink_->set_active(is_active); });
  }
  void observe_round_trip(double seconds) override {
    base::ignore_exceptions([&] { sink_->observe_round_trip(seconds); });
  }

 private:
  std::unique_ptr<PeerMetricsSink> sink_;
};

class GuardedMetrics final : public MetricsSink {
 public:
  explicit GuardedMetrics(std::shared_ptr<MetricsSink> sink) : sink_(std::move(sink)) {}

  void add(CounterMetric counter, std::uint64_t amount) override {
    forward([&] { sink_->add(counter, amount); });
  }
  void set(GaugeMetric gauge, std::uint64_t value) override {
    forward([&] { sink_->set(gauge, value); });
  }
  void observe(HistogramMetric histogram, double seconds) override {
    forward([&] { sink_->observe(histogram, seconds); });
  }
  void set_host_gauge(HostGaugeMetric gauge, std::uint64_t value) override {
    forward([&] { sink_->set_host_gauge(gauge, value); });
  }
  std::string prometheus_text() override {
    return sink_ == nullptr ? "" : sink_->prometheus_text();
  }
  std::unique_ptr<PeerMetricsSink> open_peer(NodeId self, NodeId peer) override {
    std::unique_ptr<PeerMetricsSink> opened;
    forward([&] { opened = sink_->open_peer(self, peer); });
    if (opened == nullptr) return nullptr;
    return std::make_unique<GuardedPeerMetrics>(std::move(opened));
  }

 private:
  template <class Call>
  void forward(const Call& call) {
    if (sink_ != nullptr) base::ignore_exceptions(call);
  }

  std::shared_ptr<MetricsSink> sink_;
};

}  // namespace

std::shared_ptr<MetricsSink> guard_metrics(std::shared_ptr<MetricsSink> sink) {
  return std::make_shared<GuardedMetrics>(std::move(sink));
}

}  // namespace raftkit::runtime
