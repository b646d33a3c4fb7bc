// Baseline measurements of disk and network latency without raftkit.
#pragma once

#include <string>

#include "bench/node/measure.hpp"

namespace raftkit::bench {

/// One command written into a file that was written before, and fdatasync.
[[nodiscard]] Latencies measure_sync(const std::string& directory, Seconds time);
/// One command to another process and back, over TCP.
[[nodiscard]] Latencies measure_round_trip(Seconds time);
/// A commit without Raft, threads or a client: one process sends a command to two others, all three
/// sync it, and the first waits for one answer. They share the disk, as the members do.
[[nodiscard]] Latencies measure_bare_commit(const std::string& directory, Seconds time);

}  // namespace raftkit::bench
