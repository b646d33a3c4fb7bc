// The /metrics endpoint for Prometheus.
#pragma once

#include "raftkit/prometheus.hpp"

#include "http/page.hpp"
#include "rpc/readers.hpp"

namespace kvstore {

/// `metrics` and `readers` must outlive the endpoint.
[[nodiscard]] HttpPage make_metrics_page(raftkit::Metrics& metrics, Readers& readers);

}  // namespace kvstore
