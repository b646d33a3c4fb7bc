#include "storage/leveldb/manifest_check.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>

#include "storage/disk/path.hpp"
#include "storage/encoding.hpp"

namespace raftkit::storage {

namespace {

std::uint64_t take_varint(std::string_view& bytes) {
  std::uint64_t value = 0;
  for (unsigned shift = 0; !bytes.empty() && shift < 64; shift += 7) {
    const auto byte = static_cast<std::uint8_t>(bytes.front());
    bytes.remove_prefix(1);
    value |= std::uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80U) break;
  }
  return value;
}

/// Returns the number of the oldest log that a version edit needs, or 0 if it names none. Only the
/// comparator's name can precede that field.
std::uint64_t log_number_of(std::string_view edit) {
  constexpr std::uint64_t comparator_tag = 1;
  constexpr std::uint64_t log_number_tag = 2;
  std::uint64_t tag = take_varint(edit);
  if (tag == comparator_tag) {
    const std::uint64_t length = take_varint(edit);
    edit.remove_prefix(std::min<std::uint64_t>(length, edit.size()));
    tag = take_varint(edit);
  }
  return tag == log_number_tag ? take_varint(edit) : 0;
}

/// The edits are cut into fragments that do not cross the blocks of LevelDB's log format.
std::uint64_t oldest_needed_log(std::string_view content) {
  constexpr std::size_t block_bytes = 32'768;
  constexpr std::size_t header_bytes = 7;
  constexpr std::uint8_t whole_type = 1;
  constexpr std::uint8_t last_type = 4;
  std::uint64_t number = 0;
  std::string edit;
  for (std::size_t at = 0; at + header_bytes <= content.size();) {
    RecordReader header(content.substr(at, header_bytes));
    header.take<std::uint32_t>();  // the checksum
    const std::size_t length = header.take<std::uint16_t>();
    const auto type = header.take<std::uint8_t>();
    edit += content.substr(at + header_bytes, length);
    at += header_bytes + length;
    if (at <= content.size() && (type == whole_type || type == last_type)) {
      number = std::max(number, log_number_of(edit));
      edit.clear();
    }
    if (const std::size_t left = block_bytes - at % block_bytes; left < header_bytes) at += left;
  }
  return number;
}

}  // namespace

/// Before 0.5.0, a power loss could take the needed log while it was empty and the newest.
Result<void> check_manifest(Disk& disk, const std::string& path, std::string_view content) {
  const std::uint64_t needed = oldest_needed_log(content);
  if (needed == 0) return {};  // The database is being created.
  const auto names = disk.list(parent_directory(path));
  if (!names) return names.error();
  bool has_later_log = false;
  for (const std::string& name : *names) {
    std::uint64_t number = 0;
    if (name.ends_with(".log")) std::from_chars(name.data(), name.data() + name.size(), number);
    if (number == needed) return {};
    has_later_log = has_later_log || number > needed;
  }
  if (!has_later_log) return {};
  return Error(Errc::corrupt_data,
               path + " needs LevelDB's log file number " + std::to_string(needed) +
                   ", which is missing: that file is lost, or the MANIFEST is truncated or an "
                   "older copy");
}

}  // namespace raftkit::storage
