#include "process/descriptor_limited_disk.hpp"

#include <string>
#include <utility>
#include <vector>

namespace kvstore {

namespace {

using raftkit::Result;
using raftkit::storage::Disk;
using raftkit::storage::FileLock;
using raftkit::storage::ReadableFile;
using raftkit::storage::WritableFile;

/// A file that stays open and holds one of the budget's descriptors.
class HeldOpenFile final : public ReadableFile {
 public:
  HeldOpenFile(std::unique_ptr<ReadableFile> file, DescriptorBudget& budget)
      : file_(std::move(file)), budget_(budget) {}
  HeldOpenFile(const HeldOpenFile&) = delete;
  HeldOpenFile& operator=(const HeldOpenFile&) = delete;
  HeldOpenFile(HeldOpenFile&&) = delete;
  HeldOpenFile& operator=(HeldOpenFile&&) = delete;
  ~HeldOpenFile() override {
    file_.reset();
    budget_.give_back_from_reading();
  }

  [[nodiscard]] Result<std::size_t> read_at(std::uint64_t offset,
                                            std::span<std::byte> buffer) const override {
    return file_->read_at(offset, buffer);
  }
  [[nodiscard]] std::uint64_t size() const override { return file_->size(); }

 private:
  std::unique_ptr<ReadableFile> file_;
  DescriptorBudget& budget_;
};

/// A file that is opened for each read.
class ReopenedFile final : public ReadableFile {
 public:
  ReopenedFile(Disk& disk, std::string path, std::uint64_t size)
      : disk_(disk), path_(std::move(path)), size_(size) {}

  [[nodiscard]] Result<std::size_t> read_at(std::uint64_t offset,
                                            std::span<std::byte> buffer) const override {
    const auto file = disk_.open_readable(path_);
    if (!file) return file.error();
    return (*file)->read_at(offset, buffer);
  }
  [[nodiscard]] std::uint64_t size() const override { return size_; }

 private:
  Disk& disk_;
  std::string path_;
  std::uint64_t size_;
};

/// Forwards all operations other than open_readable() unchanged.
class DescriptorLimitedDisk final : public Disk {
 public:
  DescriptorLimitedDisk(Disk& disk, DescriptorBudget& budget) : disk_(disk), budget_(budget) {}

  Result<std::unique_ptr<ReadableFile>> open_readable(const std::string& path) override {
    auto file = disk_.open_readable(path);
    const bool stays_open =
        path.ends_with(".ldb") || path.ends_with(".val") || path.ends_with(".hist");
    if (!file || !stays_open) return file;
    if (budget_.take_for_reading())
      return std::make_unique<HeldOpenFile>(*std::move(file), budget_);
    return std::make_unique<ReopenedFile>(disk_, path, (*file)->size());
  }

  Result<std::unique_ptr<WritableFile>> open_writable(const std::string& path, Open mode) override {
    return disk_.open_writable(path, mode);
  }
  bool exists(const std::string& path) override { return disk_.exists(path); }
  Result<std::vector<std::string>> list(const std::string& directory) override {
    return disk_.list(directory);
  }
  Result<std::uint64_t> file_size(const std::string& path) override {
    return disk_.file_size(path);
  }
  Result<void> create_directories(const std::string& path) override {
    return disk_.create_directories(path);
  }
  Result<void> remove_file(const std::string& path) override { return disk_.remove_file(path); }
  Result<void> remove_tree(const std::string& path) override { return disk_.remove_tree(path); }
  Result<void> rename(const std::string& from, const std::string& to) override {
    return disk_.rename(from, to);
  }
  Result<void> sync_directory(const std::string& path) override {
    return disk_.sync_directory(path);
  }
  Result<std::unique_ptr<FileLock>> lock(const std::string& path) override {
    return disk_.lock(path);
  }
  Result<std::uint64_t> free_bytes(const std::string& path) override {
    return disk_.free_bytes(path);
  }

 private:
  Disk& disk_;
  DescriptorBudget& budget_;
};

}  // namespace

std::unique_ptr<Disk> make_descriptor_limited_disk(Disk& disk, DescriptorBudget& budget) {
  return std::make_unique<DescriptorLimitedDisk>(disk, budget);
}

}  // namespace kvstore
