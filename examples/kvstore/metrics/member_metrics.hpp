// What a member and its store are like.
#pragma once

#include "raftkit/prometheus.hpp"

#include "rpc/service_context.hpp"

namespace kvstore {

/// MetricSources that other parts of the server count. One that is not set is not shown.
struct MetricSources {
  using Read = raftkit::Metrics::Read;

  // Commands applied by this member, also within transactions.
  Read puts = nullptr;
  Read deletes = nullptr;
  Read transactions = nullptr;
  Read ranges = nullptr;

  Read watch_streams = nullptr;
  Read watchers = nullptr;
  Read slow_watchers = nullptr;   ///< that still get the past
  Read pending_events = nullptr;  ///< that clients have not taken
  Read events = nullptr;          ///< sent so far

  // Leases, so far.
  Read leases_granted = nullptr;
  Read leases_renewed = nullptr;
  Read leases_revoked = nullptr;
  Read leases_expired = nullptr;

  // Answers of /health.
  Read health_successes = nullptr;
  Read health_failures = nullptr;
};

/// `context` must outlive the metrics.
void add_member_metrics(raftkit::Metrics& metrics, const ServiceContext& context);
void add_metric_sources(raftkit::Metrics& metrics, const MetricSources& sources);

}  // namespace kvstore
