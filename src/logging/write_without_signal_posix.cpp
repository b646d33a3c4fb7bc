#include <cerrno>
#include <csignal>
#include <ctime>
#include <unistd.h>

#include "logging/write_without_signal.hpp"

namespace raftkit::logging {

ssize_t write_without_signal(int descriptor, std::string_view text) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGPIPE);
  sigaddset(&signals, SIGXFSZ);
  sigset_t pending;
  sigpending(&pending);
  const bool was_pending =
      sigismember(&pending, SIGPIPE) == 1 || sigismember(&pending, SIGXFSZ) == 1;
  sigset_t before;
  pthread_sigmask(SIG_BLOCK, &signals, &before);
  const ssize_t written = ::write(descriptor, text.data(), text.size());
  const int reason = errno;
  if (written < 0 && !was_pending) {
    constexpr timespec at_once{};
    (void)sigtimedwait(&signals, nullptr, &at_once);
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  errno = reason;
  return written;
}

}  // namespace raftkit::logging
