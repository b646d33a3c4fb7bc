#include "bench/node/slow_clock.hpp"

#include <atomic>
#include <chrono>
#include <ctime>
#include <dlfcn.h>
#include <sys/mman.h>
#include <sys/timerfd.h>

namespace raftkit::bench {

namespace {

using std::chrono::nanoseconds;

/// The time of each clock when it was slowed down, or 0.
struct SlowSince {
  std::atomic<nanoseconds> monotonic;
  std::atomic<nanoseconds> boot;
};

/// It is null until the program's static objects are initialized.
// NOLINTNEXTLINE(*-avoid-non-const-global-variables): it must exist before the first fork
SlowSince* const kSlowSince = static_cast<SlowSince*>(
    ::mmap(nullptr, sizeof(SlowSince), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0));

nanoseconds slow_since(clockid_t clock) {
  if (kSlowSince == nullptr || (clock != CLOCK_MONOTONIC && clock != CLOCK_BOOTTIME)) return {};
  return clock == CLOCK_BOOTTIME ? kSlowSince->boot : kSlowSince->monotonic;
}

nanoseconds from_timespec(const timespec& time) {
  return std::chrono::seconds(time.tv_sec) + nanoseconds(time.tv_nsec);
}

timespec to_timespec(nanoseconds time) {
  return {time.count() / std::nano::den, time.count() % std::nano::den};
}

template <class Function>
Function* from_libc(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

}  // namespace

void slow_down_clock() {
  timespec now{};
  ::clock_gettime(CLOCK_MONOTONIC, &now);
  kSlowSince->monotonic = from_timespec(now);
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  kSlowSince->boot = from_timespec(now);
}

// These two replace the C library's functions in the whole program.
// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): its names are reserved

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  static const auto real = from_libc<int(clockid_t, timespec*)>("clock_gettime");
  const nanoseconds since = slow_since(clock);
  const int status = real(clock, time);
  if (since.count() != 0)
    *time = to_timespec(since + (from_timespec(*time) - since) / kClockSlowdown);
  return status;
}

extern "C" int timerfd_settime(int timer,
                               int flags,
                               const itimerspec* given,
                               itimerspec* old) noexcept {
  static const auto real =
      from_libc<int(int, int, const itimerspec*, itimerspec*)>("timerfd_settime");
  itimerspec wait = *given;
  if (flags == 0 && slow_since(CLOCK_MONOTONIC).count() != 0)
    wait.it_value = to_timespec(from_timespec(wait.it_value) * kClockSlowdown);
  return real(timer, flags, &wait, old);
}

// NOLINTEND(readability-inconsistent-declaration-parameter-name)

}  // namespace raftkit::bench
