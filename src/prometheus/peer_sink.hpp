// The Prometheus series of one peer.
#pragma once

#include <memory>

#include "raftkit/prometheus.hpp"

namespace raftkit {

/// The series start at zero, and are removed from `metrics` when the sink is destroyed.
[[nodiscard]] std::unique_ptr<PeerMetricsSink> make_peer_sink(Metrics& metrics,
                                                              const PeerMetricNames& names,
                                                              NodeId self,
                                                              NodeId peer);

}  // namespace raftkit
