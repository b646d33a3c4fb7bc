// All client connections that speak HTTP/2.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "grpc/connection.hpp"

namespace kvstore::http2 {

/// Owner: the thread that runs `io`, alone.
class Connections {
 public:
  /// Both must outlive the last run of `io`.
  Connections(boost::asio::io_context& io, const Methods& methods)
      : io_(io), methods_(methods), timer_(io) {}
  Connections(const Connections&) = delete;
  Connections& operator=(const Connections&) = delete;
  Connections(Connections&&) = delete;
  Connections& operator=(Connections&&) = delete;
  ~Connections();  // ends all calls, while the services that they use are still there

  /// The client has not been read from.
  void serve(raftkit::Stream stream, SessionOptions options = {});
  /// Session::release_calls() for each.
  void release_calls();
  /// Connection::drain() for each, also for those that come later. Calls `done` when all are
  /// closed: as soon as no call is under way, and after `limit` at the latest.
  void drain(const Status& why, std::chrono::nanoseconds limit, std::function<void()> done);

 private:
  void add(const std::shared_ptr<Connection>& connection);
  void wait();
  void tick();

  boost::asio::io_context& io_;
  const Methods& methods_;
  boost::asio::steady_timer timer_;
  bool is_waiting_ = false;
  std::vector<std::weak_ptr<Connection>> connections_;
  std::uint64_t last_number_ = 0;
  std::optional<Status> draining_;
  Clock::time_point draining_since_;
  std::chrono::nanoseconds drain_limit_{};
  std::function<void()> done_;
};

}  // namespace kvstore::http2
