// The part of an inspection that concerns the groups of a host.
#pragma once

#include <string>

#include "inspect/inspection.hpp"

namespace raftkit::inspect {

/// Checks the files of all groups in `member`, which is a host's DATA-DIR/member, against
/// `report.log`, and completes `report.host`. The snapshots and the state of InspectOptions::group
/// become those of the report. Errors: io_error.
[[nodiscard]] Result<void> inspect_groups(storage::Disk& disk,
                                          const std::string& member,
                                          const InspectOptions& options,
                                          Report& report);

/// Removes the details of all groups but InspectOptions::group from `report.log`. Without that
/// option, it removes those of all groups of a host. Errors: not_found (an intact log does not hold
/// the group).
[[nodiscard]] Result<void> select_group(const InspectOptions& options, Report& report);

}  // namespace raftkit::inspect
