// Starts the library's threads. It is inline because the base library must not reference thread
// symbols.
#pragma once

#include <csignal>
#include <pthread.h>
#include <thread>
#include <utility>

namespace raftkit::base {

/// A thread that starts while this exists takes no signal that is meant for the process. A program
/// may block its signals only after it has started the library, and then wait for them. Signals
/// that a thread causes by itself stay open, for crash handlers and profilers.
class SignalsBlocked {
 public:
  SignalsBlocked() {
    sigset_t blocked;
    sigfillset(&blocked);
    for (const int own : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT, SIGPROF})
      sigdelset(&blocked, own);
    ::pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked(SignalsBlocked&&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(SignalsBlocked&&) = delete;
  ~SignalsBlocked() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

 private:
  sigset_t before_{};
};

/// `name` has at most 15 characters, and `top -H` and debuggers show it. Throws
/// std::system_error, as std::thread does.
template <class Body>
[[nodiscard]] std::thread start_thread(const char* name, Body&& body) {
  const SignalsBlocked blocked;
  std::thread thread(std::forward<Body>(body));
  (void)::pthread_setname_np(thread.native_handle(), name);
  return thread;
}

}  // namespace raftkit::base
