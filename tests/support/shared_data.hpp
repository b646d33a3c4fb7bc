// Access to the optional test data from outside the repository.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <optional>
#include <string>

namespace raftkit::test {

/// Returns the path of a file in RAFTKIT_SHARED_DIR. If it is missing, the test counts as skipped.
inline std::optional<std::string> shared_file(const std::string& name) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread changes the environment
  if (const char* directory = std::getenv("RAFTKIT_SHARED_DIR")) {
    std::string path = std::string(directory) + "/" + name;
    if (std::filesystem::exists(path)) return path;
  }
  std::cout << "SKIPPED: needs " << name << " in RAFTKIT_SHARED_DIR\n";
  return std::nullopt;
}

}  // namespace raftkit::test
