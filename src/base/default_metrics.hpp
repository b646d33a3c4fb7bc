// The metrics of a program that has set none, for its status port.
#pragma once

#include <memory>

#include "raftkit/metrics_sink.hpp"

/// Its address is null unless the program links raftkit::prometheus, whose link options name it.
extern "C" [[gnu::weak]] void raftkit_make_default_metrics(
    std::shared_ptr<raftkit::MetricsSink>& sink);
