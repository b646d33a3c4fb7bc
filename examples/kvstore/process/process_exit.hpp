// The exit of the process: its exit status, and a deadline for the shutdown.
#pragma once

#include <chrono>
#include <string>

#include "raftkit/result.hpp"

namespace kvstore {

/// The reason why a member stops.
struct StopReason {
  int signal = 0;       ///< The signal that was received, if any.
  int exit_status = 0;  ///< Applies without a signal, or if the member also failed.
};

/// Returns the exit status for `reason`. After a signal, the process instead terminates here by
/// that signal, as the sender expects. Process 1 is the exception: the kernel protects it from such
/// signals, so it exits with 0, as etcd does.
[[nodiscard]] int exit_process(const StopReason& reason);

/// Makes the process exit after `time` as exit_process() would, even if the shutdown hangs. May be
/// called only once per process.
void exit_process_within(std::chrono::seconds time, const StopReason& reason);

/// Returns the message for the log line of a member that ends with `failure`.
[[nodiscard]] std::string exit_message(const raftkit::Error& failure);

}  // namespace kvstore
