// The file operations that the tool makes for a member during a backup or a restore.
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <string>

#include "raftkit/disk.hpp"

#include "control/local_socket.hpp"
#include "control/protocol.hpp"

namespace raftkit::ctl {

/// The tool may have more rights than the member, so it touches only the path that the operator
/// has named. Owner: the tool's only thread.
class Files {
 public:
  Files(const control::Request& request, control::OtherSide member);
  Files(const Files&) = delete;
  Files(Files&&) = delete;
  Files& operator=(const Files&) = delete;
  Files& operator=(Files&&) = delete;
  /// Removes a file that an interrupted backup has left unfinished.
  ~Files();

  [[nodiscard]] control::FileAnswer answer(const control::FileCall& call);

 private:
  [[nodiscard]] bool permits(const control::FileCall& call) const;
  [[nodiscard]] Result<void> read(const control::FileCall& call, control::FileAnswer& answer);
  [[nodiscard]] Result<void> write(const control::FileCall& call);
  [[nodiscard]] Result<void> make_directory(const std::filesystem::path& path);
  [[nodiscard]] Result<void> create(const std::string& path);
  [[nodiscard]] Result<void> lock(const std::string& path);
  void give_to_member(const std::string& path) const;

  storage::Disk& disk_ = storage::posix_disk();
  std::string path_;  // empty unless the command names one
  bool may_write_ = false;
  control::OtherSide member_;
  std::unique_ptr<storage::ReadableFile> readable_;
  std::unique_ptr<storage::WritableFile> writable_;
  std::string unfinished_;
  std::map<std::string, std::unique_ptr<storage::FileLock>> locks_;
};

}  // namespace raftkit::ctl
