// Tells whether the process behind the socket is the member of the data directory.
#include <filesystem>
#include <fstream>

#include "control/local_socket.hpp"

namespace raftkit::control {

/// The file's owner proves nothing, because the member may see it through an ID-mapped mount, a
/// group or an ACL. The kernel shows root which process holds the lock. That process must also have
/// the socket's user, because a process ID can be used again.
bool is_member(const OtherSide& server, const struct stat& lock) {
  const std::filesystem::path process = "/proc/" + std::to_string(server.process);
  const auto has = [](const std::filesystem::path& path, const std::string& beginning) {
    std::ifstream file(path);
    for (std::string line; std::getline(file, line);) {
      if (line.starts_with(beginning)) return true;
    }
    return false;
  };
  std::error_code failed;
  for (std::filesystem::directory_iterator each(process / "fd", failed), end;
       !failed && each != end;
       each.increment(failed)) {
    struct stat open = {};
    if (::stat(each->path().c_str(), &open) == 0 && open.st_dev == lock.st_dev &&
        open.st_ino == lock.st_ino && has(process / "fdinfo" / each->path().filename(), "lock:"))
      return has(process / "status", "Uid:\t" + std::to_string(server.user) + "\t");
  }
  return false;
}

}  // namespace raftkit::control
