// The inspection of the files beside the log: snapshots, and those of a state machine.
#pragma once

#include <string>
#include <vector>

#include "inspect/inspection.hpp"

namespace raftkit::inspect {

/// The content of one snapshot directory.
struct SnapshotsFound {
  std::vector<SnapshotReport> snapshots;
  std::vector<LeftoverReport> leftovers;
  std::vector<Error> failures;  ///< one for each snapshot that could not be read
};

/// Reads the header of each snapshot, and with InspectOptions::is_thorough also its content.
/// Errors: those of listing the directory.
[[nodiscard]] Result<SnapshotsFound> inspect_snapshots(storage::Disk& disk,
                                                       const std::string& directory,
                                                       const InspectOptions& options);

/// Returns a sentence if a state machine in memory could not be rebuilt from `log` and
/// `snapshots`, which lie in `directory`. Otherwise the result is empty.
[[nodiscard]] std::string find_missing_snapshot(const LoadedLog& log,
                                                const std::vector<SnapshotReport>& snapshots,
                                                const std::string& directory);

/// Counts the files in `directory` and in up to `depth` levels of directories in it. The limit
/// stops at links that lead back.
[[nodiscard]] Result<FilesReport> count_files(storage::Disk& disk,
                                              const std::string& directory,
                                              int depth = 3);

}  // namespace raftkit::inspect
