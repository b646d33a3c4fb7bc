// Log lines for slow requests and slow apply batches.
#pragma once

#include <chrono>
#include <memory>

#include "raftkit/log_sink.hpp"
#include "raftkit/metrics_sink.hpp"
#include "raftkit/prometheus.hpp"

#include "grpc/methods.hpp"

namespace kvstore {

/// Returns a sink that forwards everything to `inner`, and logs when applying a batch of commands
/// takes longer than `limit`. A limit of 0 or less disables the log.
[[nodiscard]] std::shared_ptr<raftkit::MetricsSink> log_slow_batches(
    std::shared_ptr<raftkit::MetricsSink> inner,
    raftkit::Metrics& metrics,
    std::chrono::nanoseconds limit,
    std::shared_ptr<raftkit::LogSink> log);

/// Logs each unary call of `methods` that takes longer than `limit`, except for methods that may
/// block indefinitely. A limit of 0 or less disables the log. Existing observers keep working.
void log_slow_calls(Methods& methods,
                    std::chrono::nanoseconds limit,
                    const std::shared_ptr<raftkit::LogSink>& log);

}  // namespace kvstore
