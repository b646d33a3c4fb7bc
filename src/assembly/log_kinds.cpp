#include "assembly/log_kinds.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <limits>
#include <sys/stat.h>

#include "raftkit/storage.hpp"

namespace raftkit::assembly {

namespace {

using Opened = Result<std::unique_ptr<LogStorage>>;

Opened open_wal(storage::Disk& disk, const LogSettings& settings) {
  storage::WalLogOptions options;
  options.directory = settings.directory;
  options.log_sink = settings.log_sink;
  options.segment_bytes = settings.segment_bytes;
  options.drop_damaged_segments = settings.may_repair;
  options.state_directory = settings.state_directory;
  options.max_spare_segments =
      settings.max_wals == 0 ? std::numeric_limits<std::size_t>::max() : settings.max_wals;
  return storage::open_wal_log_storage(disk, options);
}

Opened open_leveldb([[maybe_unused]] storage::Disk& disk, const LogSettings& settings) {
#ifdef RAFTKIT_WITHOUT_LEVELDB
  return Error(Errc::not_supported,
               settings.directory +
                   " is a LevelDB log, and raftkit was built without LevelDB. Build it with "
                   "LevelDB, or start a new member with --log-storage wal");
#else
  return storage::open_leveldb_log_storage(disk,
                                           {.directory = settings.directory,
                                            .write_buffer_bytes = settings.write_buffer_bytes,
                                            .state_directory = settings.state_directory});
#endif
}

Opened open_own(storage::Disk& disk, const LogSettings& settings) {
  if (settings.own) return settings.own(disk, settings.directory);
  return Error(
      Errc::invalid_option,
      settings.directory +
          " holds a log of the application's own log storage, but LaunchOptions::log is not set");
}

// In the order of LogStorageKind, and the embedder's.
constexpr std::array kLogKinds = {
    LogKind{"wal", open_wal}, LogKind{"log", open_leveldb}, LogKind{"own-log", open_own}};

}  // namespace

std::span<const LogKind> log_kinds() {
  return kLogKinds;
}

const LogKind* find_log_kind(config::LogStorageKind option, const LogFactory& own) {
  if (own) return &kLogKinds.back();
  switch (option) {
    case config::LogStorageKind::wal:
      return &kLogKinds[0];
    case config::LogStorageKind::leveldb:
      return &kLogKinds[1];
  }
  return nullptr;
}

std::string state_directory_to_watch(const config::MemberOptions& member,
                                     const std::string& states) {
  std::string path = member.data_dir + "/member/" + states;
  struct stat outer = {};
  struct stat inner = {};
  if (::stat(member.data_dir.c_str(), &outer) == 0 && ::stat(path.c_str(), &inner) == 0 &&
      outer.st_dev != inner.st_dev)
    return path;
  return member.wal_dir.empty() ? "" : member.data_dir;
}

void fit_segments_to_disk(storage::Disk& disk, LogSettings& settings) {
  constexpr std::uint64_t least_bytes = std::uint64_t{4} << 20;
  constexpr std::uint64_t segments_per_disk = 16;
  const auto free = disk.free_bytes(settings.directory.substr(0, settings.directory.rfind('/')));
  if (!free) return;
  settings.segment_bytes = std::min(
      settings.segment_bytes, std::max(least_bytes, std::bit_floor(*free / segments_per_disk)));
}

}  // namespace raftkit::assembly
