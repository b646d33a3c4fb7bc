// Where Prometheus reads the metrics.
#pragma once

#include "raftkit/prometheus.hpp"

#include "http/page.hpp"
#include "rpc/readers.hpp"

namespace kvstore {

/// Both must outlive it.
[[nodiscard]] HttpPage make_metrics_page(raftkit::Metrics& metrics, Readers& readers);

}  // namespace kvstore
