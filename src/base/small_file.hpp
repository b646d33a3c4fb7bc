// Reading a file of settings. It is inline because the base library must not reference file
// symbols.
#pragma once

#include <array>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <string>
#include <system_error>

#include "raftkit/result.hpp"

namespace raftkit::base {

/// Unlike std::ifstream, this opens no descriptor that a child process could inherit.
/// Errors, without the path: io_error · invalid_option: the file is too large.
[[nodiscard]] inline Result<std::string> read_small_file(const std::string& path,
                                                         std::size_t most_mib) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "rbe"),
                                                             &std::fclose);
  std::string content;
  for (std::array<char, 4096> buffer{}; file != nullptr && std::ferror(file.get()) == 0;) {
    if (content.size() > most_mib << 20U)
      return Error(Errc::invalid_option, "it is larger than " + std::to_string(most_mib) + " MiB");
    if (std::feof(file.get()) != 0) return content;
    content.append(buffer.data(), std::fread(buffer.data(), 1, buffer.size(), file.get()));
  }
  return Error(Errc::io_error, std::generic_category().message(errno));
}

}  // namespace raftkit::base
