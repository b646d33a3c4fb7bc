// The value files or the history files of a store at one moment, for reading.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "raftkit/disk.hpp"
#include "raftkit/result.hpp"

#include "mvcc/values/damage.hpp"
#include "mvcc/values/value_ref.hpp"

namespace kvstore::mvcc {

/// Value files and history files differ only in these words. What a reference points to is a large
/// value in the former, and a block of puts in the latter.
struct FileKind {
  std::string_view suffix;
  std::string_view name;
  std::string_view content;

  [[nodiscard]] std::string path(const std::string& directory, std::uint32_t number) const;
  /// Returns the number in the name of such a file, or nothing for any other name.
  [[nodiscard]] std::optional<std::uint32_t> number_of(std::string_view file_name) const;
};
inline constexpr FileKind kValueFile = {".val", "value file", "value"};
inline constexpr FileKind kHistoryFile = {".hist", "history file", "block"};

/// A set of open files of one kind. The files stay on disk for as long as any set contains them.
/// Immutable.
struct ValueFiles {
  std::string directory;
  std::map<std::uint32_t, std::shared_ptr<const raftkit::storage::ReadableFile>> by_number;
  std::shared_ptr<Damage> damage;
  FileKind kind = kValueFile;

  /// Reports that the file of the value of `key` is missing.
  [[nodiscard]] raftkit::Error missing(std::string_view key, const ValueRef& ref) const;
  /// Reports other damage. `how` ends a sentence about the value.
  [[nodiscard]] raftkit::Error damaged(std::string_view key,
                                       const ValueRef& ref,
                                       const std::string& how) const;

  /// How much of a value has been read, and the checksum of that part.
  struct Progress {
    std::size_t bytes = 0;
    std::uint32_t checksum = 0;
  };
  /// Fills `out` with the next part of the value of `key`, and verifies the checksum after the last
  /// part. Errors: io_error · corrupt_data: the file is missing, too short or damaged.
  [[nodiscard]] raftkit::Result<void> read_part(std::string_view key,
                                                const ValueRef& ref,
                                                Progress& done,
                                                std::span<std::byte> out) const;
  /// Does the same for the whole value, and resizes `out` first.
  [[nodiscard]] raftkit::Result<void> read(std::string_view key,
                                           const ValueRef& ref,
                                           std::string& out) const;
};

}  // namespace kvstore::mvcc
