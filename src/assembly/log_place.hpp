// The location of a member's log: the data directory, or a separate --wal-dir.
#pragma once

#include <string>

#include "raftkit/config.hpp"
#include "raftkit/disk.hpp"

#include "assembly/identity.hpp"
#include "assembly/log_kinds.hpp"

namespace raftkit::assembly {

/// A separate --wal-dir also holds a copy of the member's identity, so that no member mistakes
/// another member's log for its own. Immutable.
class LogPlace {
 public:
  /// `member` is DATA-DIR/member. If `wal_dir` is empty, the log is in that directory too.
  LogPlace(std::string member, std::string wal_dir)
      : member_(std::move(member)), wal_dir_(std::move(wal_dir)) {}

  /// Returns the path of a log of type `kind`.
  [[nodiscard]] std::string path(const LogKind& kind) const;

  /// Creates --wal-dir at the first start. Errors: io_error, out_of_space.
  [[nodiscard]] Result<void> make(storage::Disk& disk) const;
  /// Writes the member's identity into --wal-dir. Errors: the same as for make().
  [[nodiscard]] Result<void> claim(storage::Disk& disk, const Identity& identity) const;
  /// Checks the log at a restart. Errors: corrupt_data if there is no log, and invalid_option if it
  /// belongs to another member. Both messages name a fix. The caller adds the advice to replace the
  /// member.
  [[nodiscard]] Result<void> check(storage::Disk& disk,
                                   const LogKind& kind,
                                   const Identity& identity) const;

  /// Returns the advice for a first start that finds a used log. The caller adds the advice to
  /// replace the member.
  [[nodiscard]] std::string remedy_for_used_log() const {
    return is_apart() ? "If that is another member's log, choose another --wal-dir. " : "";
  }

 private:
  [[nodiscard]] bool is_apart() const { return !wal_dir_.empty(); }
  [[nodiscard]] std::string owner() const { return wal_dir_ + "/identity"; }
  [[nodiscard]] Error in_context(const Error& error) const {
    return {error.code(), "--wal-dir " + wal_dir_ + ": " + error.message()};
  }

  std::string member_;
  std::string wal_dir_;
};

}  // namespace raftkit::assembly
