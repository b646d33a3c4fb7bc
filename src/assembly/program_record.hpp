// The name of the program whose data a directory holds.
#pragma once

#include <functional>
#include <string>

#include "raftkit/config_member.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/result.hpp"

namespace raftkit::assembly {

/// The file DATA-DIR/member/program. Another program would apply the log in its own way, and save
/// the result as a snapshot. The disk must outlive the object. Immutable.
class ProgramRecord {
 public:
  /// `options.program_name` must be set.
  ProgramRecord(storage::Disk& disk, const config::MemberOptions& options);

  /// Checks the name, and records it if the directory has no data. It calls `has_data` only if the
  /// name is not recorded. Returns what records it once the start has served, or an empty function
  /// if nothing is left to do. Errors: invalid_option: the data are another program's · those of
  /// `has_data`.
  [[nodiscard]] Result<std::function<void()>> review(
      const std::function<Result<bool>()>& has_data) const;

 private:
  void save() const;

  storage::Disk* disk_;
  std::string data_directory_;
  std::string path_;
  std::string name_;
};

}  // namespace raftkit::assembly
