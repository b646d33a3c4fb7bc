// What /proc tells about the machine and the process. Without it the results are empty.
#pragma once

#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>

namespace raftkit::assembly {

/// Returns a text that all processes of this kernel share, also in containers, and that clones of
/// one image do not.
[[nodiscard]] inline std::string boot_id() {
  std::string id;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> id;
  return id;
}

[[nodiscard]] inline std::string program_file_name() {
  std::error_code unknown;
  return std::filesystem::read_symlink("/proc/self/exe", unknown).filename();
}

}  // namespace raftkit::assembly
