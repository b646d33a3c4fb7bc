// The driver's part in the versions of the application's commands. base/level.hpp has the rules.
#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/level.hpp"
#include "driver/driver.hpp"

namespace raftkit::driver {

void Driver::hold_level(std::optional<std::uint32_t> level) {
  const std::uint32_t newest = options_.newest_version;
  base::set_max_level(options_.self, std::min(newest, level.value_or(newest)));
  check_published_level();
}

bool Driver::follows_level(const Membership& members) {
  const auto known = base::check_level(members, options_.newest_version);
  if (known || is_witness()) return true;
  fail(known.error());
  return false;
}

/// A publication of the previous process, which may have run another release, can commit late.
void Driver::check_published_level() {
  const Member* known = membership()->find(options_.self.id);
  if (!is_published() || known == nullptr || known->store != options_.self.store) return;
  if (base::max_level_of(*known) != base::max_level_of(options_.self))
    publication_ = Publication::due;
}

/// The level seems too low while the node replays its log, and while founders are starting. A
/// proposal waits for that to end, as it waits for a leader.
void Driver::admit_by_level() {
  proposals_.set_level(membership()->level);
  if (!proposals_.awaits_level() || !is_published()) return;
  const auto is_starting = [](const Member& each) {
    return !each.is_witness && each.store == StoreId{0};
  };
  if (now_ >= published_at_ + options_.request_timeout_ticks ||
      std::ranges::none_of(membership()->members, is_starting))
    proposals_.refuse_above_level(Errc::level_too_low);
}

}  // namespace raftkit::driver
