// A client of the sd_notify(3) protocol, which reports the state of this service to systemd.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "raftkit/log_sink.hpp"

namespace raftkit::assembly {

/// Sends `state`, such as "READY=1", as one datagram. `address` is the value of NOTIFY_SOCKET: an
/// absolute path, or "@" and the name of an abstract socket. If it is null or empty, no service
/// manager listens and nothing happens. A failure is logged as `service_manager_not_notified`.
/// While the receiver's queue is full, the call blocks for up to 5 seconds.
void notify_service_manager(const char* address, std::string_view state, LogSink& log);

/// Returns the bytes that this process has read and written, or 0 if the system does not tell.
[[nodiscard]] std::uint64_t transferred_bytes();

/// Returns the report for an interval of a start in which the process has transferred `bytes`.
[[nodiscard]] std::string start_report(const std::string& text,
                                       bool may_progress,
                                       std::uint64_t bytes);

}  // namespace raftkit::assembly
