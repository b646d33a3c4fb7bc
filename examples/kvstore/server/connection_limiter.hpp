// Whether one more client can be served.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "raftkit/log_sink.hpp"

#include "process/descriptors.hpp"

namespace kvstore {

/// Lets clients wait while there are too few descriptors, and logs that once per spell. Owner:
/// the thread that accepts connections.
class ConnectionLimiter {
 public:
  using Time = std::chrono::steady_clock::time_point;

  /// `budget` must outlive it.
  ConnectionLimiter(const DescriptorBudget& budget, std::shared_ptr<raftkit::LogSink> log)
      : budget_(budget), log_(std::move(log)) {}

  /// `descriptor`: the lowest number that was free when the client came.
  [[nodiscard]] bool admits(int descriptor, Time now);
  /// A client did not get through the handshake of an encrypted connection.
  void log_failed_handshake(const std::string& client, const std::string& why, Time now);
  /// There was not even a descriptor to accept the connection with.
  void log_out_of_descriptors(Time now);

 private:
  const DescriptorBudget& budget_;
  std::shared_ptr<raftkit::LogSink> log_;
  std::optional<Time> last_full_;
  Time next_complaint_;
  std::uint64_t withheld_ = 0;
};

}  // namespace kvstore
