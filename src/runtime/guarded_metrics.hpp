// A wrapper that keeps the exceptions of the embedder's MetricsSink away from raftkit's threads.
#pragma once

#include <memory>

#include "raftkit/metrics_sink.hpp"

namespace raftkit::runtime {

/// Returns a sink that forwards to `sink`, and drops a measurement if that throws or is null.
[[nodiscard]] std::shared_ptr<MetricsSink> guard_metrics(std::shared_ptr<MetricsSink> sink);

}  // namespace raftkit::runtime
