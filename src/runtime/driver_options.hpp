// What an embedder's options are to the driver and to the core.
#pragma once

#include "raftkit/node.hpp"
#include "raftkit/state_machine.hpp"

#include "driver/driver.hpp"
#include "runtime/requests.hpp"

namespace raftkit::runtime {

/// `given` is valid. Times become ticks of one heartbeat interval.
[[nodiscard]] driver::DriverOptions driver_options(const NodeOptions& given, StateMachineKind kind);
/// The same for requests beside the log. Takes `given.answer` away.
[[nodiscard]] RequestOptions take_request_options(NodeOptions& given);

}  // namespace raftkit::runtime
