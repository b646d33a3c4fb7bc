#include <ctime>

#include "runtime/boot_clock.hpp"

namespace raftkit::runtime {

std::uint64_t boot_clock_nanoseconds() {
  timespec time{};
#if defined(__linux__) && !defined(RAFTKIT_POSIX)
  ::clock_gettime(CLOCK_BOOTTIME, &time);
#else
  ::clock_gettime(CLOCK_MONOTONIC, &time);  // On macOS, this one goes on while the machine sleeps.
#endif
  return static_cast<std::uint64_t>(time.tv_sec) * 1'000'000'000 +
         static_cast<std::uint64_t>(time.tv_nsec);
}

}  // namespace raftkit::runtime
