// The memory budget for the large requests of one connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

namespace kvstore::http2 {

/// A stream reserves its whole request before the client may send it. Every request that holds a
/// part of the budget can therefore be completed, however the client interleaves its streams.
/// Owner: the connection's thread.
class RequestBudget {
 public:
  /// A request larger than `limit_bytes` is admitted alone.
  explicit RequestBudget(std::size_t limit_bytes) : limit_bytes_(limit_bytes) {}

  /// Whether `stream` holds a reservation now. If not, it waits for admit_next().
  [[nodiscard]] bool reserve(std::int32_t stream, std::size_t bytes);
  [[nodiscard]] bool has_reservation(std::int32_t stream) const {
    return reserved_.contains(stream);
  }
  /// Ends the reservation of `stream`, or its wait.
  void release(std::int32_t stream);
  /// Gives the oldest waiting stream its reservation, if that fits now, and returns the stream.
  [[nodiscard]] std::optional<std::int32_t> admit_next();

 private:
  [[nodiscard]] bool try_reserve(std::int32_t stream, std::size_t bytes);

  std::size_t limit_bytes_;
  std::size_t reserved_bytes_ = 0;
  std::map<std::int32_t, std::size_t> reserved_;
  std::map<std::int32_t, std::size_t> waiting_;
};

}  // namespace kvstore::http2
