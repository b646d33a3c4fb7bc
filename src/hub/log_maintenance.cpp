#include "hub/log_maintenance.hpp"

#include <utility>

#include "base/no_throw.hpp"

namespace raftkit::hub {

MaintenanceReport carry_out(const LogMaintenance& maintenance,
                            LogStorage& log,
                            SharedLog* shared,
                            Result<void>& health) {
  MaintenanceReport report;
  const auto attempt = [&health](bool is_due, const auto& call) -> Result<void> {
    if (!is_due) return {};
    if (!health) return health;
    Result<void> outcome = base::no_throw(Errc::storage_failed, call);
    if (!outcome && outcome.error() == Errc::storage_failed) health = outcome;
    return outcome;
  };
  if (shared == nullptr) {
    for (const LogCompaction& each : maintenance.compact) {
      report.compacted =
          attempt(true, [&] { return log.compact({}, each.snapshot, each.keep_from); });
      if (!report.compacted) break;
      ++report.compacted_before_error;
    }
    if (!report.compacted && report.compacted.error() != Errc::out_of_space)
      health = report.compacted;
    return report;
  }
  report.erased =
      attempt(!maintenance.erase.empty(), [&] { return shared->erase(maintenance.erase); });
  report.compacted = attempt(!maintenance.compact.empty(), [&]() -> Result<void> {
    auto skipped = shared->compact_groups(maintenance.compact);
    if (!skipped) return std::move(skipped).error();
    report.not_compacted = *std::move(skipped);
    return {};
  });
  report.moved = attempt(!maintenance.move.empty(), [&] { return shared->move(maintenance.move); });
  report.begun =
      attempt(!maintenance.begin.empty(), [&] { return shared->begin(maintenance.begin); });
  if (maintenance.survey) report.oldest = health ? shared->oldest() : std::vector<LogHolder>();
  if (health) report.log_bytes = shared->used_bytes();
  return report;
}

}  // namespace raftkit::hub
