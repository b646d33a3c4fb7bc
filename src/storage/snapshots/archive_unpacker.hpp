// Writes an archive to the disk as a file or a directory tree.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "raftkit/disk.hpp"
#include "raftkit/result.hpp"

#include "storage/snapshots/archive_format.hpp"

namespace raftkit::storage {

/// Treats the archive as untrusted input, and creates nothing outside of `root`. After an error,
/// every call returns that error, and the caller removes `root`. Owner: one thread at a time.
class ArchiveUnpacker {
 public:
  /// `root` must not exist, but its parent directory must.
  ArchiveUnpacker(Disk& disk, std::string root) : disk_(disk), root_(std::move(root)) {}

  /// Errors: corrupt_data · not_supported: a newer format · those of Disk.
  [[nodiscard]] Result<void> write(std::span<const std::byte> bytes);
  /// Checks that the archive is complete, and makes the tree durable. Errors: as write().
  [[nodiscard]] Result<void> finish();

  /// The checksum of the whole archive, once finish() has succeeded.
  [[nodiscard]] std::uint32_t checksum() const { return checksum_; }

 private:
  /// The part of the archive that the next byte belongs to.
  enum class Part : std::uint8_t { header, head, name, content, content_checksum, after_end };

  /// Both return how many of the bytes they have used.
  [[nodiscard]] Result<std::size_t> write_content(std::span<const std::byte> bytes);
  [[nodiscard]] Result<std::size_t> collect(std::span<const std::byte> bytes);

  [[nodiscard]] std::size_t size_of_part() const;
  [[nodiscard]] Result<void> take_header(std::string_view bytes);
  [[nodiscard]] Result<void> take_head(std::string_view bytes);
  [[nodiscard]] Result<void> take_name(std::string_view bytes);
  [[nodiscard]] Result<void> close_file(std::string_view checksum);
  [[nodiscard]] Result<void> verify(std::string_view checksum) const;
  [[nodiscard]] Result<void> check_entry() const;
  [[nodiscard]] Result<void> create_entry();
  [[nodiscard]] Result<void> sync_directories();
  [[nodiscard]] Error damaged(const std::string& what) const;

  Disk& disk_;
  std::string root_;
  Part part_ = Part::header;
  std::string collected_;  // the start of part_, unless that is content
  std::uint64_t offset_ = 0;
  std::uint32_t checksum_ = 0;

  ArchiveEntry entry_;  // its size counts down while the content is written
  std::string previous_name_;
  std::size_t entry_count_ = 0;
  std::set<std::string, std::less<>> directories_;
  std::unique_ptr<WritableFile> file_;
  std::uint64_t unsynced_bytes_ = 0;
  std::optional<Error> failure_;
};

}  // namespace raftkit::storage
