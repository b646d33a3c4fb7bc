// The set of all HTTP/2 client connections.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>  // Boost 1.74 needs it before Asio
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "grpc/connection.hpp"

namespace kvstore::http2 {

/// Owner: the only thread that runs `io`.
class Connections {
 public:
  /// `io` and `methods` must outlive the last run of `io`.
  Connections(boost::asio::io_context& io, const Methods& methods)
      : io_(io), methods_(methods), timer_(io) {}
  Connections(const Connections&) = delete;
  Connections& operator=(const Connections&) = delete;
  Connections(Connections&&) = delete;
  Connections& operator=(Connections&&) = delete;
  ~Connections();  // Finishes all calls while the services that they use still exist.

  /// Serves `stream`, from which nothing must have been read yet.
  void serve(raftkit::Stream stream, SessionOptions options = {});
  /// Calls Session::release_calls() on each connection.
  void release_calls();
  /// Calls Connection::drain() on each connection, including those accepted later. Calls `done`
  /// when all are closed, which is as soon as no call is in progress, and after `limit` at the
  /// latest.
  void drain(const Status& why, std::chrono::nanoseconds limit, std::function<void()> done);

 private:
  void add(const std::shared_ptr<Connection>& connection);
  void greet_late(const std::shared_ptr<Connection>& connection);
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
