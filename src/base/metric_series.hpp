// What all exporters of raftkit's metrics agree on, beside the names.
#pragma once

#include <vector>

#include "raftkit/metric_names.hpp"

namespace raftkit::base {

/// The buckets reach from 0.1 ms to 13 s.
[[nodiscard]] inline std::vector<double> latency_bounds() {
  return doubling(0.0001, 18);
}

/// The buckets reach from 0.1 ms to 3.3 s, as etcd's do.
[[nodiscard]] inline std::vector<double> round_trip_bounds() {
  return doubling(0.0001, 16);
}

[[nodiscard]] inline MetricName series_of_peer(const PeerMetricName& name,
                                               NodeId self,
                                               NodeId peer) {
  MetricName series = name.name;
  series.labels[name.peer_label] = to_string(peer);
  if (!name.self_label.empty()) series.labels[name.self_label] = to_string(self);
  return series;
}

}  // namespace raftkit::base
