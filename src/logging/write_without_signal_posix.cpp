#include <cerrno>
#include <csignal>
#include <ctime>
#include <fcntl.h>
#include <unistd.h>

#include "logging/write_without_signal.hpp"

namespace raftkit::logging {

ssize_t write_without_signal(int descriptor, std::string_view text) {
#ifdef F_SETNOSIGPIPE
  (void)::fcntl(descriptor, F_SETNOSIGPIPE, 1);  // macOS may send the signal to any thread.
#endif
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGPIPE);
  sigaddset(&signals, SIGXFSZ);
  const auto is_pending = [] {
    sigset_t pending;
    sigpending(&pending);
    return sigismember(&pending, SIGPIPE) == 1 || sigismember(&pending, SIGXFSZ) == 1;
  };
  const bool was_pending = is_pending();
  sigset_t before;
  pthread_sigmask(SIG_BLOCK, &signals, &before);
  const ssize_t written = ::write(descriptor, text.data(), text.size());
  const int reason = errno;
  if (written < 0 && !was_pending) {
#if defined(__linux__) && !defined(RAFTKIT_POSIX)
    constexpr timespec at_once{};
    (void)sigtimedwait(&signals, nullptr, &at_once);
#else
    int taken = 0;
    if (is_pending()) (void)sigwait(&signals, &taken);
#endif
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  errno = reason;
  return written;
}

}  // namespace raftkit::logging
