#include "driver/leadership/stalls.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::driver {

std::optional<StallReport> StallWatch::tick(StallReport::Part part, bool has_work) {
  const std::uint64_t before = waited_;
  if (std::exchange(has_progressed_, false)) {
    recent_wait_ = std::max(waited_, recent_wait_ * 7 / 8);
    waited_ = 0;
  }
  if (!has_work && recent_wait_ > 0) --recent_wait_;
  waited_ = has_work ? waited_ + 1 : 0;
  const bool is_stalled = waited_ > std::clamp(4 * recent_wait_, timeout_, 5 * timeout_);
  if (is_stalled == std::exchange(is_stalled_, is_stalled)) return std::nullopt;
  return StallReport{
      part, is_stalled ? StallReport::Stage::began : StallReport::Stage::ended, before};
}

}  // namespace raftkit::driver
