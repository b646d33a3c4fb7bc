// WebSocket connections, over which the gateway's streams run in both directions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "http/reply.hpp"
#include "http/timed_stream.hpp"

namespace kvstore {

[[nodiscard]] bool is_websocket_upgrade(const HttpRequest& request);

/// What a client has sent, and the server still has in memory.
struct HeldRequest {
  std::size_t bytes = 0;
  bool is_complete = false;
};
enum class Hold : std::uint8_t { granted, later, refused };
/// Asks whether the client may send more. After Hold::later, `retry` is called. Without a
/// `retry`, it only reports that the request has shrunk.
using HoldRequest = std::function<Hold(const HeldRequest&, std::function<void()> retry)>;

struct WebSocketLimits {
  std::size_t message_bytes = 0;
  HoldRequest hold;
  std::function<void(HttpReply::Request)> release_request;  ///< See HttpReply::release_request().
};

/// Answers the upgrade `request`, and calls `serve` if the handshake succeeds. The connection
/// closes when the reply ends, or when the client exceeds a limit.
void accept_websocket(std::shared_ptr<TimedStream> stream,
                      const HttpRequest& request,
                      WebSocketLimits limits,
                      std::function<void(const std::shared_ptr<DuplexReply>&)> serve);

}  // namespace kvstore
