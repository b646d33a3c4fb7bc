#include "process/process_exit.hpp"

#include <csignal>
#include <unistd.h>

namespace kvstore {

namespace {

// Read by a signal handler. Written before its signal can arrive, and never again.
StopReason last_reason;  // NOLINT(cppcoreguidelines-avoid-non-const-global-variables)

/// Calls only async-signal-safe functions.
int end(const StopReason& reason) {
  if (reason.signal == 0 || reason.exit_status != 0) return reason.exit_status;
  if (::getpid() == 1) return 0;
  (void)std::signal(reason.signal, SIG_DFL);
  // A handler may run with it blocked: under ThreadSanitizer each one does.
  sigset_t blocked;
  (void)::sigemptyset(&blocked);
  (void)::sigaddset(&blocked, reason.signal);
  (void)::pthread_sigmask(SIG_UNBLOCK, &blocked, nullptr);
  (void)std::raise(reason.signal);
  constexpr int by_signal = 128;
  return by_signal + reason.signal;
}

extern "C" void end_now(int /*signal*/) {
  ::_exit(end(last_reason));
}

}  // namespace

int exit_process(const StopReason& reason) {
  return end(reason);
}

void exit_process_within(std::chrono::seconds time, const StopReason& reason) {
  last_reason = reason;
  // Not a thread that waits: there may be none to be had, and this works whatever the others do.
  (void)std::signal(SIGALRM, end_now);
  ::alarm(static_cast<unsigned>(time.count()));
}

std::string exit_message(const raftkit::Error& failure) {
  if (failure != raftkit::Errc::removed) return failure.message();
  // Start scripts that were written for etcd wait for these words.
  return failure.message() + " (the member has been permanently removed from the cluster)";
}

}  // namespace kvstore
