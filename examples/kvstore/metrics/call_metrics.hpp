// Metrics of gRPC calls, with the names that go-grpc-prometheus gives them in etcd.
#pragma once

#include "raftkit/prometheus.hpp"

#include "grpc/methods.hpp"

namespace kvstore {

/// Counts the calls to all methods that are in `methods` now. `metrics` must outlive the methods.
void count_calls(Methods& methods, raftkit::Metrics& metrics);

}  // namespace kvstore
