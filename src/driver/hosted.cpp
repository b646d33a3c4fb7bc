// The parts of the driver that only a host of many groups uses.
#include "driver/driver.hpp"

namespace raftkit::driver {

bool Driver::has_callers() const {
  return proposals_.pending() > 0 || reads_.pending() > 0 || !transfers_.empty() ||
         !membership_requests_.is_empty() || !moves_.is_empty() || !applied_waits_.is_empty() ||
         retention_.has_callers() || !comparisons_.is_idle();
}

bool Driver::is_idle() const {
  const bool has_work = !writes_.is_idle() || !outgoing_.is_empty() ||
                        applied_ < dispatched_.last.index || retention_.is_busy() ||
                        snapshot_sends_.is_busy();
  const bool has_timers =
      departure_ || is_stalled() || !is_sound() || (contacts_.has_move() && !is_witness());
  return life_.takes_requests() && !has_callers() && !has_work && !has_timers;
}

void Driver::release_memory() {
  node_.release_memory();
  outgoing_.release_memory();
  ready_.reset();
}

void Driver::campaign_early(FirstCampaign first) {
  if (lease_.is_used() || soft_state().leader) return;
  failover_.begin();
  if (first == FirstCampaign::now) return alarm();
  ports_.set_alarm(failover_.draw_wait());
}

/// A host that restarts with 10,000 groups would otherwise commit an entry in each of them.
bool Driver::skips_publication() {
  if (!options_.is_hosted || is_new_) return false;
  // Until an entry of this term is dispatched, the membership may lack the last publication.
  if (!has_dispatched_this_term()) return true;
  const Member& self = options_.self;
  const Member* known = membership()->find(self.id);
  if (known == nullptr || known->store != self.store || known->name != self.name ||
      known->attributes != self.attributes)
    return false;
  publication_ = Publication::done;
  ports_.status_changed();
  return true;
}

}  // namespace raftkit::driver
