// Metrics of authentication: its state, logins and refusals.
#pragma once

#include "raftkit/prometheus.hpp"

#include "rpc/service_context.hpp"

namespace kvstore {

/// `context` must outlive the metrics.
void add_auth_metrics(raftkit::Metrics& metrics, const ServiceContext& context);

}  // namespace kvstore
