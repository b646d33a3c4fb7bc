// The clusters that node-bench measures: three durable members in three processes.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace raftkit::bench {

struct ClusterOptions {
  std::string directory;
  int port = 24500;  ///< the first of three
  bool apply_on_strand = false;
  std::chrono::microseconds worker_spin{0};
  std::size_t command_bytes = 0;
};

/// The member in this process is the leader. Thread-safe.
class Cluster {
 public:
  /// Receives the reason if the proposal failed, and null otherwise.
  using Handler = std::function<void(const char* failure)>;

  Cluster() = default;
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;
  Cluster(Cluster&&) = delete;
  Cluster& operator=(Cluster&&) = delete;
  virtual ~Cluster() = default;

  /// Copies and proposes `command`. The leader's thread calls `handler` after it has applied the
  /// command, and never inside this call.
  virtual void propose(std::span<const std::byte> command, Handler handler) = 0;

  /// Returns nothing if the library's syncs cannot be counted.
  [[nodiscard]] virtual std::optional<std::uint64_t> syncs_of_leader() const = 0;
  [[nodiscard]] virtual std::vector<int> pids() const = 0;
};

/// These functions return when the cluster has a leader, and throw if it cannot start.
[[nodiscard]] std::unique_ptr<Cluster> start_raftkit(const ClusterOptions& options);
/// Defined only if the build found libraft and set RAFTKIT_BENCH_LIBRAFT.
[[nodiscard]] std::unique_ptr<Cluster> start_libraft(const ClusterOptions& options);

}  // namespace raftkit::bench
