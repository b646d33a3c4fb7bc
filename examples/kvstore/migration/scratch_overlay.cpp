#include "migration/scratch_overlay.hpp"

#include <algorithm>
#include <map>
#include <mutex>
#include <optional>
#include <set>

namespace kvstore::migration {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;
using raftkit::storage::Disk;
using raftkit::storage::FileLock;
using raftkit::storage::ReadableFile;
using raftkit::storage::WritableFile;

namespace {

/// Leaves holes for zeros, of which a preallocated WAL segment mostly consists.
Result<void> copy_sparsely(const ReadableFile& from, WritableFile& to) {
  if (auto sized = to.truncate(from.size()); !sized) return sized;
  std::vector<std::byte> buffer(std::size_t{1} << 20);
  for (std::uint64_t offset = 0; offset < from.size(); offset += buffer.size()) {
    const auto got = from.read_at(offset, buffer);
    if (!got) return got.error();
    const auto piece = std::span(buffer).first(*got);
    if (std::all_of(piece.begin(), piece.end(), [](std::byte each) { return each == std::byte{}; }))
      continue;
    if (auto written = to.write_at(offset, piece); !written) return written;
  }
  return {};
}

/// Thread-safe.
class ScratchOverlay final : public Disk {
 public:
  ScratchOverlay(Disk& below, std::string scratch)
      : below_(raftkit::storage::make_unsynced_disk(below)), scratch_(std::move(scratch) + "/") {}

  Result<std::unique_ptr<WritableFile>> open_writable(const std::string& path, Open mode) override {
    const std::lock_guard guard(mutex_);
    const auto place = find(path);
    if (place && mode == Open::create_new) return Error(Errc::already_exists, path + " exists");
    if (place && is_copy(*place)) return below_->open_writable(*place, mode);
    const std::string copy = scratch_ + std::to_string(++copies_);
    auto file = below_->open_writable(copy, Open::truncate);
    if (!file) return file;
    if (place && mode == Open::append) {
      const auto original = below_->open_readable(*place);
      if (!original) return original.error();
      if (auto copied = copy_sparsely(**original, **file); !copied) return copied.error();
    }
    changed_[path] = copy;
    return file;
  }

  Result<std::unique_ptr<ReadableFile>> open_readable(const std::string& path) override {
    const std::lock_guard guard(mutex_);
    const auto place = find(path);
    if (!place) return absent(path);
    return below_->open_readable(*place);
  }

  bool exists(const std::string& path) override {
    const std::lock_guard guard(mutex_);
    return find(path).has_value();
  }

  Result<std::vector<std::string>> list(const std::string& directory) override {
    const std::lock_guard guard(mutex_);
    if (!find(directory)) return absent(directory);
    std::set<std::string> names;
    if (below_->exists(directory)) {
      const auto originals = below_->list(directory);
      if (!originals) return originals.error();
      names.insert(originals->begin(), originals->end());
    }
    const std::string prefix = directory + "/";
    for (const auto& [path, place] : changed_) {
      if (path.starts_with(prefix) && path.find('/', prefix.size()) == std::string::npos)
        names.insert(path.substr(prefix.size()));
    }
    std::erase_if(names, [&](const std::string& name) { return !find(prefix + name); });
    return std::vector(names.begin(), names.end());
  }

  Result<std::uint64_t> file_size(const std::string& path) override {
    const std::lock_guard guard(mutex_);
    const auto place = find(path);
    if (!place) return absent(path);
    return below_->file_size(*place);
  }

  Result<void> create_directories(const std::string& path) override {
    const std::lock_guard guard(mutex_);
    if (!find(path)) changed_[path] = path;
    return {};
  }

  Result<void> remove_file(const std::string& path) override {
    const std::lock_guard guard(mutex_);
    if (!find(path)) return absent(path);
    hide(path);
    return {};
  }

  Result<void> remove_tree(const std::string& path) override {
    const auto names = list(path);  // a file has none
    for (const std::string& name : names ? *names : std::vector<std::string>())
      (void)remove_tree(std::string(path).append("/").append(name));
    const std::lock_guard guard(mutex_);
    hide(path);
    return {};
  }

  /// Of files only.
  Result<void> rename(const std::string& from, const std::string& to) override {
    const std::lock_guard guard(mutex_);
    auto place = find(from);
    if (!place) return absent(from);
    changed_[from].reset();
    hide(to);
    changed_[to] = std::move(place);
    return {};
  }

  Result<void> sync_directory(const std::string& /*path*/) override { return {}; }

  Result<std::unique_ptr<FileLock>> lock(const std::string& /*path*/) override {
    return std::make_unique<FileLock>();
  }

  Result<std::uint64_t> free_bytes(const std::string& /*path*/) override {
    return below_->free_bytes(scratch_.substr(0, scratch_.size() - 1));
  }

 private:
  static Error absent(const std::string& path) {
    return {Errc::not_found, path + " does not exist"};
  }

  [[nodiscard]] bool is_copy(const std::string& place) const { return place.starts_with(scratch_); }

  /// Returns the path on the disk below that has the content of `path`.
  [[nodiscard]] std::optional<std::string> find(const std::string& path) const {
    if (const auto found = changed_.find(path); found != changed_.end()) return found->second;
    if (below_->exists(path)) return path;
    return std::nullopt;
  }

  void hide(const std::string& path) {
    auto& place = changed_[path];
    if (place && is_copy(*place)) (void)below_->remove_file(*place);  // only to free disk space
    place.reset();
  }

  const std::unique_ptr<Disk> below_;
  const std::string scratch_;
  std::mutex mutex_;                                           // guards changed_ and copies_
  std::map<std::string, std::optional<std::string>> changed_;  // no value: removed
  std::uint64_t copies_ = 0;
};

}  // namespace

std::unique_ptr<Disk> make_scratch_overlay(Disk& below, std::string scratch) {
  return std::make_unique<ScratchOverlay>(below, std::move(scratch));
}

}  // namespace kvstore::migration
