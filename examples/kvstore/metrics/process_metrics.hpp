// Metrics of the process: CPU time, memory, file descriptors and start time.
#pragma once

#include "raftkit/prometheus.hpp"

namespace kvstore {

void add_process_metrics(raftkit::Metrics& metrics);

}  // namespace kvstore
