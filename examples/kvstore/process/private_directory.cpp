#include "process/private_directory.hpp"

#include <filesystem>
#include <sstream>
#include <system_error>

namespace kvstore {

void warn_unless_private(const std::string& path, raftkit::LogSink& log) {
  using std::filesystem::perms;
  std::error_code missing;
  const perms mode = std::filesystem::status(path, missing).permissions() & perms::all;
  if (missing || (mode & (perms::group_all | perms::others_all)) == perms::none) return;
  std::ostringstream octal;
  octal << std::showbase << std::oct << static_cast<unsigned>(mode);
  log.log(raftkit::LogLevel::warn,
          "directory_not_private",
          "other users can access this directory; restrict it with chmod 700",
          {{"directory", path}, {"mode", octal.str()}});
}

}  // namespace kvstore
