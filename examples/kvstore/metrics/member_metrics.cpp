#include "metrics/member_metrics.hpp"

#include <limits>

#include "raftkit/types.hpp"

#include "platform/inodes.hpp"
#include "rpc/alarms.hpp"

namespace kvstore {

namespace {

double count_keys(const ServiceContext& context) {
  const auto view = context.state_machine.view();
  const auto count = view->count(mvcc::KeyRange{}, view->revision());
  return count ? static_cast<double>(*count) : std::numeric_limits<double>::quiet_NaN();
}

void add_store(raftkit::Metrics& metrics, const ServiceContext& context) {
  if (context.quota->most_bytes() != Quota::kNone) {
    metrics.gauge(
        {"etcd_server_quota_backend_bytes", "Current backend storage quota size in bytes."},
        [&context] { return static_cast<double>(context.quota->most_bytes()); });
  }
  const KvStateMachine& store = context.state_machine;
  metrics.gauge({"etcd_mvcc_db_total_size_in_bytes",
                 "Total size of the underlying database physically allocated in bytes."},
                [&store] { return static_cast<double>(store.sizes().file_bytes); });
  metrics.gauge({"etcd_debugging_mvcc_db_total_size_in_bytes",
                 "Alias of etcd_mvcc_db_total_size_in_bytes for older dashboards."},
                [&store] { return static_cast<double>(store.sizes().file_bytes); });
  metrics.gauge({"etcd_mvcc_db_total_size_in_use_in_bytes",
                 "Total size of the underlying database logically in use in bytes."},
                [&store] { return static_cast<double>(store.sizes().in_use_bytes); });
  metrics.gauge({"etcd_debugging_mvcc_keys_total", "Total number of keys."},
                [&context] { return count_keys(context); });
  metrics.gauge({"etcd_debugging_mvcc_current_revision", "The current revision of store."},
                [&store] { return static_cast<double>(store.view()->revision()); });
  metrics.gauge(
      {"etcd_debugging_mvcc_compact_revision", "The revision of the last compaction in store."},
      [&store] { return static_cast<double>(store.view()->compacted()); });
}

/// Dashboards for etcd 3.3 and 3.4 query these names.
void add_older_names(raftkit::Metrics& metrics, const MetricSources& sources) {
  const auto add = [&](const std::string& name, const raftkit::Metrics::Read& total) {
    metrics.counter({"etcd_debugging_" + name, "Alias of etcd_" + name + " for older dashboards."},
                    total);
  };
  add("mvcc_put_total", sources.puts);
  add("mvcc_delete_total", sources.deletes);
  add("mvcc_txn_total", sources.transactions);
  add("mvcc_range_total", sources.ranges);
}

}  // namespace

void add_identity_metrics(raftkit::Metrics& metrics,
                          const Replica& replica,
                          const std::string& version) {
  const auto one = [] { return 1.0; };
  metrics.gauge({"etcd_server_version",
                 "Which version is running. 1 for 'server_version' label with current version.",
                 {{"server_version", version}}},
                one);
  metrics.gauge({"etcd_cluster_version",
                 "Which version is running. 1 for 'cluster_version' label with current cluster "
                 "version",
                 {{"cluster_version", version.substr(0, version.rfind('.'))}}},
                one);
  metrics.gauge({"etcd_server_id",
                 "Server or member ID in hexadecimal format. 1 for 'server_id' label with current "
                 "ID.",
                 {{"server_id", raftkit::to_hex(replica.status().id.value)}}},
                one);
  metrics.gauge(
      {"etcd_server_is_learner", "Whether or not this member is a learner. 1 if is, 0 otherwise."},
      [&replica] {
        const raftkit::NodeStatus status = replica.status();
        return status.membership->is_learner(status.id) ? 1.0 : 0.0;
      });
  metrics.gauge(
      {"kvstore_voters", "The number of voters in the cluster, as this member knows it."},
      [&replica] { return static_cast<double>(replica.status().membership->voters.size()); });
  metrics.gauge(
      {"kvstore_is_witness", "Whether this member is a witness: 1 if it is, 0 otherwise."},
      [&replica] {
        const raftkit::NodeStatus status = replica.status();
        return status.membership->is_witness(status.id) ? 1.0 : 0.0;
      });
}

void add_member_metrics(raftkit::Metrics& metrics, const ServiceContext& context) {
  add_identity_metrics(metrics, context.replica, context.version);
  add_store(metrics, context);
  metrics.counter({"etcd_server_slow_read_indexes_total",
                   "The number of reads that waited more than 500 ms for their read round."},
                  [&context] { return static_cast<double>(context.replica.slow_read_count()); });
  metrics.gauge({"etcd_server_snapshot_apply_in_progress_total",
                 "1 while this member installs a snapshot, and 0 otherwise."},
                [&context] { return context.state_machine.is_restoring() ? 1.0 : 0.0; });
  const std::uint64_t self = context.replica.status().id.value;
  for (const auto kind : {etcdserverpb::NOSPACE, etcdserverpb::CORRUPT}) {
    metrics.gauge({"etcd_debugging_server_alarms",
                   "1 while an alarm names this member or no member, and 0 otherwise.",
                   {{"server_id", raftkit::to_hex(self)},
                    {"alarm_type", etcdserverpb::AlarmType_Name(kind)}}},
                  [&context, self, kind] {
                    const mvcc::Alarms alarms = alarms_of(context);
                    return alarms.contains({self, kind}) || alarms.contains({kNoMemberNamed, kind})
                               ? 1.0
                               : 0.0;
                  });
  }
}

void add_metric_sources(raftkit::Metrics& metrics, const MetricSources& sources) {
  add_older_names(metrics, sources);
  metrics.counter({"etcd_mvcc_put_total", "Total number of puts seen by this member."},
                  sources.puts);
  metrics.counter({"etcd_mvcc_delete_total", "Total number of deletes seen by this member."},
                  sources.deletes);
  metrics.counter({"etcd_mvcc_txn_total", "Total number of txns seen by this member."},
                  sources.transactions);
  metrics.counter({"etcd_mvcc_range_total", "Total number of ranges seen by this member."},
                  sources.ranges);
  metrics.gauge({"etcd_debugging_mvcc_watch_stream_total", "Total number of watch streams."},
                sources.watch_streams);
  metrics.gauge({"etcd_debugging_mvcc_watcher_total", "Total number of watchers."},
                sources.watchers);
  metrics.gauge(
      {"etcd_debugging_mvcc_slow_watcher_total", "Total number of unsynced slow watchers."},
      sources.slow_watchers);
  metrics.gauge(
      {"etcd_debugging_mvcc_pending_events_total", "Total number of pending events to be sent."},
      sources.pending_events);
  metrics.counter(
      {"etcd_debugging_mvcc_events_total", "Total number of events sent by this member."},
      sources.events);
  metrics.counter({"etcd_debugging_lease_granted_total", "The total number of granted leases."},
                  sources.leases_granted);
  metrics.counter(
      {"etcd_debugging_lease_renewed_total", "The number of renewed leases seen by the leader."},
      sources.leases_renewed);
  metrics.counter({"etcd_debugging_lease_revoked_total", "The total number of revoked leases."},
                  sources.leases_revoked);
  metrics.counter(
      {"etcd_debugging_server_lease_expired_total", "The total number of expired leases."},
      sources.leases_expired);
  metrics.counter({"etcd_server_health_success", "The total number of successful health checks"},
                  sources.health_successes);
  metrics.counter({"etcd_server_health_failures", "The total number of failed health checks"},
                  sources.health_failures);
}

void add_disk_metrics(raftkit::Metrics& metrics,
                      raftkit::storage::Disk& disk,
                      const raftkit::config::MemberOptions& member) {
  const auto add = [&](const char* label, const std::string& directory) {
    metrics.gauge({"kvstore_disk_free_bytes",
                   "The free space on the disk of a directory.",
                   {{"directory", label}}},
                  [&disk, directory] {
                    const auto free = disk.free_bytes(directory);
                    return free ? static_cast<double>(*free)
                                : std::numeric_limits<double>::quiet_NaN();
                  });
    metrics.gauge({"kvstore_disk_free_inodes",
                   "The free inodes on the disk of a directory.",
                   {{"directory", label}}},
                  [directory] {
                    const auto free = platform::free_inodes(directory);
                    return free ? static_cast<double>(*free)
                                : std::numeric_limits<double>::quiet_NaN();
                  });
  };
  add("data", member.data_dir);
  if (!member.wal_dir.empty()) add("wal", member.wal_dir);
}

}  // namespace kvstore
