// An HTTP/2 client connection: the socket I/O and keep-alive pings around a Session.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio
#include <vector>

#include "raftkit/stream.hpp"

#include "grpc/session.hpp"

namespace kvstore::http2 {

/// One read and at most one write are pending at a time, and they keep the object alive. Owner: the
/// thread of its executor.
class Connection final : public std::enable_shared_from_this<Connection> {
 public:
  Connection(raftkit::Stream stream,
             const Methods& methods,
             Call::Executor executor,
             std::string client,
             SessionOptions options = {});

  void start();
  /// Calls Session::release_calls().
  void release_calls();
  /// Calls Session::drain(). From then on tick() closes the connection once the client has its
  /// responses, whether or not the client reacts.
  void drain(const Status& why);
  void close();
  /// Must be called at least once a second. Pings an idle client, and closes the connection if the
  /// client is gone.
  void tick();

 private:
  void read();
  void on_read(boost::system::error_code failed, std::size_t count);
  void keep_alive(Clock::time_point now);
  void go_on_draining(Clock::time_point now);
  [[nodiscard]] bool is_delivering_answers();
  /// Flushes after the other work in this turn of the event loop, so that one write sends it all.
  void flush_soon();
  void flush();
  void on_written(boost::system::error_code failed);
  void end();

  raftkit::Stream stream_;
  Call::Executor executor_;
  /// A client that reads nothing cannot answer a ping either. Its pending output is dropped after
  /// ping_interval plus ping_timeout.
  const ConnectionRules& rules_;
  std::function<Clock::time_point()> now_;
  const std::shared_ptr<platform::MemoryPool> buffers_;
  platform::Reservation large_in_;   // for in_, while it is large
  platform::Reservation large_out_;  // for out_, likewise
  std::vector<std::uint8_t> in_;
  std::vector<std::uint8_t> out_;
  /// Only a read proves that the client is alive: the kernel of a frozen client still accepts
  /// writes.
  Clock::time_point last_read_;
  Clock::time_point writing_since_;
  std::optional<Clock::time_point> pinged_at_;
  std::optional<Clock::time_point> draining_since_;
  std::optional<Clock::time_point> ending_since_;
  bool has_answered_while_draining_ = false;
  bool is_writing_ = false;
  bool is_flushing_soon_ = false;
  // Declared last, because its calls use the members above when they finish.
  std::optional<Session> session_;
};

}  // namespace kvstore::http2
