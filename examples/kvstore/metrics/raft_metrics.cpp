#include "metrics/raft_metrics.hpp"

namespace kvstore {

using raftkit::CounterMetric;
using raftkit::GaugeMetric;
using raftkit::HistogramMetric;

namespace {

/// etcd has no counterpart of the metrics that are missing here.
raftkit::RaftMetricNames etcd_names() {
  raftkit::RaftMetricNames names;
  names.counters = {
      {CounterMetric::leader_changes,
       {"etcd_server_leader_changes_seen_total", "The number of leader changes seen."}},
      {CounterMetric::proposals_failed,
       {"etcd_server_proposals_failed_total", "The total number of failed proposals seen."}},
      {CounterMetric::reads_failed,
       {"etcd_server_read_indexes_failed_total", "The total number of failed read indexes seen."}},
      {CounterMetric::damage_found,
       {"kvstore_damage_found_total", "Times that the store or the log needed a repair."}},
      {CounterMetric::repairs,
       {"kvstore_repairs_total", "Completed repairs of the store or the log."}},
      {CounterMetric::comparisons,
       {"kvstore_comparisons_total", "Completed comparisons of the members' data."}},
      {CounterMetric::late_heartbeats,
       {"etcd_server_heartbeat_send_failures_total",
        "The total number of heartbeats sent late (likely overloaded)."}}};
  names.counters_as_gauges = {
      {CounterMetric::log_bytes,
       {"etcd_disk_wal_write_bytes_total", "Total number of bytes written in WAL."}}};
  names.gauges = {
      {GaugeMetric::has_leader,
       {"etcd_server_has_leader", "Whether or not a leader exists. 1 is existence, 0 is not."}},
      {GaugeMetric::is_leader,
       {"etcd_server_is_leader", "Whether or not this member is a leader. 1 if is, 0 otherwise."}},
      {GaugeMetric::commit_index,
       {"etcd_server_proposals_committed_total",
        "The total number of consensus proposals committed."}},
      {GaugeMetric::applied_index,
       {"etcd_server_proposals_applied_total", "The total number of consensus proposals applied."}},
      {GaugeMetric::proposals_pending,
       {"etcd_server_proposals_pending", "The current number of pending proposals to commit."}},
      {GaugeMetric::repairing,
       {"kvstore_repairing",
        "1 while this member fetches the data of another to replace its own."}},
      {GaugeMetric::suspended,
       {"kvstore_suspended", "1 while this member waits for SIGUSR2, because its data differ."}},
      {GaugeMetric::differing_peers,
       {"kvstore_differing_peers",
        "The number of peers that this member ignores, because they have another history."}},
      {GaugeMetric::has_verdict,
       {"kvstore_has_verdict", "1 while this member waits for a stored verdict to be lifted."}},
      {GaugeMetric::relies_on_witness,
       {"kvstore_relies_on_witness",
        "1 on a leader that commits with a witness, so that new writes may be stored in one site "
        "only. 0 otherwise."}}};
  names.histograms = {{HistogramMetric::log_write,
                       {"etcd_disk_wal_fsync_duration_seconds",
                        "The latency distributions of fsync called by WAL."}},
                      {HistogramMetric::apply,
                       {"etcd_disk_backend_commit_duration_seconds",
                        "The latency distributions of commit called by backend."}},
                      {HistogramMetric::snapshot_save,
                       {"etcd_disk_backend_snapshot_duration_seconds",
                        "The latency distribution of backend snapshots."}}};
  names.bounds = {{HistogramMetric::log_write, raftkit::doubling(.001, 14)},
                  {HistogramMetric::apply, raftkit::doubling(.001, 14)},
                  {HistogramMetric::snapshot_save, raftkit::doubling(.01, 17)}};
  names.peers = raftkit::peer_metric_names("etcd");
  return names;
}

}  // namespace

std::shared_ptr<raftkit::MetricsSink> make_raft_metrics(raftkit::Metrics& metrics) {
  return metrics.make_sink(etcd_names());
}

}  // namespace kvstore
