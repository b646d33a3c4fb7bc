#include "bench/cost_meter.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <dlfcn.h>
#include <filesystem>
#include <fstream>
#include <linux/perf_event.h>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <sys/syscall.h>
#include <unistd.h>
#include <utility>

namespace raftkit::bench {

namespace {

/// Returns the numbers of the last line of `file` that begins with the word `name`.
std::vector<double> numbers_in(const char* file, std::string_view name) {
  std::vector<double> numbers;
  std::ifstream lines(file);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    if (std::string first; !(words >> first) || first != name) continue;
    numbers.clear();
    for (double number = 0; words >> number;)
      numbers.push_back(number);
  }
  return numbers;
}

Costs machine_totals() {
  constexpr std::size_t sent_segments = 10;
  // The columns are user, nice, system, idle, iowait, irq and softirq.
  const std::vector<double> cpu = numbers_in("/proc/stat", "cpu");
  const double busy_ticks = cpu.at(0) + cpu.at(1) + cpu.at(2) + cpu.at(5) + cpu.at(6);
  return {busy_ticks * 1e6 / static_cast<double>(sysconf(_SC_CLK_TCK)),
          numbers_in("/proc/stat", "ctxt").at(0),
          numbers_in("/proc/net/snmp", "Tcp:").at(sent_segments)};
}

std::map<int, double> cpu_us_by_thread(const std::vector<int>& pids) {
  std::map<int, double> times;
  for (const int pid : pids) {
    for (const auto& thread :
         std::filesystem::directory_iterator("/proc/" + std::to_string(pid) + "/task")) {
      double nanoseconds = 0;
      std::ifstream(thread.path() / "schedstat") >> nanoseconds;
      times[std::stoi(thread.path().filename())] = nanoseconds / 1e3;
    }
  }
  return times;
}

/// Returns -1 if it fails, for example because the thread has ended.
int open_counter(perf_event_attr& event, int thread) {
  return static_cast<int>(
      syscall(SYS_perf_event_open, &event, thread, -1, -1, PERF_FLAG_FD_CLOEXEC));
}

int open_call_counter(int thread) {
  perf_event_attr event{};
  event.type = PERF_TYPE_TRACEPOINT;
  event.size = sizeof event;
  event.inherit = 1;
  if (!(std::ifstream("/sys/kernel/tracing/events/raw_syscalls/sys_enter/id") >> event.config))
    return -1;
  return open_counter(event, thread);
}

/// Puts a uprobe on malloc() of the C library that this program uses.
int open_malloc_counter(int thread) {
  perf_event_attr event{};
  event.size = sizeof event;
  Dl_info found{};
  if (!(std::ifstream("/sys/bus/event_source/devices/uprobe/type") >> event.type) ||
      dladdr(dlsym(RTLD_NEXT, "malloc"), &found) == 0)
    return -1;
  event.uprobe_path = reinterpret_cast<std::uintptr_t>(found.dli_fname);
  event.probe_offset = reinterpret_cast<std::uintptr_t>(found.dli_saddr) -
                       reinterpret_cast<std::uintptr_t>(found.dli_fbase);
  return open_counter(event, thread);
}

double sum_of(const std::vector<int>& counters) {
  std::uint64_t sum = 0;
  for (const int counter : counters) {
    if (std::uint64_t count = 0; ::read(counter, &count, sizeof count) > 0) sum += count;
  }
  return static_cast<double>(sum);
}

}  // namespace

Costs Costs::per(double operations) const {
  return {machine_cpu_us / operations,
          context_switches / operations,
          packets / operations,
          busiest_thread_us / operations,
          system_calls / operations,
          allocations / operations};
}

CostMeter::CostMeter(std::vector<int> pids, bool counts_calls)
    : pids_(std::move(pids)), threads_before_(cpu_us_by_thread(pids_)), before_(machine_totals()) {
  if (!counts_calls) return;
  for (const auto& [thread, time] : threads_before_) {
    if (const int counter = open_call_counter(thread); counter >= 0)
      call_counters_.push_back(counter);
    if (const int counter = open_malloc_counter(thread); counter >= 0)
      malloc_counters_.push_back(counter);
  }
  if (call_counters_.empty())
    throw std::runtime_error(
        "cannot count system calls: run as root, after 'mount -t tracefs none "
        "/sys/kernel/tracing'");
}

CostMeter::~CostMeter() {
  for (const int counter : call_counters_)
    close(counter);
  for (const int counter : malloc_counters_)
    close(counter);
}

Costs CostMeter::total() const {
  const Costs now = machine_totals();
  Costs costs{.machine_cpu_us = now.machine_cpu_us - before_.machine_cpu_us,
              .context_switches = now.context_switches - before_.context_switches,
              .packets = now.packets - before_.packets,
              .system_calls = sum_of(call_counters_),
              .allocations = sum_of(malloc_counters_)};
  for (const auto& [thread, time] : cpu_us_by_thread(pids_)) {
    const double before = threads_before_.contains(thread) ? threads_before_.at(thread) : 0;
    costs.busiest_thread_us = std::max(costs.busiest_thread_us, time - before);
  }
  return costs;
}

}  // namespace raftkit::bench
