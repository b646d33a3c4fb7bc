#include "hub/log_maintenance.hpp"

#include <utility>

#include "base/no_throw.hpp"

namespace raftkit::hub {

MaintenanceReport carry_out(const LogMaintenance& maintenance, SharedLog* log) {
  MaintenanceReport report;
  if (log == nullptr) return report;
  Result<void> health;
  const auto attempt = [&health](bool is_due, const auto& call) -> Result<void> {
    if (!is_due) return {};
    if (!health) return health;
    Result<void> outcome = base::no_throw(Errc::storage_failed, call);
    if (!outcome && outcome.error() == Errc::storage_failed) health = outcome;
    return outcome;
  };
  report.erased =
      attempt(!maintenance.erase.empty(), [&] { return log->erase(maintenance.erase); });
  report.compacted = attempt(!maintenance.compact.empty(), [&]() -> Result<void> {
    auto skipped = log->compact_groups(maintenance.compact);
    if (!skipped) return std::move(skipped).error();
    report.not_compacted = *std::move(skipped);
    return {};
  });
  report.moved = attempt(!maintenance.move.empty(), [&] { return log->move(maintenance.move); });
  report.begun = attempt(!maintenance.begin.empty(), [&] { return log->begin(maintenance.begin); });
  if (maintenance.survey) report.oldest = health ? log->oldest() : std::vector<LogHolder>();
  if (health) report.log_bytes = log->used_bytes();
  return report;
}

}  // namespace raftkit::hub
