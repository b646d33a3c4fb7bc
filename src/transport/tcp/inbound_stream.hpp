// The connection over which one peer sends messages.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>

#include "transport/tcp/tcp_context.hpp"
#include "wire/frame_parser.hpp"

namespace raftkit::transport {

/// Reads frames and hands the messages in them to the handler. Owner: the executor.
class InboundStream : public std::enable_shared_from_this<InboundStream> {
 public:
  InboundStream(TcpContextPtr context,
                Stream stream,
                const Sender& peer,
                wire::ConnectionSeed seed,
                std::function<void(Error)> on_closed);

  /// Before start(): the stream ends when that program is not admitted any more.
  void set_program(const PeerProgram& program) { program_ = program; }
  /// Before start(): the version of the protocol that the handshake has chosen.
  void set_version(std::uint32_t version) { carries_groups_ = version >= kGroupVersion; }
  /// `received`: bytes that came behind the handshake.
  void start(std::span<const std::byte> received);
  /// `on_closed` is not called then.
  void close();

  /// When to close because this node is no peer any more; empty: it is one again.
  void leave_at(std::optional<Clock::time_point> when) { leave_at_ = when; }

  /// Whether anything has come yet.
  [[nodiscard]] bool has_received() const { return parser_.frames() != 0; }

 private:
  void read();
  /// Takes the messages that are complete; whether the connection goes on.
  [[nodiscard]] bool deliver();
  [[nodiscard]] Result<void> deliver(const wire::ReceivedMessage& received);
  [[nodiscard]] Result<void> deliver_exchange(const wire::ReceivedMessage& received);
  [[nodiscard]] Result<void> deliver_notices(const wire::ReceivedMessage& received);
  /// Returns false, and counts a dropped message, unless this connection carries groups.
  [[nodiscard]] bool admit_groups();
  [[nodiscard]] bool is_addressed(NodeId from, NodeId to) const;
  [[nodiscard]] Error misdirected(NodeId from, NodeId to) const;
  void tick();
  void end(Error why);

  TcpContextPtr context_;
  Stream stream_;
  Sender peer_;
  PeerProgram program_;
  bool carries_groups_ = false;
  wire::FrameParser parser_;
  wire::Decoder decoder_;
  std::function<void(Error)> on_closed_;  ///< empty: closed
  Clock::time_point last_received_;
  std::optional<Clock::time_point> leave_at_;
  asio::steady_timer timer_;
};

}  // namespace raftkit::transport
