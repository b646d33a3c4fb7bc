#include <algorithm>
#include <fstream>
#include <sched.h>
#include <string_view>
#include <thread>
#include <vector>

#include "platform/container.hpp"

namespace kvstore::platform {
namespace {

/// Returns the directories of this process's group and of its parents. A container sees only the
/// last one.
std::vector<std::string> cgroups_of(const std::string& root, const char* controller) {
  std::vector<std::string> directories;
  std::ifstream lines(root + "/proc/self/cgroup");
  for (std::string id, names, path; std::getline(lines, id, ':') &&
                                    std::getline(lines, names, ':') && std::getline(lines, path);) {
    if (!names.empty() &&
        ("," + names).append(",").find(std::string(",") + controller + ",") == std::string::npos)
      continue;
    const std::string mount = root + "/sys/fs/cgroup/" + (names.empty() ? "" : controller);
    for (; path.find('/') != std::string::npos; path.resize(path.rfind('/')))
      directories.push_back(mount + path);
    directories.push_back(mount);
  }
  return directories;
}

}  // namespace

std::size_t usable_cpus(const std::string& root) {
  cpu_set_t allowed;
  std::int64_t cpus = std::thread::hardware_concurrency();
  if (::sched_getaffinity(0, sizeof allowed, &allowed) == 0) cpus = CPU_COUNT(&allowed);
  for (const std::string& group : cgroups_of(root, "cpu")) {
    std::int64_t quota = 0;
    std::int64_t period = 0;
    std::ifstream(group + "/cpu.max") >> quota >> period;
    std::ifstream(group + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(group + "/cpu.cfs_period_us") >> period;
    if (quota > 0 && period > 0) cpus = std::min(cpus, (quota + period - 1) / period);
  }
  return static_cast<std::size_t>(std::max<std::int64_t>(cpus, 1));
}

std::optional<std::uint64_t> memory_limit_bytes(const std::string& root) {
  constexpr std::uint64_t none = std::uint64_t{1}
                                 << 62;  // Version 1 shows nearly 2^63 for no limit.
  std::optional<std::uint64_t> least;
  for (const std::string& group : cgroups_of(root, "memory")) {
    for (const char* file : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
      if (std::uint64_t bytes = 0; std::ifstream(group + file) >> bytes && bytes < none)
        least = std::min(bytes, least.value_or(bytes));
    }
  }
  return least;
}

}  // namespace kvstore::platform
