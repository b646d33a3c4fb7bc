#include <algorithm>
#include <fstream>
#include <linux/magic.h>
#include <map>
#include <sched.h>
#include <sstream>
#include <sys/vfs.h>
#include <thread>
#include <vector>

#include "platform/container.hpp"

namespace kvstore::platform {
namespace {

bool lists(const std::string& names, const std::string& name) {
  return ("," + names + ",").find("," + name + ",") != std::string::npos;
}

/// Maps the mounts of a controller, or of version 2 if that is empty, to the groups that they show.
std::map<std::string, std::string> mounts_of(const std::string& root,
                                             const std::string& controller) {
  std::map<std::string, std::string> mounts{{"/sys/fs/cgroup/" + controller, ""}};
  std::ifstream lines(root + "/proc/self/mountinfo");
  for (std::string line, other, top, mount; std::getline(lines, line);) {
    std::istringstream(line) >> other >> other >> other >> top >> mount;
    if (line.contains(controller.empty() ? " - cgroup2 " : " - cgroup ") &&
        (controller.empty() || lists(line.substr(line.rfind(' ') + 1), controller)))
      mounts[mount] = top == "/" ? "" : top;
  }
  return mounts;
}

/// Returns the directories of this process's group and of those parents that it can see.
std::vector<std::string> cgroups_of(const std::string& root, const char* controller) {
  std::vector<std::string> directories;
  std::ifstream lines(root + "/proc/self/cgroup");
  for (std::string id, names, own; std::getline(lines, id, ':') &&
                                   std::getline(lines, names, ':') && std::getline(lines, own);) {
    if (!names.empty() && !lists(names, controller)) continue;
    for (const auto& [mount, top] : mounts_of(root, names.empty() ? "" : controller)) {
      if (!(own + "/").starts_with(top + "/")) continue;
      const std::string base = directories.emplace_back(root + mount);
      for (std::string path = own.substr(top.size()); !path.empty(); path.resize(path.rfind('/')))
        directories.push_back(base + path);
    }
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
    std::ifstream figures(group + "/memory.stat");  // It covers the parents that are not visible.
    std::string name;
    for (std::uint64_t bytes = 0; figures >> name >> bytes;) {
      if (name == "hierarchical_memory_limit" && bytes < none)
        least = std::min(bytes, least.value_or(bytes));
    }
  }
  return least;
}

bool is_on_tmpfs(const std::string& path) {
  struct statfs system = {};
  return ::statfs(path.c_str(), &system) == 0 && system.f_type == TMPFS_MAGIC;
}

}  // namespace kvstore::platform
