#include "hub/upkeep.hpp"

#include <utility>

#include "base/no_throw.hpp"

namespace raftkit::hub {

UpkeepReport carry_out(const Upkeep& upkeep, SharedLog* log) {
  UpkeepReport report;
  if (log == nullptr) return report;
  Result<void> health;
  const auto attempt = [&health](bool is_due, const auto& call) -> Result<void> {
    if (!is_due) return {};
    if (!health) return health;
    Result<void> outcome = base::no_throw(Errc::storage_failed, call);
    if (!outcome && outcome.error() == Errc::storage_failed) health = outcome;
    return outcome;
  };
  report.erased = attempt(!upkeep.erase.empty(), [&] { return log->erase(upkeep.erase); });
  report.compacted = attempt(!upkeep.compact.empty(), [&]() -> Result<void> {
    auto skipped = log->compact_groups(upkeep.compact);
    if (!skipped) return std::move(skipped).error();
    report.not_compacted = *std::move(skipped);
    return {};
  });
  report.moved = attempt(!upkeep.move.empty(), [&] { return log->move(upkeep.move); });
  report.begun = attempt(!upkeep.begin.empty(), [&] { return log->begin(upkeep.begin); });
  if (upkeep.survey) report.oldest = health ? log->oldest() : std::vector<LogHolder>();
  if (health) report.log_bytes = log->used_bytes();
  return report;
}

}  // namespace raftkit::hub
