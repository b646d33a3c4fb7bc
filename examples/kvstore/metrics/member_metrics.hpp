// Metrics of the member and its store, under etcd's names.
#pragma once

#include <string>

#include "raftkit/config_member.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/prometheus.hpp"

#include "rpc/service_context.hpp"

namespace kvstore {

/// Functions that read the counters of other parts of the server. A metric whose function is not
/// set is not exported.
struct MetricSources {
  using Read = raftkit::Metrics::Read;

  // Commands applied by this member, also within transactions.
  Read puts = nullptr;
  Read deletes = nullptr;
  Read transactions = nullptr;
  Read ranges = nullptr;

  Read watch_streams = nullptr;
  Read watchers = nullptr;
  Read slow_watchers = nullptr;   ///< Watchers that are catching up with history.
  Read pending_events = nullptr;  ///< Events that clients have not read.
  Read events = nullptr;          ///< Events sent so far.

  // Totals of lease operations.
  Read leases_granted = nullptr;
  Read leases_renewed = nullptr;
  Read leases_revoked = nullptr;
  Read leases_expired = nullptr;

  // Totals of /health responses.
  Read health_successes = nullptr;
  Read health_failures = nullptr;
};

/// Adds the member's version, ID and role. `replica` must outlive the metrics.
void add_identity_metrics(raftkit::Metrics& metrics,
                          const Replica& replica,
                          const std::string& version);
/// Adds the identity and the metrics of the store. `context` must outlive the metrics.
void add_member_metrics(raftkit::Metrics& metrics, const ServiceContext& context);
void add_metric_sources(raftkit::Metrics& metrics, const MetricSources& sources);

/// Adds the free disk space of the data directory and of --wal-dir. `disk` must outlive `metrics`.
void add_disk_metrics(raftkit::Metrics& metrics,
                      raftkit::storage::Disk& disk,
                      const raftkit::config::MemberOptions& member);

}  // namespace kvstore
