#include "raftkit/disk.hpp"

#include "storage/disk/disk_wrapper.hpp"

namespace raftkit::storage {

namespace {

class UnsyncedFile final : public WritableFileWrapper {
 public:
  using WritableFileWrapper::WritableFileWrapper;

  Result<void> sync() override { return {}; }
};

class UnsyncedDisk final : public DiskWrapper {
 public:
  using DiskWrapper::DiskWrapper;

  Result<std::unique_ptr<WritableFile>> open_writable(const std::string& path, Open mode) override {
    auto file = DiskWrapper::open_writable(path, mode);
    if (!file) return file;
    return std::make_unique<UnsyncedFile>(*std::move(file));
  }
  Result<void> sync_directory(const std::string& /*path*/) override { return {}; }
};

}  // namespace

std::unique_ptr<Disk> make_unsynced_disk(Disk& disk) {
  return std::make_unique<UnsyncedDisk>(disk);
}

}  // namespace raftkit::storage
