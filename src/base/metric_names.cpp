#include "raftkit/metric_names.hpp"

namespace raftkit {

namespace {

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
    case HistogramMetric::propose_done:
    case HistogramMetric::propose_failed:
    case HistogramMetric::propose_unknown:
    case HistogramMetric::query_done:
    case HistogramMetric::query_failed:
    case HistogramMetric::read_done:
    case HistogramMetric::read_failed:
      return "Latency of the calls of a Service, in seconds.";
  }
  return {};
}

/// The calls share one histogram, whose labels are the two words of their enumerators.
MetricName name_of_call(const std::string& prefix, HistogramMetric call) {
  const std::string_view words = to_string(call);
  const std::size_t gap = words.find('_');
  return {prefix + "_raft_call_seconds",
          help(call),
          {{"kind", std::string(words.substr(0, gap))},
           {"outcome", std::string(words.substr(gap + 1))}}};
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
  for (const HistogramMetric histogram : kHistogramMetrics) {
    names.histograms[histogram] = histogram < HistogramMetric::propose_done
                                      ? named(histogram, "_seconds")
                                      : name_of_call(prefix, histogram);
  }
  for (const HostGaugeMetric gauge : kHostGaugeMetrics)
    names.host_gauges[gauge] = {prefix + "_raft_host_" + std::string(to_string(gauge)),
                                help(gauge)};
  names.peers = peer_metric_names(prefix + "_raft");
  return names;
}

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

std::vector<double> doubling(double first, int count) {
  std::vector<double> bounds;
  for (; count > 0; --count) {
    bounds.push_back(first);
    first *= 2;
  }
  return bounds;
}

}  // namespace raftkit
