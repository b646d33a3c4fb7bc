// Finds the memory for the response to a write before it is proposed. Afterwards it can neither
// wait nor be refused.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "grpc/call.hpp"
#include "proto/kvstore.pb.h"
#include "rpc/service_context.hpp"

namespace kvstore {

/// The memory for a response, which the caller keeps until the call is answered. It may be null.
using Room = std::shared_ptr<void>;

/// Returns room for the largest response that `command` can have, or nothing if the caller must use
/// reserve_room().
[[nodiscard]] std::optional<Room> room_for_any_response(const ServiceContext& context,
                                                        const Call& call,
                                                        const Command& command);

/// Reads what `command` would return now. Then it calls `then` on the call's thread. It refuses the
/// call if the response can never fit.
void reserve_room(const ServiceContext& context,
                  const std::shared_ptr<Call>& call,
                  std::shared_ptr<const Command> command,
                  std::function<void(Room)> then);

}  // namespace kvstore
