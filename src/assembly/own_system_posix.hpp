// What /proc tells about the machine. Without it the result is empty.
#pragma once

#include <fstream>
#include <string>

namespace raftkit::assembly {

/// Returns a text that all processes of this kernel share, also in containers, and that clones of
/// one image do not.
[[nodiscard]] inline std::string boot_id() {
  std::string id;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> id;
  return id;
}

}  // namespace raftkit::assembly
