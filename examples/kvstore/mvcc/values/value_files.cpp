#include "mvcc/values/value_files.hpp"

#include <algorithm>
#include <system_error>

#include "raftkit/crc32c.hpp"
#include "raftkit/detail/text.hpp"

namespace kvstore::mvcc {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

Error ValueFiles::missing(std::string_view key, const ValueRef& ref) const {
  return damage->report(
      "the " + std::string(kind.name) + " " + kind.path(directory, ref.file) + " is missing", key);
}

Error ValueFiles::damaged(std::string_view key, const ValueRef& ref, const std::string& how) const {
  return damage->report(kind.path(directory, ref.file) + ": the " + std::string(kind.content) +
                            " of " + std::to_string(ref.size) + " bytes at offset " +
                            std::to_string(ref.offset) + " " + how,
                        key);
}

std::string FileKind::path(const std::string& directory, std::uint32_t number) const {
  return raftkit::format_text("{}/{:06}{}", directory, number, suffix);
}

std::optional<std::uint32_t> FileKind::number_of(std::string_view file_name) const {
  if (!file_name.ends_with(suffix)) return std::nullopt;
  const std::string_view digits = file_name.substr(0, file_name.size() - suffix.size());
  const auto number = raftkit::parse_number<std::uint32_t>(digits).value_or(0);
  // Only the exact name counts: a copy such as "000007 (1).val" is not file 7.
  if (number == 0 || path("", number).substr(1) != file_name) return std::nullopt;
  return number;
}

Result<void> ValueFiles::read_part(std::string_view key,
                                   const ValueRef& ref,
                                   Progress& done,
                                   std::span<std::byte> out) const {
  const auto file = by_number.find(ref.file);
  if (file == by_number.end()) return missing(key, ref);
  const auto count = file->second->read_at(ref.offset + done.bytes, out);
  if (!count && count.error() == Errc::not_found) return missing(key, ref);
  if (!count && count.error() == Errc::corrupt_data)
    return damaged(key, ref, "is unreadable: " + count.error().message());
  if (!count) return count.error();
  if (*count != out.size()) return damaged(key, ref, "extends past the end of the file");
  done = {done.bytes + out.size(), raftkit::crc32c(out, done.checksum)};
  if (done.bytes == ref.size && done.checksum != ref.checksum)
    return damaged(key, ref, "has a wrong checksum");
  return {};
}

Result<void> ValueFiles::read(std::string_view key, const ValueRef& ref, std::string& out) const {
  out.resize(ref.size);
  Progress done;
  return read_part(key, ref, done, std::as_writable_bytes(std::span(out)));
}

}  // namespace kvstore::mvcc
