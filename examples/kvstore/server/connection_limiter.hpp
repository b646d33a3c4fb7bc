// A limit on client connections by free file descriptors, and the log of refused connections.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "raftkit/log_sink.hpp"

#include "process/descriptors.hpp"

namespace kvstore {

/// Makes new clients wait while there are too few descriptors, and logs this once per shortage.
/// Owner: the thread that accepts connections.
class ConnectionLimiter {
 public:
  using Time = std::chrono::steady_clock::time_point;

  /// `budget` must outlive it.
  ConnectionLimiter(const DescriptorBudget& budget, std::shared_ptr<raftkit::LogSink> log)
      : budget_(budget), log_(std::move(log)) {}

  /// Whether a new client may be served. `descriptor` was the lowest free number when it connected.
  [[nodiscard]] bool admits(int descriptor, Time now);
  /// Logs that a client's TLS handshake failed, at most once in ten seconds.
  void log_failed_handshake(const std::string& client, const std::string& why, Time now);
  /// Logs a shortage of descriptors. The listener calls it when accept() fails for lack of one.
  void log_out_of_descriptors(Time now);

 private:
  const DescriptorBudget& budget_;
  std::shared_ptr<raftkit::LogSink> log_;
  std::optional<Time> last_full_;
  Time next_complaint_;
  std::uint64_t withheld_ = 0;
};

}  // namespace kvstore
