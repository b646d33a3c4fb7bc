#include "core/reliance.hpp"

namespace raftkit::core {

void Reliance::await(Index goal) {
  goal_ = goal;
  waited_ = 0;
}

void Reliance::lean() {
  if (is_leaning()) return;
  phase_ = Phase::leaning;
  // The goal stays. A voter that answers heartbeats while its disk hangs must not end the leaning.
  await(goal_);
}

void Reliance::tick(const View& view, std::uint32_t election_timeout_ticks) {
  release(view.commit);
  ++waited_;
  if (view.hears_data_quorum && view.stored >= goal_) {
    await(view.last);
    if (relies()) phase_ = view.stored >= limit_ ? Phase::in_step : Phase::returning;
  } else if (is_leaning()) {
    if (waited_ >= election_timeout_ticks) await(std::max(goal_, view.commit));
  } else if (!view.hears_data_quorum || waited_ >= election_timeout_ticks) {
    lean();
  }
}

}  // namespace raftkit::core
