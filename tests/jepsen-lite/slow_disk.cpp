// To be preloaded: a disk whose syncs take as many milliseconds as the file says that SLOW_DISK
// names. While the number is negative, they hang.
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <sys/syscall.h>
#include <thread>
#include <unistd.h>

namespace {

constexpr std::chrono::milliseconds kWhileHanging{20};

void wait_for_disk() {
  static const char* const path = std::getenv("SLOW_DISK");  // NOLINT(concurrency-mt-unsafe): once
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
  wait_for_disk();
  return static_cast<int>(::syscall(SYS_fsync, file));
}
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
int fdatasync(int file) {
  wait_for_disk();
  return static_cast<int>(::syscall(SYS_fdatasync, file));
}
}
