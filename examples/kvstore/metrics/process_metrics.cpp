#include "metrics/process_metrics.hpp"

#include <sys/resource.h>

#include "platform/process_usage.hpp"

namespace kvstore {

namespace {

double cpu_seconds() {
  rusage used{};
  ::getrusage(RUSAGE_SELF, &used);
  const auto seconds = [](const timeval& time) {
    constexpr double microsecond = 1e-6;
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) * microsecond;
  };
  return seconds(used.ru_utime) + seconds(used.ru_stime);
}

double max_descriptors() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  return static_cast<double>(limit.rlim_cur);
}

}  // namespace

void add_process_metrics(raftkit::Metrics& metrics) {
  metrics.counter({"process_cpu_seconds_total", "Total user and system CPU time spent in seconds."},
                  cpu_seconds);
  metrics.gauge({"process_resident_memory_bytes", "Resident memory size in bytes."},
                platform::resident_bytes);
  metrics.gauge({"process_virtual_memory_bytes", "Virtual memory size in bytes."},
                platform::virtual_bytes);
  metrics.gauge(
      {"process_start_time_seconds", "Start time of the process since unix epoch in seconds."},
      [started = platform::start_seconds()] { return started; });
  metrics.gauge({"process_open_fds", "Number of open file descriptors."},
                platform::open_descriptors);
  metrics.gauge({"process_max_fds", "Maximum number of open file descriptors."}, max_descriptors);
  metrics.gauge({"os_fd_used", "The number of used file descriptors."}, platform::open_descriptors);
  metrics.gauge({"os_fd_limit", "The file descriptor limit."}, max_descriptors);
}

}  // namespace kvstore
