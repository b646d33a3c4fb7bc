// A Session on a connection.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12
#include <vector>

#include "raftkit/stream.hpp"

#include "grpc/session.hpp"

namespace kvstore::http2 {

/// One read and at most one write are under way, and keep it alive. Owner: the thread of its
/// executor.
class Connection final : public std::enable_shared_from_this<Connection> {
 public:
  Connection(raftkit::Stream stream,
             const Methods& methods,
             Call::Executor executor,
             std::string client);

  void start();
  /// Session::drain(); it closes when everything is answered.
  void drain(const Status& why);
  void close();
  /// About once a second: closes it if the client is gone, and frees a large buffer.
  void tick(Session::Clock::time_point now);

 private:
  void read();
  void on_read(boost::system::error_code failed, std::size_t count);
  void hear();
  /// After what else is ready in this turn of the loop, so that it goes out together.
  void flush_soon();
  void flush();
  void on_written(boost::system::error_code failed);
  void end();

  raftkit::Stream stream_;
  Call::Executor executor_;
  /// A client that reads nothing does not answer either: what waits for it is dropped after both
  /// ping_interval and ping_timeout.
  const ConnectionRules& rules_;
  std::vector<std::uint8_t> in_;
  std::vector<std::uint8_t> out_;
  std::optional<Session> session_;
  Session::Clock::time_point last_heard_ = Session::Clock::now();
  bool is_pinged_ = false;
  bool is_writing_ = false;
  bool is_flushing_soon_ = false;
  bool is_ending_ = false;
};

}  // namespace kvstore::http2
