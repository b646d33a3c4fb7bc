// raftkit's metrics, under etcd's names.
#pragma once

#include <memory>

#include "raftkit/prometheus.hpp"

namespace kvstore {

/// `metrics` must outlive it.
[[nodiscard]] std::shared_ptr<raftkit::MetricsSink> make_raft_metrics(raftkit::Metrics& metrics);

}  // namespace kvstore
