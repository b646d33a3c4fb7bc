// The loads that node-bench puts on a cluster.
#pragma once

#include <atomic>
#include <cstddef>
#include <span>
#include <vector>

#include "bench/node/cluster.hpp"
#include "bench/node/measure.hpp"

namespace raftkit::bench {

inline constexpr std::size_t kMaxCommandBytes = std::size_t{1} << 20;

/// A source of commands that do not compress. Thread-safe.
class Commands {
 public:
  /// `command_bytes` is at most kMaxCommandBytes.
  explicit Commands(std::size_t command_bytes);

  [[nodiscard]] std::span<const std::byte> next();

 private:
  std::size_t command_bytes_;
  std::vector<std::byte> random_;
  std::atomic<std::size_t> taken_ = 0;
};

/// Throws if the proposal fails.
void propose_and_wait(Cluster& cluster, std::span<const std::byte> command);

/// Runs threads that each wait for the result before they propose again. Throws if a proposal
/// fails.
[[nodiscard]] Latencies run_blocking(Cluster& cluster,
                                     Commands& commands,
                                     std::size_t clients,
                                     Seconds time);
/// Keeps proposals in flight: each handler proposes the next command. Throws if a proposal fails.
[[nodiscard]] Latencies run_pipeline(Cluster& cluster,
                                     Commands& commands,
                                     std::size_t in_flight,
                                     Seconds time);

}  // namespace raftkit::bench
