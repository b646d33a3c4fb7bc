#include <ctime>

#include "runtime/boot_clock.hpp"

namespace raftkit::runtime {

std::uint64_t boot_clock_nanoseconds() {
  timespec time{};
  ::clock_gettime(CLOCK_BOOTTIME, &time);
  return static_cast<std::uint64_t>(time.tv_sec) * 1'000'000'000 +
         static_cast<std::uint64_t>(time.tv_nsec);
}

}  // namespace raftkit::runtime
