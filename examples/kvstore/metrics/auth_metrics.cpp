#include "metrics/auth_metrics.hpp"

#include <cstddef>
#include <string>

#include "auth/policy.hpp"

namespace kvstore {

void add_auth_metrics(raftkit::Metrics& metrics, const ServiceContext& context) {
  const KvStateMachine& store = context.state_machine;
  metrics.gauge(
      {"etcd_debugging_auth_revision", "The number of changes to users and roles, plus 1."},
      [&store] { return static_cast<double>(store.policy()->settings.revision()); });
  metrics.gauge({"kvstore_auth_enabled", "1 if authentication is enabled, and 0 otherwise."},
                [&store] { return store.policy()->is_enabled() ? 1.0 : 0.0; });
  const RefusalLog& counts = *context.refusals;
  metrics.counter({"kvstore_auth_logins_total", "The number of successful logins at this member."},
                  [&counts] { return static_cast<double>(counts.logins()); });
  for (std::size_t kind = 0; kind < RefusalLog::kKindNames.size(); ++kind) {
    metrics.counter(
        {"kvstore_auth_refusals_total",
         "The number of logins and requests that this member has refused.",
         {{"cause", std::string(RefusalLog::kKindNames.at(kind))}}},
        [&counts, kind] {
          return static_cast<double>(counts.refusals(static_cast<RefusalLog::Kind>(kind)));
        });
  }
}

}  // namespace kvstore
