// The memory budget for the large requests of one connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "grpc/request_memory.hpp"

namespace kvstore::http2 {

/// A stream reserves its whole request before the client may send it. Every request that holds a
/// part of the budget can therefore be completed, however the client interleaves its streams.
/// Owner: the connection's thread.
class RequestBudget {
 public:
  /// Asks the member for the memory of a request that fits into the budget. It returns nothing if
  /// the request must wait, and null if the member counts it in another way.
  using Draw = std::function<std::optional<platform::Reservation>(std::size_t bytes)>;

  /// A request larger than `limit_bytes` is admitted alone.
  RequestBudget(std::size_t limit_bytes, Draw draw)
      : limit_bytes_(limit_bytes), draw_(std::move(draw)) {}

  /// Whether `stream` holds a reservation now. If not, it waits for admit_next().
  [[nodiscard]] bool reserve(std::int32_t stream, std::size_t bytes);
  [[nodiscard]] bool has_reservation(std::int32_t stream) const {
    return reserved_.contains(stream);
  }
  /// Returns, once, the member's memory for the reservation of `stream`.
  [[nodiscard]] platform::Reservation take_memory(std::int32_t stream) {
    return std::move(reserved_.at(stream).second);
  }
  /// Ends the reservation of `stream`, or its wait.
  void release(std::int32_t stream);
  /// Gives the oldest waiting stream its reservation, if that fits now, and returns the stream.
  [[nodiscard]] std::optional<std::int32_t> admit_next();

 private:
  [[nodiscard]] bool try_reserve(std::int32_t stream, std::size_t bytes);

  std::size_t limit_bytes_;
  Draw draw_;
  std::size_t reserved_bytes_ = 0;
  std::map<std::int32_t, std::pair<std::size_t, platform::Reservation>> reserved_;
  std::map<std::int32_t, std::size_t> waiting_;
};

}  // namespace kvstore::http2
