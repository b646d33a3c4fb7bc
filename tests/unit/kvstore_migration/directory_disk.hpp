// A MemoryDisk on which directories can be renamed.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "testing/disk/memory_disk.hpp"

namespace kvstore::test {

/// Maps each directory to a numbered one of a MemoryDisk. The rename of a directory is durable when
/// its new parent has been synced. Paths are absolute. Thread-safe.
class DirectoryDisk final : public raftkit::storage::Disk {
 public:
  template <class T>
  using Result = raftkit::Result<T>;

  DirectoryDisk() { memory_.create_directories("/0").value(); }

  [[nodiscard]] raftkit::testing::MemoryDisk& memory() { return memory_; }

  void lose_power(std::uint64_t seed, raftkit::testing::Survivors survivors) {
    const std::lock_guard guard(mutex_);
    if (unsynced_ && survivors != raftkit::testing::Survivors::all)
      directories_ = unsynced_->before;
    unsynced_.reset();
    memory_.lose_power(seed, survivors);
  }

  /// Returns everything below `directory` by relative path. A directory has the content "/".
  [[nodiscard]] std::map<std::string, std::string> tree(const std::string& directory) {
    std::map<std::string, std::string> found;
    const std::string prefix = directory + "/";
    const auto names = list(directory);
    for (const std::string& name : names.value()) {
      const bool is_directory = list(prefix + name).has_value();
      found[name] = is_directory ? "/" : memory_.content(place(prefix + name));
      if (!is_directory) continue;
      for (auto& [path, content] : tree(prefix + name))
        found[std::string(name).append("/").append(path)] = std::move(content);
    }
    return found;
  }

  Result<std::unique_ptr<raftkit::storage::WritableFile>> open_writable(const std::string& path,
                                                                        Open mode) override {
    return memory_.open_writable(place(path), mode);
  }
  Result<std::unique_ptr<raftkit::storage::ReadableFile>> open_readable(
      const std::string& path) override {
    return memory_.open_readable(place(path));
  }
  bool exists(const std::string& path) override { return memory_.exists(place(path)); }
  Result<std::uint64_t> file_size(const std::string& path) override {
    return memory_.file_size(place(path));
  }
  Result<void> remove_file(const std::string& path) override {
    return memory_.remove_file(place(path));
  }
  Result<std::unique_ptr<raftkit::storage::FileLock>> lock(const std::string& path) override {
    return memory_.lock(place(path));
  }
  Result<std::uint64_t> free_bytes(const std::string& path) override {
    return memory_.free_bytes(path);
  }

  Result<std::vector<std::string>> list(const std::string& directory) override {
    const std::lock_guard guard(mutex_);
    auto names = memory_.list(place(directory));
    if (!names) return names;
    for (const auto& [path, numbered] : directories_) {
      if (!path.empty() && parent(path) == directory)
        names->push_back(path.substr(directory.size() + 1));
    }
    std::sort(names->begin(), names->end());
    return names;
  }

  Result<void> create_directories(const std::string& path) override {
    const std::lock_guard guard(mutex_);
    if (directories_.contains(path)) return {};
    if (auto made = create_directories(parent(path)); !made) return made;
    if (auto counted = count_change(); !counted) return counted;
    return memory_.create_directories(directories_[path] = "/" + std::to_string(++made_));
  }

  /// One entry at a time, so that it can be interrupted.
  Result<void> remove_tree(const std::string& path) override {
    const std::lock_guard guard(mutex_);
    const auto names = list(path);
    for (const std::string& name : names ? *names : std::vector<std::string>()) {
      if (auto removed = remove_tree(std::string(path).append("/").append(name)); !removed)
        return removed;
    }
    auto removed = memory_.remove_tree(place(path));
    if (removed) directories_.erase(path);
    return removed;
  }

  Result<void> rename(const std::string& from, const std::string& to) override {
    const std::lock_guard guard(mutex_);
    if (!directories_.contains(from)) return rename_file(from, to);
    if (exists(to)) return raftkit::Error(raftkit::Errc::already_exists, to + " exists");
    if (auto counted = count_change(); !counted) return counted;
    unsynced_ = {std::exchange(directories_, {}), parent(to)};
    for (const auto& [path, numbered] : unsynced_->before) {
      const bool moves = path == from || path.starts_with(from + "/");
      directories_[moves ? to + path.substr(from.size()) : path] = numbered;
    }
    return {};
  }

  Result<void> sync_directory(const std::string& path) override {
    const std::lock_guard guard(mutex_);
    auto synced = memory_.sync_directory(place(path));
    if (synced && unsynced_ && unsynced_->parent == path) unsynced_.reset();
    return synced;
  }

 private:
  struct Rename {
    std::map<std::string, std::string> before;
    std::string parent;
  };

  static std::string parent(const std::string& path) { return path.substr(0, path.rfind('/')); }

  /// Fails as MemoryDisk::fail_after() says.
  Result<void> count_change() { return memory_.sync_directory("."); }

  /// A MemoryDisk renames only within a directory, so a file moves to another one as a copy.
  Result<void> rename_file(const std::string& from, const std::string& to) {
    if (parent(from) == parent(to)) return memory_.rename(place(from), place(to));
    if (auto made = open_writable(to, Open::truncate); !made) return made.error();
    memory_.set_content(place(to), memory_.content(place(from)));
    return remove_file(from);
  }

  std::string place(const std::string& path) {
    const std::lock_guard guard(mutex_);
    if (directories_.contains(path)) return directories_[path];
    const auto found = directories_.find(parent(path));
    if (found == directories_.end()) return "/missing" + path;
    return found->second + path.substr(found->first.size());
  }

  raftkit::testing::MemoryDisk memory_;
  std::recursive_mutex mutex_;  // guards everything below
  std::map<std::string, std::string> directories_ = {{"", "/0"}};
  std::optional<Rename> unsynced_;
  std::uint64_t made_ = 0;
};

}  // namespace kvstore::test
