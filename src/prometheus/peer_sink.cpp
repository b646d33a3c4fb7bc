#include "prometheus/peer_sink.hpp"

#include <map>
#include <string>

namespace raftkit {

namespace {

// From 0.1 ms to 3.3 s, as etcd has them.
constexpr double kShortestRoundTrip = 0.0001;
constexpr int kRoundTripBuckets = 16;

/// Owner: the transport's executor.
class PeerSink final : public PeerMetricsSink {
 public:
  PeerSink(Metrics& metrics, const PeerMetricNames& names, NodeId self, NodeId peer) {
    const auto labelled = [&](const PeerMetricName& name) {
      MetricName series = name.name;
      series.labels[name.peer_label] = to_string(peer);
      if (!name.self_label.empty()) series.labels[name.self_label] = to_string(self);
      return series;
    };
    for (const auto& [counter, name] : names.counters)
      counters_[counter] = metrics.temporary_counter(labelled(name));
    if (names.active) active_ = metrics.temporary_gauge(labelled(*names.active));
    if (names.round_trip) {
      round_trip_ = metrics.temporary_histogram(labelled(*names.round_trip),
                                                doubling(kShortestRoundTrip, kRoundTripBuckets));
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

PeerMetricNames peer_metric_names(const std::string& prefix) {
  const auto named = [&](const char* name, const char* label, const char* help) {
    return PeerMetricName{{prefix + "_network_" + name, help}, label};
  };
  const auto of_pair = [&](const char* name, const char* help) {
    return PeerMetricName{{prefix + "_network_" + name, help}, "Remote", "Local"};
  };
  using Counter = PeerCounterMetric;
  PeerMetricNames names;
  names.counters = {
      {Counter::sent_bytes, named("peer_sent_bytes_total", "To", "Bytes sent to the peer.")},
      {Counter::received_bytes,
       named("peer_received_bytes_total", "From", "Bytes received from the peer.")},
      {Counter::send_failures,
       named("peer_sent_failures_total", "To", "Messages that could not be sent to the peer.")},
      {Counter::receive_failures,
       named("peer_received_failures_total",
             "From",
             "Connections and snapshots from the peer that timed out or were damaged.")},
      {Counter::disconnections,
       of_pair("disconnected_peers_total", "Number of times the connection to the peer was lost.")},
      {Counter::snapshots_sent,
       named("snapshot_send_success", "To", "Snapshots that the peer has stored.")},
      {Counter::snapshot_send_failures,
       named("snapshot_send_failures", "To", "Snapshots that could not be sent to the peer.")},
      {Counter::snapshots_received,
       named("snapshot_receive_success", "From", "Snapshots received from the peer.")},
      {Counter::snapshot_receive_failures,
       named(
           "snapshot_receive_failures", "From", "Snapshot transfers from the peer that failed.")}};
  names.active =
      of_pair("active_peers", "1 if the peer is connected in both directions, otherwise 0.");
  names.round_trip =
      named("peer_round_trip_time_seconds", "To", "Round-trip time to the peer, in seconds.");
  return names;
}

std::unique_ptr<PeerMetricsSink> make_peer_sink(Metrics& metrics,
                                                const PeerMetricNames& names,
                                                NodeId self,
                                                NodeId peer) {
  return std::make_unique<PeerSink>(metrics, names, self, peer);
}

}  // namespace raftkit
