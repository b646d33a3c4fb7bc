#include "testing/simulation/sim_faults.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "testing/simulation/checks/sim_progress.hpp"
#include "testing/simulation/faults/fault_kinds.hpp"
#include "testing/simulation/placement/sim_placement.hpp"

namespace raftkit::testing {

namespace {

bool is_for_leader(const SimFaultStep& step) {
  using F = SimFault;
  constexpr std::array always = {F::isolate_leader,
                                 F::kill_leader,
                                 F::pause_leader,
                                 F::hung_leader,
                                 F::deafen_leader,
                                 F::transfer};
  return std::ranges::contains(always, step.fault) ||
         (step.fault == F::crawling_disk && step.b % 2 == 0);
}

/// Whether it may still come to nothing.
bool waits_for_its_moment(SimFault fault) {
  return fault == SimFault::kill_amid || fault == SimFault::garble ||
         fault == SimFault::failed_sync || fault == SimFault::replay;
}

}  // namespace

SimHost& SimFaults::pick(std::uint32_t choice) const {
  return *std::next(world_.hosts.begin(), choice % static_cast<std::uint32_t>(world_.hosts.size()))
              ->second;
}

bool SimFaults::apply(const SimFaultStep& step) {
  const FaultKind& kind = FaultKind::of(step.fault);
  const auto place = static_cast<std::ptrdiff_t>(step.group % world_.groups.size());
  SimGroup& group = world_.group(std::next(world_.groups.begin(), place)->first);
  const SimReplica* leader = group.leader();
  if (!kind.fits(world_.options) || (is_for_leader(step) && leader == nullptr)) return false;

  for (auto& [id, each] : world_.groups)
    each.was_in_step = is_in_step(world_, each);
  const Target target{
      step, is_for_leader(step) ? leader->host() : pick(step.a), pick(step.b), group};
  victims_ = std::to_string(target.host.id().value);
  if (!inject(target)) return false;

  const bool is_of_hosts =
      kind.part == FaultKind::Part::disk || kind.part == FaultKind::Part::cluster;
  if (world_.placement != nullptr && !is_of_hosts) world_.placement->judge().excuse_delays();
  world_.trace.note(kind.name, target.host.id(), step.a, step.b, group.id);
  for (auto& [id, each] : world_.groups)
    each.history.fault(std::string(kind.name), victims_, kind.lasts ? step.lasts : SimTime(0));
  if (!waits_for_its_moment(step.fault)) kinds_.insert(step.fault);
  return true;
}

bool SimFaults::inject(const Target& target) {
  using Part = FaultKind::Part;
  const Part part = FaultKind::of(target.fault).part;
  switch (part) {
    case Part::none:
      break;
    case Part::path:
      return strike_paths(target);
    case Part::connection:
      return strike_connection(target);
    case Part::process:
      return strike_process(target);
    case Part::disk:
    case Part::machine:
      return strike_disk(target);
    case Part::identity:
      return strike_identity(target);
    case Part::site:
      return strike_sites(target);
    case Part::state:
      return strike_state(target);
    case Part::placement:
      return strike_placement(target);
    case Part::cluster:
      return strike_cluster(target);
    case Part::release:
      return change_release(target);
    case Part::members:
    case Part::replica:
      target.in.disturb();
      count(target.in.faults, target.lasts);
      if (!(part == Part::members ? strike_members(target) : strike_replica(target))) return false;
      if (world_.has_hosts()) victims_ += " in group " + std::to_string(target.in.id.value);
      return true;
  }
  return false;
}

// --- how long faults last

void SimFaults::after(SimTime time, SimAction action) {
  due_.emplace(plan_time() + time, std::move(action));
  world_.clock.after(time, [this] { run_due(); });
}

void SimFaults::run_first() {
  SimAction action = std::move(due_.begin()->second);
  due_.erase(due_.begin());
  action();
}

void SimFaults::run_due() {
  while (!is_holding_ && !due_.empty() && due_.begin()->first <= plan_time())
    run_first();
}

void SimFaults::count(std::uint32_t& counter, SimTime lasts, SimAction end) {
  ++counter;
  after(lasts, [&counter, end = std::move(end)]() mutable {
    if (--counter == 0) end();
  });
}

void SimFaults::hold(const std::function<void()>& wait) {
  const SimTime since = world_.now();
  for (auto& [id, group] : world_.groups)
    group.history.hold_faults();
  for (const auto& [id, host] : world_.hosts)
    host->forget_traps();
  is_holding_ = true;
  wait();
  is_holding_ = false;
  for (auto& [id, group] : world_.groups)
    group.history.release_faults();

  held_ += world_.now() - since;
  for (const auto& [time, action] : due_)
    world_.clock.after(std::max(time - plan_time(), SimTime(0)), [this] { run_due(); });
}

void SimFaults::heal() {
  world_.is_healed = true;
  for (const auto& [id, host] : world_.hosts) {
    host->forget_traps();
    host->faults.is_forsaken = false;
    if (host->is_up()) host->traffic().lose_notices(0);
    // It may not have noticed, as long as there is nothing to write.
    if (host->log().is_failing() || host->log().is_damaged()) go_down(*host, Farewell::close, {});
    // What is damaged may be found at any time, and the time limits allow for no repair.
    host->faults.is_lost = host->faults.is_lost || host->log().is_damaged();
  }
  while (!due_.empty())
    run_first();
  world_.network.heal_all();
  for (auto& [id, group] : world_.groups)
    group.history.healed();
}

void SimFaults::forsake(SimHost& host, std::uint32_t choice) {
  constexpr std::array how = {
      "permanently down", "permanently unable to send", "permanently unable to receive"};
  constexpr SimTime for_good = std::chrono::hours(24);
  world_.trace.note("forsake", host.id(), choice);
  for (auto& [id, group] : world_.groups)
    group.history.fault(how.at(choice), std::to_string(host.id().value), std::nullopt);
  host.faults.is_forsaken = true;
  if (choice == 0) {
    go_down(host, chance(world_.random, 50) ? Farewell::silent : Farewell::close, for_good);
  } else {
    cut(for_good, [&](const SimHost& from, const SimHost& to) {
      return &host == (choice == 1 ? &from : &to);
    });
  }
}

// --- which groups a fault disturbs

void SimFaults::disturb_all(SimTime lasts) {
  count(world_.faults, lasts, [this] { world_.faults_ended = world_.now(); });
  for (auto& [id, group] : world_.groups)
    group.disturb();
}

void SimFaults::disturb_paths(SimTime lasts) {
  disturb_all(lasts);
  count(world_.path_faults, lasts, [this] { world_.path_faults_ended = world_.now(); });
}

void SimFaults::disturb_by_loss(const SimHost& host, SimTime lasts) {
  const bool is_alone = world_.is_calm_for(seconds(3)) && world_.settings.are_leaders_stable();
  std::vector<SimGroup*> spared;
  for (auto& [id, group] : world_.groups) {
    const SimReplica* replica = host.find(id);
    const bool is_needed =
        replica != nullptr && (replica->leads() || group.membership().voters.size() < 3);
    // A follower that has restarted may still be out of touch, and the loss then costs the quorum.
    if (is_alone && group.keeps_quiet && !is_needed) spared.push_back(&group);
  }
  disturb_all(lasts);
  for (SimGroup* group : spared)
    group->keeps_term = true;
}

}  // namespace raftkit::testing
