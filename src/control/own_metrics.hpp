// The metrics on the status port of a program that has set none.
#pragma once

#include <memory>

#include "raftkit/metrics_sink.hpp"

namespace raftkit::control {

/// Returns a sink with the series of Metrics::make_sink("raftkit"). It does without prometheus-cpp,
/// which every program with a status port would otherwise have to load.
[[nodiscard]] std::shared_ptr<MetricsSink> make_own_metrics();

}  // namespace raftkit::control
