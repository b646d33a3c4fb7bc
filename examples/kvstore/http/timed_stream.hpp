// A client stream with a deadline.
#pragma once

#include <chrono>
#include <memory>
#include <utility>

#include <boost/asio/steady_timer.hpp>

#include "raftkit/stream.hpp"

namespace kvstore {

/// A Stream that closes itself when its deadline passes, which fails its pending operations. Owner:
/// the thread of its executor.
class TimedStream : public std::enable_shared_from_this<TimedStream> {
 public:
  // NOLINTNEXTLINE(readability-identifier-naming): Asio's name
  using executor_type = raftkit::Stream::executor_type;
  using Clock = std::chrono::steady_clock;

  /// `place` counts the connection against the limit on connections.
  explicit TimedStream(raftkit::Stream stream, std::shared_ptr<const void> place = nullptr)
      : place_(std::move(place)), stream_(std::move(stream)), timer_(stream_.get_executor()) {}

  [[nodiscard]] const std::shared_ptr<const void>& place() const { return place_; }

  [[nodiscard]] executor_type get_executor() { return stream_.get_executor(); }
  [[nodiscard]] raftkit::Stream& stream() { return stream_; }

  /// Sets the deadline to `timeout` from now. Reads and writes do not extend it.
  void expires_after(Clock::duration timeout);
  void expires_never() { deadline_ = Clock::time_point::max(); }
  [[nodiscard]] bool has_expired() const { return has_expired_; }
  void close();
  /// Hands the stream to a caller that has its own timeouts. This object must not be used
  /// afterwards.
  [[nodiscard]] raftkit::Stream release();

  template <class Buffers, class Token>
  auto async_read_some(const Buffers& buffers, Token&& token) {
    return stream_.async_read_some(buffers, std::forward<Token>(token));
  }
  template <class Buffers, class Token>
  auto async_write_some(const Buffers& buffers, Token&& token) {
    return stream_.async_write_some(buffers, std::forward<Token>(token));
  }

 private:
  void wait();

  const std::shared_ptr<const void> place_;
  raftkit::Stream stream_;
  boost::asio::steady_timer timer_;
  Clock::time_point deadline_ = Clock::time_point::max();
  // The maximum while the timer is not set.
  Clock::time_point waits_until_ = Clock::time_point::max();
  bool has_expired_ = false;
};

}  // namespace kvstore
