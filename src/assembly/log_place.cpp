#include "assembly/log_place.hpp"

namespace raftkit::assembly {

std::string LogPlace::path(const LogKind& kind) const {
  return (is_apart() ? wal_dir_ : member_) + "/" + kind.directory;
}

Result<void> LogPlace::make(storage::Disk& disk) const {
  if (!is_apart()) return {};
  auto made = disk.create_directories(wal_dir_);
  if (!made) return in_context(made.error());
  return {};
}

Result<void> LogPlace::claim(storage::Disk& disk, const Identity& identity) const {
  if (!is_apart()) return {};
  auto written = write_identity(disk, owner(), identity);
  if (!written) return in_context(written.error());
  return {};
}

Result<void> LogPlace::check(storage::Disk& disk,
                             const LogKind& kind,
                             const Identity& identity) const {
  const std::string log = path(kind);
  if (!disk.exists(log)) {
    const std::string inside = member_ + "/" + kind.directory;
    const bool is_inside = is_apart() && disk.exists(inside);
    return Error(
        Errc::corrupt_data,
        log + " is missing, but " + member_ + "/identity says that this member was in use. " +
            (is_inside ? "Its log is " + inside + ": start it without --wal-dir"
                       : "If its log is in another directory, set --wal-dir to that directory"));
  }
  if (!is_apart()) return {};
  const auto found = read_identity(disk, owner());
  if (found && found->member == identity.member && found->store == identity.store) return {};
  return Error(Errc::invalid_option,
               "--wal-dir " + wal_dir_ + " holds the log of another member: " + owner() +
                   (found ? " identifies that member" : " does not identify this member") +
                   ". Set --wal-dir to the directory of this member's log");
}

}  // namespace raftkit::assembly
