#include "mvcc/values/value_files.hpp"

#include <algorithm>
#include <charconv>
#include <system_error>

#include "raftkit/crc32c.hpp"

namespace kvstore::mvcc {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

Error ValueFiles::missing(std::string_view key, const ValueRef& ref) const {
  return damage->report("the value file " + value_file_path(directory, ref.file) + " is missing",
                        key);
}

std::string value_file_path(const std::string& directory, std::uint32_t number) {
  constexpr std::size_t least_digits = 6;
  std::string name = std::to_string(number);
  name.insert(0, least_digits - std::min(least_digits, name.size()), '0');
  return directory + "/" + name.append(kValueFileSuffix);
}

std::optional<std::uint32_t> value_file_number(std::string_view name) {
  if (!name.ends_with(kValueFileSuffix)) return std::nullopt;
  const std::string_view digits = name.substr(0, name.size() - kValueFileSuffix.size());
  std::uint32_t number = 0;
  const bool is_number = std::from_chars(digits.begin(), digits.end(), number).ec == std::errc();
  // Only the exact name counts: a copy such as "000007 (1).val" is not file 7.
  if (!is_number || number == 0 || value_file_path("", number).substr(1) != name)
    return std::nullopt;
  return number;
}

Result<void> ValueFiles::read_part(std::string_view key,
                                   const ValueRef& ref,
                                   Progress& done,
                                   std::span<std::byte> out) const {
  const auto damaged = [&](const std::string& how) {
    return damage->report(value_file_path(directory, ref.file) + ": the value of " +
                              std::to_string(ref.size) + " bytes at offset " +
                              std::to_string(ref.offset) + " " + how,
                          key);
  };
  const auto file = by_number.find(ref.file);
  if (file == by_number.end()) return missing(key, ref);
  const auto count = file->second->read_at(ref.offset + done.bytes, out);
  if (!count && count.error() == Errc::not_found) return missing(key, ref);
  if (!count && count.error() == Errc::corrupt_data)
    return damaged("is unreadable: " + count.error().message());
  if (!count) return count.error();
  if (*count != out.size()) return damaged("extends past the end of the file");
  done = {done.bytes + out.size(), raftkit::crc32c(out, done.checksum)};
  if (done.bytes == ref.size && done.checksum != ref.checksum)
    return damaged("has a wrong checksum");
  return {};
}

Result<void> ValueFiles::read(std::string_view key, const ValueRef& ref, std::string& out) const {
  out.resize(ref.size);
  Progress done;
  return read_part(key, ref, done, std::as_writable_bytes(std::span(out)));
}

}  // namespace kvstore::mvcc
