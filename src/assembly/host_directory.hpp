// The data directory of a host: its creation, its checks, and the adoption of a single member's.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "raftkit/config_member.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/host.hpp"
#include "raftkit/launch_host.hpp"

#include "assembly/identity.hpp"
#include "assembly/log_place.hpp"

namespace raftkit::assembly {

/// The arguments of the constructor must outlive the object, and the caller must hold the
/// directory's lock. Owner: one launch_host().
class HostDirectory {
 public:
  HostDirectory(storage::Disk& disk, const HostLaunchOptions& launch);

  /// Returns the path of a file or directory in DATA-DIR/member.
  [[nodiscard]] std::string path(const char* name) const { return member_ + "/" + name; }

  /// Returns the identity of the host or single member whose data are here, or nothing before the
  /// first start. Writes nothing. Errors: not_supported (the log is of another type) · corrupt_data
  /// (a part is missing) · invalid_option (the data are another member's) · io_error.
  [[nodiscard]] Result<std::optional<Identity>> examine() const;

  /// Opens the log and the stores, after it has made the directory that of `identity`: it
  /// initialises an empty directory, and adopts that of a single member. The call can be repeated
  /// after a crash. Errors: corrupt_data · those of the log and of Disk.
  [[nodiscard]] Result<HostParts> open(const Identity& identity);
  /// Returns whether the host has never had a replica or a list of hosts. It opens the log, and has
  /// the errors of open().
  [[nodiscard]] Result<bool> is_blank();

 private:
  [[nodiscard]] Result<void> open_log();
  [[nodiscard]] Result<void> check_log_kind() const;
  [[nodiscard]] Result<void> check_no_parts() const;
  [[nodiscard]] Result<void> check_log(const Identity& identity) const;
  [[nodiscard]] Result<void> initialise(const Identity& identity, LogStorage& log_store) const;
  [[nodiscard]] Result<void> adopt(Identity identity, LogStorage& log_store) const;
  [[nodiscard]] Result<void> move_into_group_zero() const;
  [[nodiscard]] Error in_data_dir(const Error& error) const;

  storage::Disk& disk_;
  const HostLaunchOptions& launch_;
  const config::MemberOptions& options_;
  std::shared_ptr<LogSink> log_;
  std::string member_;
  LogPlace log_place_;
  const LogKind& log_kind_;
  std::unique_ptr<LogStorage> log_store_;
};

}  // namespace raftkit::assembly
