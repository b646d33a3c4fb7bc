// Helpers that run external programs.
#pragma once

#include <string>
#include <vector>

namespace raftkit::jepsen {

/// Runs a program of the system to its end, with what it says; whether it succeeded.
[[nodiscard]] bool succeeds(std::vector<std::string> words);

/// For exec. `words` must outlive them.
[[nodiscard]] std::vector<char*> pointers_to(std::vector<std::string>& words);

}  // namespace raftkit::jepsen
