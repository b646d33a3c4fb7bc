#include "platform/container.hpp"

#include <filesystem>
#include <fstream>

#include <catch2/catch.hpp>

#include "support/temporary_directory.hpp"

namespace kvstore::platform {

TEST_CASE("The tightest limit of a cgroup and its parents counts", "[kvstore][platform]") {
  const raftkit::test::TemporaryDirectory directory;
  const std::string root = directory / "root";
  const auto write = [&](const std::string& path, const char* text) {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << text;
  };
  CHECK_FALSE(memory_limit_bytes(root));

  SECTION("v2") {
    write("/proc/self/cgroup", "0::/pod/own\n");
    write("/sys/fs/cgroup/pod/own/cpu.max", "max 100000\n");
    write("/sys/fs/cgroup/pod/own/memory.max", "max\n");
    write("/sys/fs/cgroup/pod/cpu.max", "50000 100000\n");
    write("/sys/fs/cgroup/pod/memory.max", "4096\n");
    write("/sys/fs/cgroup/memory.max", "8192\n");
  }
  SECTION("v1 in a container, which sees its group as the root") {
    write("/proc/self/cgroup", "4:memory:/docker/1\n1:cpu,cpuacct:/docker/1\n");
    write("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "100000\n");
    write("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n");
    write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "4096\n");
  }
  SECTION("v1 with a shared mount elsewhere, and a limit on a hidden parent") {
    write("/proc/self/cgroup", "4:cpu,memory:/task/1\n");
    write("/proc/self/mountinfo",
          "30 20 0:26 /task/1 /both rw shared:9 - cgroup none rw,cpu,memory\n31 20 0:26 /task/2 "
          "/other rw - cgroup none rw,cpu,memory\n");
    write("/both/cpu.cfs_quota_us", "100000\n");
    write("/both/cpu.cfs_period_us", "100000\n");
    write("/both/memory.stat", "cache 0\nhierarchical_memory_limit 4096\n");
    write("/other/memory.limit_in_bytes", "1024\n");
  }
  CHECK(usable_cpus(root) == 1);
  CHECK(memory_limit_bytes(root) == 4096U);
}

}  // namespace kvstore::platform
