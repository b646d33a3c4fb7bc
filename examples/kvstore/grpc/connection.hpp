// A Session on a connection.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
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
             std::string client,
             SessionOptions options = {});

  void start();
  /// Session::release_calls().
  void release_calls();
  /// Session::drain(). From then on tick() closes the connection once the client has its answers,
  /// whether or not the client reacts.
  void drain(const Status& why);
  void close();
  /// At least once a second: pings a silent client, closes the connection if the client is gone,
  /// and frees a large buffer.
  void tick();

 private:
  void read();
  void on_read(boost::system::error_code failed, std::size_t count);
  void keep_alive(Clock::time_point now);
  void go_on_draining(Clock::time_point now);
  [[nodiscard]] bool is_delivering_answers();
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
  std::function<Clock::time_point()> now_;
  std::vector<std::uint8_t> in_;
  std::vector<std::uint8_t> out_;
  /// Only a read counts: the kernel of a frozen client accepts writes, too.
  Clock::time_point last_read_;
  Clock::time_point writing_since_;
  std::optional<Clock::time_point> pinged_at_;
  std::optional<Clock::time_point> draining_since_;
  std::optional<Clock::time_point> ending_since_;
  bool has_answered_while_draining_ = false;
  bool is_writing_ = false;
  bool is_flushing_soon_ = false;
  std::optional<Session> session_;  // last: its calls use the members above as they end
};

}  // namespace kvstore::http2
