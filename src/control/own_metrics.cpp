#include "control/own_metrics.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "base/metric_series.hpp"

namespace raftkit::control {

namespace {

/// One counter, gauge or histogram. Its name and labels need no escaping. Thread-safe.
class Series {
 public:
  Series(MetricName name, const char* type, std::vector<double> bounds = {})
      : name_(std::move(name)),
        type_(type),
        bounds_(std::move(bounds)),
        counts_(bounds_.size() + 1) {}

  void add(std::uint64_t amount) { counts_.front() += amount; }
  void set(std::uint64_t value) { counts_.front() = value; }
  void observe(double seconds) {
    ++counts_.at(
        static_cast<std::size_t>(std::ranges::lower_bound(bounds_, seconds) - bounds_.begin()));
    nanoseconds_ += static_cast<std::uint64_t>(seconds * kNanosecondsPerSecond);
  }

  /// Appends its lines to the text of its metric.
  void print(std::map<std::string, std::string>& metrics) const {
    std::string& text = metrics[name_.name];
    if (text.empty())
      text =
          "# HELP " + name_.name + " " + name_.help + "\n# TYPE " + name_.name + " " + type_ + "\n";
    if (bounds_.empty()) {
      text += line("", std::to_string(counts_.front()));
      return;
    }
    std::uint64_t count = 0;
    for (std::size_t at = 0; at < counts_.size(); ++at) {
      count += counts_[at];
      text += line(
          "_bucket", std::to_string(count), at < bounds_.size() ? decimal(bounds_[at]) : "+Inf");
    }
    text += line("_count", std::to_string(count));
    text += line("_sum", decimal(static_cast<double>(nanoseconds_) / kNanosecondsPerSecond));
  }

 private:
  static constexpr double kNanosecondsPerSecond = 1e9;

  static std::string decimal(double number) {
    std::array<char, 64> text{};
    const auto end =
        std::to_chars(text.data(), std::to_address(text.end()), number, std::chars_format::general);
    return {text.data(), end.ptr};
  }

  [[nodiscard]] std::string line(const char* suffix,
                                 const std::string& value,
                                 const std::string& bound = {}) const {
    std::vector<std::pair<std::string, std::string>> labels(std::from_range, name_.labels);
    if (!bound.empty()) labels.emplace_back("le", bound);
    std::string text = name_.name + suffix;
    for (char before = '{'; const auto& [label, word] : labels)
      text.append(1, std::exchange(before, ','))
          .append(label)
          .append("=\"")
          .append(word)
          .append("\"");
    return text + (labels.empty() ? " " : "} ") + value + "\n";
  }

  const MetricName name_;
  const char* const type_;
  const std::vector<double> bounds_;
  std::vector<std::atomic<std::uint64_t>> counts_;  // of each bucket, or the only value
  std::atomic<std::uint64_t> nanoseconds_ = 0;
};

template <class Metric>
using SeriesOf = std::map<Metric, Series>;

template <class Metric>
void print_all(const SeriesOf<Metric>& all, std::map<std::string, std::string>& metrics) {
  for (const auto& [metric, series] : all)
    series.print(metrics);
}

/// Thread-safe.
struct PeerSeries {
  PeerSeries(const PeerMetricNames& names, NodeId self, NodeId peer)
      : active(base::series_of_peer(names.active.value(), self, peer), "gauge"),
        round_trip(base::series_of_peer(names.round_trip.value(), self, peer),
                   "histogram",
                   base::round_trip_bounds()) {
    for (const auto& [counter, name] : names.counters)
      counters.try_emplace(counter, base::series_of_peer(name, self, peer), "counter");
  }

  SeriesOf<PeerCounterMetric> counters;
  Series active;
  Series round_trip;
};

class OwnPeerSink final : public PeerMetricsSink {
 public:
  explicit OwnPeerSink(std::shared_ptr<PeerSeries> series) : series_(std::move(series)) {}

  void add(PeerCounterMetric counter, std::uint64_t amount) override {
    series_->counters.at(counter).add(amount);
  }
  void set_active(bool is_active) override { series_->active.set(is_active ? 1 : 0); }
  void observe_round_trip(double seconds) override { series_->round_trip.observe(seconds); }

 private:
  std::shared_ptr<PeerSeries> series_;
};

class OwnMetrics final : public MetricsSink {
 public:
  OwnMetrics() {
    for (const auto& [counter, name] : names_.counters)
      counters_.try_emplace(counter, name, "counter");
    for (const auto& [gauge, name] : names_.gauges)
      gauges_.try_emplace(gauge, name, "gauge");
    for (const auto& [histogram, name] : names_.histograms)
      histograms_.try_emplace(histogram, name, "histogram", base::latency_bounds());
    for (const auto& [gauge, name] : names_.host_gauges)
      host_gauges_.try_emplace(gauge, name, "gauge");
  }

  void add(CounterMetric counter, std::uint64_t amount) override {
    counters_.at(counter).add(amount);
  }
  void set(GaugeMetric gauge, std::uint64_t value) override { gauges_.at(gauge).set(value); }
  void observe(HistogramMetric histogram, double seconds) override {
    histograms_.at(histogram).observe(seconds);
  }
  void set_host_gauge(HostGaugeMetric gauge, std::uint64_t value) override {
    host_gauges_.at(gauge).set(value);
    is_host_ = true;
  }

  std::unique_ptr<PeerMetricsSink> open_peer(NodeId self, NodeId peer) override {
    const std::lock_guard lock(mutex_);
    std::erase_if(peers_, [](const auto& each) { return each.second.expired(); });
    auto series = peers_[peer].lock();
    if (series == nullptr)
      peers_[peer] = series = std::make_shared<PeerSeries>(names_.peers, self, peer);
    return std::make_unique<OwnPeerSink>(std::move(series));
  }

  std::string prometheus_text() override {
    std::map<std::string, std::string> metrics;
    print_all(counters_, metrics);
    print_all(gauges_, metrics);
    print_all(histograms_, metrics);
    if (is_host_) print_all(host_gauges_, metrics);
    std::unique_lock lock(mutex_);
    const auto peers = peers_;
    lock.unlock();
    for (const auto& [id, weak] : peers) {
      const auto peer = weak.lock();
      if (peer == nullptr) continue;
      print_all(peer->counters, metrics);
      peer->active.print(metrics);
      peer->round_trip.print(metrics);
    }
    std::string text;
    for (const auto& [name, lines] : metrics)
      text += lines;
    return text;
  }

 private:
  const RaftMetricNames names_ = raft_metric_names("raftkit");
  SeriesOf<CounterMetric> counters_;
  SeriesOf<GaugeMetric> gauges_;
  SeriesOf<HistogramMetric> histograms_;
  SeriesOf<HostGaugeMetric> host_gauges_;
  std::atomic<bool> is_host_ = false;
  std::mutex mutex_;  // guards peers_
  std::map<NodeId, std::weak_ptr<PeerSeries>> peers_;
};

}  // namespace

std::shared_ptr<MetricsSink> make_own_metrics() {
  return std::make_shared<OwnMetrics>();
}

}  // namespace raftkit::control
