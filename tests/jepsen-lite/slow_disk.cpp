// To be preloaded: a disk whose syncs take as many milliseconds as the file says that SLOW_DISK
// names. While the number is negative, they hang. SLOW_LOG does the same for standard error.
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <sys/syscall.h>
#include <thread>
#include <unistd.h>

namespace {

constexpr std::chrono::milliseconds kWhileHanging{20};

void wait_as_in(const char* variable) {
  const char* const path = std::getenv(variable);  // NOLINT(concurrency-mt-unsafe): never set
  const int before = errno;
  std::int64_t milliseconds = 0;
  while (path != nullptr && std::ifstream(path) >> milliseconds && milliseconds < 0)
    std::this_thread::sleep_for(kWhileHanging);
  std::this_thread::sleep_for(std::chrono::milliseconds(milliseconds));
  errno = before;
}

}  // namespace

extern "C" {
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the system's are reserved
int fsync(int file) {
  wait_as_in("SLOW_DISK");
  return static_cast<int>(::syscall(SYS_fsync, file));
}
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int fdatasync(int file) {
  wait_as_in("SLOW_DISK");
  return static_cast<int>(::syscall(SYS_fdatasync, file));
}
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
ssize_t write(int file, const void* bytes, size_t count) {
  if (file == STDERR_FILENO) wait_as_in("SLOW_LOG");
  return ::syscall(SYS_write, file, bytes, count);
}
}
