// The archive format, which turns a file or a directory tree into a stream.
//
//   header  "rkitfile" · version u32
//   entry   kind u8 · length of the name u16 · size u64 · name · checksum u32
//           and, for a file: content · checksum u32
//   end     an entry of kind 0 without a name
//
// The first entry is the root, whose name is empty. The other names are paths relative to it, in
// ascending byte order. Each checksum covers all earlier bytes of the stream except for checksums.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/disk.hpp"
#include "raftkit/result.hpp"

namespace raftkit::storage {

inline constexpr std::string_view kArchiveMagic = "rkitfile";
inline constexpr std::uint32_t kArchiveVersion = 1;
inline constexpr std::size_t kMaxArchiveEntries = 100'000;
inline constexpr std::size_t kMaxArchiveNameBytes = 1024;

/// These values are stored: never reuse one.
enum class ArchiveKind : std::uint8_t { end = 0, file = 1, directory = 2 };

struct ArchiveEntry {
  ArchiveKind kind = ArchiveKind::end;
  std::string name;
  std::uint64_t size = 0;  ///< 0 unless it is a file
};

/// Returns the path of the entry `name` in the tree at `root`.
[[nodiscard]] inline std::string archive_path(const std::string& root, const std::string& name) {
  return name.empty() ? root : root + "/" + name;
}

/// Returns the entries of the file or directory `root` in the archive's order.
/// Errors: those of Disk · invalid_argument: too many entries, or a name that is too long.
[[nodiscard]] Result<std::vector<ArchiveEntry>> list_archive_entries(Disk& disk,
                                                                     const std::string& root);

/// Returns the size of all files in the file or directory `root`, or 0 if it cannot be listed.
[[nodiscard]] std::uint64_t tree_bytes(Disk& disk, const std::string& root);

}  // namespace raftkit::storage
