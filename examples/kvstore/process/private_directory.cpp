#include "process/private_directory.hpp"

#include <filesystem>
#include <system_error>
#include <utility>

#include "raftkit/detail/text.hpp"

namespace kvstore {

void warn_unless_private(const std::string& path, raftkit::LogSink& log) {
  using std::filesystem::perms;
  std::error_code missing;
  const perms mode = std::filesystem::status(path, missing).permissions() & perms::all;
  if (missing || (mode & (perms::group_all | perms::others_all)) == perms::none) return;
  log.log(raftkit::LogLevel::warn,
          "directory_not_private",
          "other users can access this directory; restrict it with chmod 700",
          {{"directory", path}, {"mode", raftkit::format_text("{:#o}", std::to_underlying(mode))}});
}

}  // namespace kvstore
