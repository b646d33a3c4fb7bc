#include "rocks/files.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace raftkit::rocks {

namespace {

bool holds_data(std::string_view name) {
  return name == "CURRENT" || name == "IDENTITY" || name.starts_with("MANIFEST-") ||
         name.starts_with("OPTIONS-") || name.ends_with(".sst") || name.ends_with(".blob") ||
         name.ends_with(".log");
}

Result<void> copy_file(storage::Disk& disk, const std::string& from, const std::string& to) {
  const auto source = disk.open_readable(from);
  if (!source) return source.error();
  const auto target = disk.open_writable(to, storage::Disk::Open::create_new);
  if (!target) return target.error();
  for (std::vector<std::byte> buffer(std::size_t{1} << 20);;) {
    const auto count = (*source)->read_at((*target)->size(), buffer);
    if (!count) return count.error();
    if (*count == 0) return (*target)->sync();
    if (auto written = (*target)->append(std::span(buffer).first(*count)); !written) return written;
  }
}

}  // namespace

Result<void> link_database(storage::Disk& disk, const std::string& from, const std::string& to) {
  const auto names = disk.list(from);
  if (!names) return names.error();
  if (auto made = disk.create_directories(to); !made) return made;
  for (const std::string& name : *names) {
    if (!holds_data(name)) continue;
    const std::string file = "/" + name;
    auto done = disk.link(from + file, to + file);
    if (!done) done = copy_file(disk, from + file, to + file);
    // A reader that ends lets RocksDB delete the tables that a compaction has replaced.
    if (!done && done.error() != Errc::not_found) return done;
  }
  return disk.sync_directory(to);
}

}  // namespace raftkit::rocks
