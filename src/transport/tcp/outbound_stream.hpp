// The connection over which one peer is sent messages.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "raftkit/transport.hpp"

#include "transport/peer/message_source.hpp"
#include "transport/tcp/tcp_context.hpp"
#include "wire/frame_writer.hpp"

namespace raftkit::transport {

/// Writes frames for as long as its owner has messages; nothing is expected in return but the end.
/// Many small messages go out in one write. A ping shows the other side that we live when there is
/// nothing else to send; otherwise one goes along with a write now and then, to measure the round
/// trip. Owner: the executor.
class OutboundStream : public std::enable_shared_from_this<OutboundStream> {
 public:
  /// Not called after close().
  class Owner : public MessageSource {
   public:
    /// All that there was is written.
    virtual void on_drained() = 0;
    /// The connection is over. Not from inside flush().
    virtual void on_broken(Error error) = 0;
  };

  OutboundStream(
      TcpContextPtr context, Stream stream, NodeId peer, wire::ConnectionSeed seed, Owner& owner);

  /// The peer closes a connection that is idle for `peers_idle_timeout`; 0: it has not said.
  void start(std::chrono::milliseconds peers_idle_timeout);
  /// A write `at_once` needs no completion handler if the socket takes all of it. Until the handler
  /// of any other write runs, further messages gather for the next one.
  enum class Sending : std::uint8_t { at_once, with_handler };
  /// The owner has messages, perhaps.
  void flush(Sending sending);
  /// Shows that we live, unless something is being written anyway.
  void ping();
  void close();

 private:
  void add_ping();
  void begin_write();
  [[nodiscard]] std::size_t write_at_once();
  void write();
  /// Returns whether the whole batch is written.
  [[nodiscard]] bool advance(std::size_t count);
  void watch_for_end();
  void tick();
  void broken(Error error);

  TcpContextPtr context_;
  Stream stream_;
  NodeId peer_;
  wire::FrameWriter writer_;
  Owner* owner_;  ///< null: closed

  wire::WriteBatch batch_;                   ///< being written
  std::vector<asio::const_buffer> buffers_;  ///< what is left of it, from next_buffer_ on
  std::size_t next_buffer_ = 0;
  bool writing_ = false;
  bool is_ping_due_ = false;
  Clock::time_point last_progress_;
  Clock::duration longest_silence_{};  ///< that both ends allow

  asio::steady_timer timer_;
  std::array<std::byte, 1> unexpected_{};
};

}  // namespace raftkit::transport
