#include "rocks/memory_overlay.hpp"

#include <cstdint>
#include <string>

namespace raftkit::rocks {

namespace {

class MemoryOverlay final : public rocksdb::EnvWrapper {
 public:
  using Status = rocksdb::Status;

  explicit MemoryOverlay(rocksdb::Env& disk) : EnvWrapper(&disk), memory_(NewMemEnv(&disk)) {}

  /// A table in memory would count as durable.
  Status NewWritableFile(const std::string& path,
                         std::unique_ptr<rocksdb::WritableFile>* file,
                         const rocksdb::EnvOptions& /*options*/) override {
    if (path.ends_with(".sst") || path.ends_with(".blob")) return Status::NoSpace(path);
    return memory_->NewWritableFile(path, file, {});
  }
  Status NewSequentialFile(const std::string& path,
                           std::unique_ptr<rocksdb::SequentialFile>* file,
                           const rocksdb::EnvOptions& options) override {
    return home_of(path).NewSequentialFile(path, file, options);
  }
  Status FileExists(const std::string& path) override { return home_of(path).FileExists(path); }
  Status GetFileSize(const std::string& path, std::uint64_t* size) override {
    return home_of(path).GetFileSize(path, size);
  }
  Status RenameFile(const std::string& from, const std::string& to) override {
    return is_in_memory(from) ? memory_->RenameFile(from, to) : Status::OK();
  }
  Status DeleteFile(const std::string& path) override {
    return is_in_memory(path) ? memory_->DeleteFile(path) : Status::OK();
  }

 private:
  bool is_in_memory(const std::string& path) {
    std::uint64_t size = 0;
    return memory_->GetFileSize(path, &size).ok();
  }
  rocksdb::Env& home_of(const std::string& path) {
    return is_in_memory(path) ? *memory_ : *target();
  }

  std::unique_ptr<rocksdb::Env> memory_;
};

}  // namespace

std::shared_ptr<rocksdb::Env> make_memory_overlay(rocksdb::Env& disk) {
  return std::make_shared<MemoryOverlay>(disk);
}

}  // namespace raftkit::rocks
