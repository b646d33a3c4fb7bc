// A disk wrapper that records open files and the threads that read them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <thread>
#include <utility>

#include "storage/disk/disk_wrapper.hpp"

namespace raftkit::test {

/// Counts the files that are open for reading, and notes which threads read them. Thread-safe.
class WatchedDisk final : public storage::DiskWrapper {
 public:
  using DiskWrapper::DiskWrapper;

  Result<std::unique_ptr<storage::ReadableFile>> open_readable(const std::string& path) override {
    auto file = DiskWrapper::open_readable(path);
    if (!file) return file;
    return std::make_unique<File>(*this, *std::move(file));
  }

  [[nodiscard]] int open_files() const {
    const std::lock_guard lock(mutex_);
    return open_files_;
  }
  /// Those that have read since the last call.
  [[nodiscard]] std::set<std::thread::id> take_readers() {
    const std::lock_guard lock(mutex_);
    return std::exchange(readers_, {});
  }

 private:
  class File final : public storage::ReadableFile {
   public:
    File(WatchedDisk& disk, std::unique_ptr<ReadableFile> inner)
        : disk_(disk), inner_(std::move(inner)) {
      disk_.count(1);
    }
    File(const File&) = delete;
    File& operator=(const File&) = delete;
    File(File&&) = delete;
    File& operator=(File&&) = delete;
    ~File() override { disk_.count(-1); }

    [[nodiscard]] Result<std::size_t> read_at(std::uint64_t offset,
                                              std::span<std::byte> buffer) const override {
      disk_.note_reader();
      return inner_->read_at(offset, buffer);
    }
    [[nodiscard]] std::uint64_t size() const override { return inner_->size(); }

   private:
    WatchedDisk& disk_;
    std::unique_ptr<ReadableFile> inner_;
  };

  void count(int more) {
    const std::lock_guard lock(mutex_);
    open_files_ += more;
  }
  void note_reader() {
    const std::lock_guard lock(mutex_);
    readers_.insert(std::this_thread::get_id());
  }

  mutable std::mutex mutex_;
  int open_files_ = 0;
  std::set<std::thread::id> readers_;
};

}  // namespace raftkit::test
