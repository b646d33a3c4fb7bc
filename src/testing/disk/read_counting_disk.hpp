// A disk that counts the bytes that are read from it.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "storage/disk/disk_wrapper.hpp"

namespace raftkit::testing {

/// Thread-safe.
class ReadCountingDisk final : public storage::DiskWrapper {
 public:
  explicit ReadCountingDisk(storage::Disk& inner) : DiskWrapper(inner) {}

  [[nodiscard]] std::uint64_t read_bytes() const { return read_bytes_; }

  Result<std::unique_ptr<storage::ReadableFile>> open_readable(const std::string& path) override {
    auto file = DiskWrapper::open_readable(path);
    if (!file) return file;
    return std::make_unique<Reader>(read_bytes_, *std::move(file));
  }

 private:
  class Reader final : public storage::ReadableFile {
   public:
    Reader(std::atomic<std::uint64_t>& count, std::unique_ptr<storage::ReadableFile> inner)
        : count_(count), inner_(std::move(inner)) {}

    [[nodiscard]] Result<std::size_t> read_at(std::uint64_t offset,
                                              std::span<std::byte> buffer) const override {
      auto read = inner_->read_at(offset, buffer);
      if (read) count_ += *read;
      return read;
    }
    [[nodiscard]] std::uint64_t size() const override { return inner_->size(); }

   private:
    std::atomic<std::uint64_t>& count_;
    std::unique_ptr<storage::ReadableFile> inner_;
  };

  std::atomic<std::uint64_t> read_bytes_ = 0;
};

}  // namespace raftkit::testing
