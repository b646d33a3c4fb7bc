// Conversion of NodeOptions into the options of the driver and the core.
#pragma once

#include "raftkit/node.hpp"
#include "raftkit/state_machine.hpp"

#include "driver/driver.hpp"
#include "runtime/requests.hpp"

namespace raftkit::runtime {

/// Returns a number from the system's source of randomness.
[[nodiscard]] std::uint64_t draw_number();

/// `given` must be valid. Durations are converted to ticks of one heartbeat interval. The
/// `incarnation` is random even with a fixed seed: a restarted node is not its predecessor.
[[nodiscard]] driver::DriverOptions driver_options(const NodeOptions& given,
                                                   StateMachineKind kind,
                                                   std::uint64_t incarnation = draw_number());

/// Returns the options for unreplicated requests. Moves `given.answer` into the result.
[[nodiscard]] RequestOptions take_request_options(NodeOptions& given);
}  // namespace raftkit::runtime
