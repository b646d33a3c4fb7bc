// A limit on client connections by file descriptors and memory, and the log of refused connections.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>

#include "raftkit/log_sink.hpp"

#include "platform/memory_pool.hpp"
#include "process/descriptors.hpp"

namespace kvstore {

/// Makes new clients wait while there are too few descriptors or too little memory, and logs
/// this once per shortage. Owner: the thread that accepts connections.
class ConnectionLimiter {
 public:
  using Time = std::chrono::steady_clock::time_point;

  /// What a connection counts: its state, its small buffers and its send queue in the kernel.
  static constexpr std::size_t kPlainBytes = std::size_t{56} << 10;
  static constexpr std::size_t kEncryptedBytes = std::size_t{80} << 10;
  static constexpr std::size_t kUnlimited = std::numeric_limits<std::size_t>::max() / 2;

  /// `budget` must outlive it. `max_bytes` is the memory for all connections.
  ConnectionLimiter(const DescriptorBudget& budget,
                    std::shared_ptr<raftkit::LogSink> log,
                    std::size_t max_bytes = kUnlimited)
      : budget_(budget), log_(std::move(log)), memory_(platform::MemoryPool::make(max_bytes)) {}

  [[nodiscard]] bool limits_memory() const { return memory_->limit_bytes() < kUnlimited; }
  /// Returns the place of a new client, or null if it must wait.
  [[nodiscard]] platform::Reservation take_place(std::size_t bytes, Time now);
  /// Whether a new client may be served. `descriptor` was the lowest free number when it connected.
  [[nodiscard]] bool admits(int descriptor, Time now);
  /// Logs that a client's TLS handshake failed, at most once in ten seconds.
  void log_failed_handshake(const std::string& client, const std::string& why, Time now);
  /// Logs a shortage of descriptors. The listener calls it when accept() fails for lack of one.
  void log_out_of_descriptors(Time now);

 private:
  const DescriptorBudget& budget_;
  std::shared_ptr<raftkit::LogSink> log_;
  const std::shared_ptr<platform::MemoryPool> memory_;
  std::optional<Time> last_full_;
  std::optional<Time> last_without_memory_;
  Time next_complaint_;
  std::uint64_t withheld_ = 0;
};

}  // namespace kvstore
