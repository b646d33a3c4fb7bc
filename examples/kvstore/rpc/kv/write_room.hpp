// Finds the memory for the response to a write before it is proposed. Afterwards it can neither
// wait nor be refused.
#pragma once

#include <functional>
#include <memory>

#include "grpc/call.hpp"
#include "proto/kvstore.pb.h"
#include "rpc/service_context.hpp"

namespace kvstore {

/// Returns whether the response to `command` may be too large to be built without a reservation.
[[nodiscard]] bool needs_room(const ServiceContext& context,
                              const Call& call,
                              const Command& command);

/// Reads what `command` would return now. Then it calls `then` on the call's thread, with a
/// reservation to keep until the call is answered. It refuses the call if the response can never
/// fit.
void reserve_room(const ServiceContext& context,
                  const std::shared_ptr<Call>& call,
                  std::shared_ptr<const Command> command,
                  std::function<void(std::shared_ptr<Readers::Held>)> then);

}  // namespace kvstore
