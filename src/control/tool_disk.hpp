// The files of a backup, which raftkit-ctl opens in its own file system and with its own rights.
#pragma once

#include <functional>
#include <mutex>

#include "raftkit/detail/awaited.hpp"
#include "raftkit/disk.hpp"

#include "control/protocol.hpp"

namespace raftkit::control {

/// It has only what backups need, and one open file of each kind. One thread at a time makes its
/// calls, which block until the tool has answered.
class ToolDisk final : public storage::Disk {
 public:
  explicit ToolDisk(std::function<void(const Reply&)> send) : send_(std::move(send)) {}

  /// Call it before the first call. After a stop, all calls fail.
  void end_with(std::stop_token stop) { stop_ = std::move(stop); }
  /// Any thread.
  void on_answer(const Result<FileAnswer>& answer);

  Result<std::unique_ptr<storage::WritableFile>> open_writable(const std::string& path,
                                                               Open mode) override;
  Result<std::unique_ptr<storage::ReadableFile>> open_readable(const std::string& path) override;
  bool exists(const std::string& path) override { return file_size(path) || list(path); }
  Result<std::vector<std::string>> list(const std::string& directory) override;
  Result<std::uint64_t> file_size(const std::string& path) override;
  Result<void> create_directories(const std::string& path) override {
    return run({Kind::make_directory, path});
  }
  Result<void> remove_file(const std::string& path) override { return run({Kind::remove, path}); }
  Result<void> remove_tree(const std::string& /*path*/) override { return Errc::not_supported; }
  Result<void> rename(const std::string& from, const std::string& to) override {
    return run({Kind::rename, from, to});
  }
  Result<void> sync_directory(const std::string& path) override {
    return run({Kind::sync_directory, path});
  }
  /// The tool keeps the lock until it exits.
  Result<std::unique_ptr<storage::FileLock>> lock(const std::string& path) override;
  Result<std::uint64_t> free_bytes(const std::string& /*path*/) override {
    return Errc::not_supported;
  }

 private:
  using Kind = FileCall::Kind;
  class File;

  [[nodiscard]] Result<FileAnswer> ask(FileCall call);
  [[nodiscard]] Result<void> run(FileCall call);

  const std::function<void(const Reply&)> send_;
  std::stop_token stop_;
  std::mutex mutex_;  // guards what follows
  detail::Awaited<FileAnswer> awaited_;
  bool has_hung_ = false;
};

}  // namespace raftkit::control
