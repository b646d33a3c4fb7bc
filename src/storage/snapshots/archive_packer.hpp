// Reads a file or a directory tree as an archive.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/disk.hpp"
#include "raftkit/result.hpp"

#include "storage/snapshots/archive_format.hpp"

namespace raftkit::storage {

/// Has one file open at a time, and none before the first read(). Owner: one thread at a time.
class ArchivePacker {
 public:
  ArchivePacker(Disk& disk, std::string root) : disk_(disk), root_(std::move(root)) {}

  /// As SnapshotSource::read(). After an error, every call returns that error.
  /// Errors: those of list_archive_entries() · io_error: a file has shrunk.
  [[nodiscard]] Result<std::size_t> read(std::span<std::byte> buffer);

  /// The checksum of the whole archive, once read() has returned 0.
  [[nodiscard]] std::uint32_t checksum() const { return checksum_; }

 private:
  [[nodiscard]] Result<std::size_t> read_some(std::span<std::byte> buffer);
  [[nodiscard]] Result<void> begin_archive();
  [[nodiscard]] Result<void> begin_entry(const ArchiveEntry& entry);
  [[nodiscard]] Result<std::size_t> read_content(std::span<std::byte> buffer);
  void queue(const std::string& bytes);
  void queue_checksum();

  Disk& disk_;
  std::string root_;
  std::vector<ArchiveEntry> entries_;  // including the end; empty before the first read
  std::size_t next_entry_ = 0;
  std::string queued_;                  // precedes the rest of file_
  std::unique_ptr<ReadableFile> file_;  // of the entry before next_entry_
  std::uint64_t offset_ = 0;            // in file_
  std::uint32_t checksum_ = 0;
  std::optional<Error> failure_;
};

}  // namespace raftkit::storage
