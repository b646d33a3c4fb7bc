// What raftkit measures, as figures for Prometheus.
#include <array>
#include <mutex>

#include "raftkit/prometheus.hpp"

#include "prometheus/peer_sink.hpp"

namespace raftkit {

namespace {

// From 0.1 ms to 13 s.
constexpr double kShortestBucket = 0.0001;
constexpr int kBuckets = 18;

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
          name,
          bounds == names.bounds.end() ? doubling(kShortestBucket, kBuckets) : bounds->second);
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

std::string help(CounterMetric counter) {
  switch (counter) {
    case CounterMetric::leader_changes:
      return "Number of leader changes that this member has seen.";
    case CounterMetric::proposals_failed:
      return "Proposals submitted to this member that failed.";
    case CounterMetric::proposals_committed:
      return "Log entries that this member knows to be committed.";
    case CounterMetric::proposals_applied:
      return "Log entries that this member has applied.";
    case CounterMetric::reads_failed:
      return "Linearizable reads that failed.";
    case CounterMetric::log_syncs:
      return "Durable writes to the Raft log, each with one fsync.";
    case CounterMetric::log_bytes:
      return "Payload bytes passed to the Raft log.";
    case CounterMetric::damage_found:
      return "Times that a state, a snapshot or the log failed a check.";
    case CounterMetric::repairs:
      return "Completed repairs of a state, a snapshot or the log.";
    case CounterMetric::comparisons:
      return "Completed comparisons of the digests of the replicas.";
    case CounterMetric::late_heartbeats:
      return "Heartbeat ticks that ran more than one heartbeat interval late because this host is "
             "too slow.";
    case CounterMetric::messages_sent:
      return "Messages sent to other members.";
    case CounterMetric::messages_received:
      return "Messages received from other members.";
    case CounterMetric::snapshots_sent:
      return "Snapshots sent to other members.";
    case CounterMetric::snapshots_received:
      return "Snapshots received from other members.";
  }
  return {};
}

std::string help(GaugeMetric gauge) {
  switch (gauge) {
    case GaugeMetric::has_leader:
      return "1 if this member knows a leader, otherwise 0. On a host, the number of groups that "
             "know one.";
    case GaugeMetric::is_leader:
      return "1 if this member is the leader, otherwise 0. On a host, the number of groups that it "
             "leads.";
    case GaugeMetric::term:
      return "The current Raft term. On a host, the sum over its groups.";
    case GaugeMetric::commit_index:
      return "Index of the last log entry that this member knows to be committed. On a host, the "
             "sum over its groups.";
    case GaugeMetric::applied_index:
      return "Index of the last log entry that this member has applied. On a host, the sum over "
             "its groups.";
    case GaugeMetric::proposals_pending:
      return "Proposals submitted to this member that are waiting for their result.";
    case GaugeMetric::repairing:
      return "1 while this member is damaged and fetches the state of another. On a host, the "
             "number of such groups.";
    case GaugeMetric::suspended:
      return "1 while this member serves nothing and waits for the command to repair it. On a "
             "host, the number of such groups.";
    case GaugeMetric::differing_peers:
      return "The number of peers that this member ignores, because they have another history.";
    case GaugeMetric::has_verdict:
      return "1 while this member waits for a stored verdict to be lifted.";
    case GaugeMetric::disputed:
      return "1 if the replicas differ and no majority shows which are right. On a host, the "
             "number of such groups.";
    case GaugeMetric::relies_on_witness:
      return "1 while this member leads and commits with a witness, so that new writes may be in "
             "one site only. On a host, the number of such groups.";
  }
  return {};
}

std::string help(HostGaugeMetric gauge) {
  switch (gauge) {
    case HostGaugeMetric::groups:
      return "Groups that run on this host.";
    case HostGaugeMetric::leaders:
      return "Groups that this host leads.";
    case HostGaugeMetric::leaderless:
      return "Groups whose leader this host does not know.";
    case HostGaugeMetric::awake:
      return "Groups on this host that are awake. The others use no CPU time.";
    case HostGaugeMetric::waiting:
      return "Groups on this host that wait for their turn to wake.";
    case HostGaugeMetric::held_bytes:
      return "Memory that holds the proposals and log entries of all groups, in bytes.";
    case HostGaugeMetric::log_bytes:
      return "Disk space that the shared log uses, without spare segments, in bytes.";
    case HostGaugeMetric::holding_log:
      return "Groups that keep the shared log above its size limit.";
    case HostGaugeMetric::failed:
      return "Stored replicas that have stopped with an error, or could not start.";
  }
  return {};
}

std::string help(HistogramMetric histogram) {
  switch (histogram) {
    case HistogramMetric::log_write:
      return "Latency of a write to the Raft log, including fsync, in seconds.";
    case HistogramMetric::apply:
      return "Time that the state machine took to apply a batch of commands, in seconds.";
    case HistogramMetric::snapshot_save:
      return "Time taken to save a snapshot, in seconds.";
  }
  return {};
}

}  // namespace

RaftMetricNames raft_metric_names(const std::string& prefix) {
  const auto named = [&](auto metric, const char* suffix) {
    return MetricName{prefix + "_raft_" + std::string(to_string(metric)) + suffix, help(metric)};
  };
  RaftMetricNames names;
  for (const CounterMetric counter : kCounterMetrics)
    names.counters[counter] = named(counter, "_total");
  for (const GaugeMetric gauge : kGaugeMetrics)
    names.gauges[gauge] = named(gauge, "");
  for (const HistogramMetric histogram : kHistogramMetrics)
    names.histograms[histogram] = named(histogram, "_seconds");
  for (const HostGaugeMetric gauge : kHostGaugeMetrics)
    names.host_gauges[gauge] = {prefix + "_raft_host_" + std::string(to_string(gauge)),
                                help(gauge)};
  names.peers = peer_metric_names(prefix + "_raft");
  return names;
}

std::shared_ptr<MetricsSink> Metrics::make_sink(const RaftMetricNames& names) {
  return std::make_shared<RaftSink>(*this, names);
}

}  // namespace raftkit
