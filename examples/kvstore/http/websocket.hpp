// WebSocket connections, over which the gateway's streams run in both directions.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "http/reply.hpp"
#include "http/timed_stream.hpp"

namespace kvstore {

[[nodiscard]] bool is_websocket_upgrade(const HttpRequest& request);

struct WebSocketLimits {
  std::size_t message_bytes = 0;
  /// Is told how many bytes of the client's messages are in memory, and returns whether that is
  /// allowed.
  std::function<bool(std::size_t)> may_hold;
};

/// Answers the upgrade `request`, and calls `serve` if the handshake succeeds. The connection
/// closes when the reply ends, or when the client exceeds a limit.
void accept_websocket(std::shared_ptr<TimedStream> stream,
                      const HttpRequest& request,
                      WebSocketLimits limits,
                      std::function<void(const std::shared_ptr<DuplexReply>&)> serve);

}  // namespace kvstore
