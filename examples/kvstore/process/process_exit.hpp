// How the process ends: with which status, and in any case.
#pragma once

#include <chrono>

namespace kvstore {

/// Why a member stops.
struct StopReason {
  int signal = 0;       ///< the one that was received, if any
  int exit_status = 0;  ///< without a signal, or if the member failed as well
};

/// The exit status after `reason`. A signal ends the process here, by that signal, as its sender
/// expects; but for process 1, which the kernel protects from that and which ends with 0, as
/// etcd does.
[[nodiscard]] int exit_process(const StopReason& reason);

/// Whatever else is still under way or hangs, the process ends after `time`, as exit_process()
/// would end it. Once per process.
void exit_process_within(std::chrono::seconds time, const StopReason& reason);

}  // namespace kvstore
