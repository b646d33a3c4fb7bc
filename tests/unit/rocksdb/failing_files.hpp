// The files of a RocksDB database, with errors at random and with power cuts.
#pragma once

#include <atomic>
#include <cerrno>
#include <filesystem>
#include <map>
#include <mutex>
#include <random>
#include <rocksdb/env.h>
#include <shared_mutex>
#include <system_error>

namespace raftkit::test {

/// Thread-safe.
class FailingFiles final : public rocksdb::EnvWrapper {
 public:
  using Status = rocksdb::Status;

  explicit FailingFiles(std::uint64_t seed) : EnvWrapper(Env::Default()), random_(seed) {}

  /// Lets up to `count` of the next calls fail with the system's error `number`.
  void fail(int count, int number = ENOSPC) {
    const std::lock_guard lock(mutex_);
    failures_left_ = count;
    number_ = number;
  }

  /// Copies what a power cut would leave of `from`.
  void cut_power(const std::filesystem::path& from, const std::filesystem::path& to) {
    const std::unique_lock frozen(changes_);
    const std::lock_guard lock(mutex_);
    std::filesystem::create_directories(to);
    for (const auto& file : std::filesystem::directory_iterator(from)) {
      const auto copy = to / file.path().filename();
      std::filesystem::copy_file(file, copy);
      if (const auto synced = synced_bytes_.find(file.path()); synced != synced_bytes_.end())
        std::filesystem::resize_file(copy, synced->second);
    }
  }

  Status NewWritableFile(const std::string& path,
                         std::unique_ptr<rocksdb::WritableFile>* file,
                         const rocksdb::EnvOptions& options) override {
    return change("While open a file for appending", path, [&] {
      std::unique_ptr<rocksdb::WritableFile> real;
      Status status = target()->NewWritableFile(path, &real, options);
      if (status.ok()) *file = std::make_unique<File>(*this, path, std::move(real));
      note_synced(path, 0);
      return status;
    });
  }
  Status NewRandomAccessFile(const std::string& path,
                             std::unique_ptr<rocksdb::RandomAccessFile>* file,
                             const rocksdb::EnvOptions& options) override {
    const Status status = draw("While open a file for random read", path);
    return status.ok() ? target()->NewRandomAccessFile(path, file, options) : status;
  }
  Status RenameFile(const std::string& from, const std::string& to) override {
    return change("While renaming", from, [&] { return target()->RenameFile(from, to); });
  }
  Status LinkFile(const std::string& from, const std::string& to) override {
    return change("While link file", from, [&] { return target()->LinkFile(from, to); });
  }
  Status DeleteFile(const std::string& path) override {
    const std::shared_lock running(changes_);
    return target()->DeleteFile(path);
  }
  /// RocksDB waits for a second after each failed job.
  void SleepForMicroseconds(int /*microseconds*/) override { target()->SleepForMicroseconds(500); }

  std::atomic<bool> fails_manifests = false;

 private:
  class File final : public rocksdb::WritableFile {
   public:
    File(FailingFiles& files, std::string path, std::unique_ptr<rocksdb::WritableFile> real)
        : files_(files), path_(std::move(path)), real_(std::move(real)) {}

    using WritableFile::Append;
    Status Append(const rocksdb::Slice& data) override {
      return files_.change("While appending to file", path_, [&] { return real_->Append(data); });
    }
    Status Sync() override {
      return files_.change("While fsync", path_, [&] {
        files_.note_synced(path_, real_->GetFileSize());
        return Status::OK();
      });
    }
    Status Flush() override { return real_->Flush(); }
    Status Close() override { return real_->Close(); }
    std::uint64_t GetFileSize() override { return real_->GetFileSize(); }

   private:
    FailingFiles& files_;
    std::string path_;
    std::unique_ptr<rocksdb::WritableFile> real_;
  };

  /// Only a lack of descriptors keeps a file from being read, and it affects nothing but opening.
  Status draw(const std::string& call, const std::string& path) {
    if (fails_manifests && path.find("/MANIFEST") != std::string::npos)
      return Status::NoSpace(path);
    const std::lock_guard lock(mutex_);
    const bool can_fail =
        number_ == EMFILE ? call.starts_with("While open") : !call.ends_with("read");
    if (failures_left_ == 0 || !can_fail || random_() % 4 != 0) return Status::OK();
    --failures_left_;
    const std::string text = std::generic_category().message(number_);
    return number_ == ENOSPC ? Status::NoSpace(call + ": " + path, text)
                             : Status::IOError(call + ": " + path, text);
  }

  template <class Change>
  Status change(const std::string& call, const std::string& path, const Change& carry_out) {
    const std::shared_lock running(changes_);
    const Status status = draw(call, path);
    return status.ok() ? carry_out() : status;
  }

  void note_synced(const std::string& path, std::uint64_t bytes) {
    const std::lock_guard lock(mutex_);
    synced_bytes_[path] = bytes;
  }

  std::shared_mutex changes_;  // guards the files against the copy
  std::mutex mutex_;           // guards what follows
  std::mt19937_64 random_;
  int failures_left_ = 0;
  int number_ = ENOSPC;
  std::map<std::string, std::uint64_t> synced_bytes_;
};

}  // namespace raftkit::test
