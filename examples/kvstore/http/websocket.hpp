// WebSocket connections, over which the gateway's streams run in both directions.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "http/reply.hpp"
#include "http/timed_stream.hpp"

namespace kvstore {

[[nodiscard]] bool is_websocket_upgrade(const HttpRequest& request);

/// Answers the upgrade `request`, and calls `serve` if the handshake succeeds. The connection
/// closes when the reply ends, or when the client sends a message of more than `max_message_bytes`.
void accept_websocket(std::shared_ptr<TimedStream> stream,
                      const HttpRequest& request,
                      std::size_t max_message_bytes,
                      std::function<void(const std::shared_ptr<DuplexReply>&)> serve);

}  // namespace kvstore
