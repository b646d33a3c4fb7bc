// Latency statistics, and child processes that exit with the benchmark.
#pragma once

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <functional>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <system_error>
#include <unistd.h>
#include <vector>

namespace raftkit::bench {

using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

inline constexpr std::size_t kCommandBytes = 256;

/// How long each operation took. Owner: one thread at a time.
class Latencies {
 public:
  void add_since(Clock::time_point begin) {
    microseconds_.push_back(std::chrono::duration<float, std::micro>(Clock::now() - begin).count());
  }
  void add(const Latencies& more) {
    microseconds_.insert(microseconds_.end(), more.microseconds_.begin(), more.microseconds_.end());
  }
  [[nodiscard]] double count() const { return static_cast<double>(microseconds_.size()); }
  /// In microseconds.
  [[nodiscard]] double quantile(double share) {
    if (microseconds_.empty()) return 0;
    const auto at = microseconds_.begin() + static_cast<std::ptrdiff_t>(share * (count() - 1));
    std::nth_element(microseconds_.begin(), at, microseconds_.end());
    return *at;
  }

 private:
  std::vector<float> microseconds_;
};

[[nodiscard]] inline Latencies repeat_for(Seconds time, const std::function<void()>& operation) {
  Latencies latencies;
  const auto end = Clock::now() + time;
  for (auto begin = Clock::now(); begin < end; begin = Clock::now()) {
    operation();
    latencies.add_since(begin);
  }
  return latencies;
}

/// A process that runs `main`, to be started while this one has a single thread.
class Child {
 public:
  explicit Child(const std::function<void()>& main) : pid_(::fork()) {
    if (pid_ < 0) throw std::system_error(errno, std::generic_category(), "fork");
    if (pid_ > 0) return;
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    try {
      main();
    } catch (const std::exception& failed) {
      (void)std::fprintf(stderr, "node-bench: %s\n", failed.what());
    }
    ::_exit(1);
  }
  Child(const Child&) = delete;
  Child& operator=(const Child&) = delete;
  Child(Child&&) = delete;
  Child& operator=(Child&&) = delete;
  ~Child() {                // ends it
    ::kill(pid_, SIGTERM);  // which lets a profiler write its results
    ::waitpid(pid_, nullptr, 0);
  }

  [[nodiscard]] int pid() const { return pid_; }

 private:
  int pid_;
};

}  // namespace raftkit::bench
