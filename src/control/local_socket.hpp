// The Unix socket that belongs to a data directory.
#pragma once

#include <string>
#include <sys/stat.h>

#include "raftkit/result.hpp"

namespace raftkit::control {

/// The caller must hold the directory's lock, and close the descriptor. Errors: not_found, if the
/// directory is not on the system's disk · io_error.
[[nodiscard]] Result<int> listen_locally(const std::string& data_directory);
/// Returns a blocking descriptor, which the caller must close. Errors: not_found · io_error.
[[nodiscard]] Result<int> connect_locally(const std::string& data_directory);
/// Describes who has connected, for the log. Errors: io_error, unless it is this process's user or
/// root.
[[nodiscard]] Result<std::string> identify_caller(int descriptor);

struct OtherSide {
  uid_t user = 0;
  std::string text;
  gid_t group = static_cast<gid_t>(-1);
  pid_t process = 0;
};

[[nodiscard]] OtherSide other_side(int descriptor);
/// Returns whether a server of another user is the member that has locked that file.
[[nodiscard]] bool is_member(const OtherSide& server, const struct stat& lock);
/// Returns the name of the running program.
[[nodiscard]] std::string program_name();

}  // namespace raftkit::control
