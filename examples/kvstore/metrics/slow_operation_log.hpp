// Lines in the log about what took long.
#pragma once

#include <chrono>
#include <memory>

#include "raftkit/log_sink.hpp"
#include "raftkit/metrics_sink.hpp"

#include "grpc/methods.hpp"

namespace kvstore {

/// Passes everything on to `inner`, and logs when applying a batch of commands took longer than
/// `limit`; 0 or less: never.
[[nodiscard]] std::shared_ptr<raftkit::MetricsSink> log_slow_batches(
    std::shared_ptr<raftkit::MetricsSink> inner,
    std::chrono::nanoseconds limit,
    std::shared_ptr<raftkit::LogSink> log);

/// Has the log say when one of these methods took longer than `limit` for its answer; 0 or less:
/// never. Not those that may take for ever. Who observes the methods now goes on to do so.
void log_slow_calls(Methods& methods,
                    std::chrono::nanoseconds limit,
                    const std::shared_ptr<raftkit::LogSink>& log);

}  // namespace kvstore
