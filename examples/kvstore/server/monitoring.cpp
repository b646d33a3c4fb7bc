#include "server/monitoring.hpp"

#include "metrics/auth_metrics.hpp"
#include "metrics/call_metrics.hpp"
#include "metrics/member_metrics.hpp"
#include "metrics/metrics_page.hpp"
#include "metrics/process_metrics.hpp"

namespace kvstore {

namespace {

template <class Count>
raftkit::Metrics::Read read(Count count) {
  return [count] { return static_cast<double>(count()); };
}

/// `services` and `health` must outlive the result.
MetricSources metric_sources_of(const Services& services, const Probes::Counts& health) {
  const OperationCounts& done = services.context().state_machine.operation_counts();
  MetricSources sources;
  sources.puts = read([&] { return done.puts(); });
  sources.deletes = read([&] { return done.deletions(); });
  sources.transactions = read([&] { return done.transactions(); });
  sources.ranges = read([&] { return done.ranges(); });
  sources.watch_streams = read([&] { return services.watch_counts().streams; });
  sources.watchers = read([&] { return services.watch_counts().watchers; });
  sources.slow_watchers = read([&] { return services.watch_counts().slow_watchers; });
  sources.pending_events = read([&] { return services.watch_counts().pending_events; });
  sources.events = read([&] { return services.watch_counts().events; });
  sources.leases_granted = read([&] { return services.lease_counts().granted; });
  sources.leases_renewed = read([&] { return services.lease_counts().renewed; });
  sources.leases_revoked = read([&] { return services.lease_counts().revoked; });
  sources.leases_expired = read([&] { return services.lease_counts().expired; });
  sources.health_successes = read([&] { return health.successes.load(); });
  sources.health_failures = read([&] { return health.failures.load(); });
  return sources;
}

}  // namespace

Monitoring::Monitoring(boost::asio::io_context& io, raftkit::Metrics& metrics, Services& services)
    : metrics_(metrics),
      readers_(services.context().readers),
      probes_(io, services.context()),
      storms_(io, metrics, services.context()) {
  count_calls(services.methods(), metrics);
  add_process_metrics(metrics);
  add_member_metrics(metrics, services.context());
  add_auth_metrics(metrics, services.context());
  metrics.gauge(
      {"kvstore_feature_level", "The feature level of the cluster that this member has applied."},
      read(
          [&machine = services.context().state_machine] { return machine.feature_level().level; }));
  metrics.gauge({"kvstore_store_format", "The format version that this member's store has now."},
                read([&machine = services.context().state_machine] {
                  return machine.view()->position().format;
                }));
  add_metric_sources(metrics, metric_sources_of(services, probes_.health_counts()));
}

void Monitoring::add_to(std::map<std::string, HttpPage>& pages) {
  pages["/metrics"] = make_metrics_page(metrics_, readers_);
  probes_.add_to(pages);
}

}  // namespace kvstore
