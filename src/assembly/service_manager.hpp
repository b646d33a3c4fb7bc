// A client of the sd_notify(3) protocol, which reports the state of this service to systemd.
#pragma once

#include <string_view>

#include "raftkit/log_sink.hpp"

namespace kvstore::platform {

/// Sends `state`, such as "READY=1", as one datagram. `address` is the value of NOTIFY_SOCKET: an
/// absolute path, or "@" and the name of an abstract socket. If it is null or empty, no service
/// manager listens and nothing happens. A failure is logged as `service_manager_not_notified`.
/// While the receiver's queue is full, the call blocks for up to 5 seconds.
void notify_service_manager(const char* address, std::string_view state, raftkit::LogSink& log);

}  // namespace kvstore::platform
