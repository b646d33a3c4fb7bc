// The queue of requests and replies to be sent to one peer.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "raftkit/result.hpp"

#include "wire/exchange.hpp"

namespace raftkit::transport {

/// A FIFO queue with a limit on the total wire::size_bytes() of its items. Owner: the executor.
class ExchangeQueue {
 public:
  explicit ExchangeQueue(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  /// An empty queue accepts an item of any size. Errors: overloaded if the queue is full.
  [[nodiscard]] Result<void> push(wire::Exchange exchange) {
    const std::size_t size = wire::size_bytes(exchange);
    if (!waiting_.empty() && bytes_ + size > max_bytes_)
      return Error(Errc::overloaded,
                   std::to_string(bytes_) + " bytes of requests are already queued for the peer");
    bytes_ += size;
    waiting_.push_back(std::move(exchange));
    return {};
  }

  [[nodiscard]] std::optional<wire::Exchange> pop() {
    if (waiting_.empty()) return std::nullopt;
    wire::Exchange exchange = std::move(waiting_.front());
    waiting_.pop_front();
    bytes_ -= wire::size_bytes(exchange);
    return exchange;
  }

  void clear() {
    waiting_.clear();
    bytes_ = 0;
  }

 private:
  std::size_t max_bytes_;
  std::deque<wire::Exchange> waiting_;
  std::size_t bytes_ = 0;
};

}  // namespace raftkit::transport
