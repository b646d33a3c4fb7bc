// What a log shows in spite of its lost entries.
#pragma once

#include <optional>

#include "driver/repair/log_repair.hpp"

namespace raftkit::driver {

struct Survey {
  LostEntries lost;
  SnapshotMeta intact;   ///< after the committed entries before the first lost one
  MembershipPtr newest;  ///< as if no lost entry had changed it
  MembershipPtr committed = newest;
  bool has_unknown_member = false;  ///< A lost entry may have added it.
  std::optional<bool> is_witness = {};
};

/// Reads the entries after the snapshot. `lost.first` is 0 if none is lost. Errors: those of the
/// log.
[[nodiscard]] Result<Survey> survey(LogStorage& log,
                                    GroupId group,
                                    const LoadedLog& found,
                                    NodeId self);

}  // namespace raftkit::driver
