#include <algorithm>
#include <array>
#include <sstream>

#include "raftkit/testing/simulation.hpp"

#include "testing/simulation/faults/fault_kinds.hpp"
#include "testing/simulation/sim_clock.hpp"

namespace raftkit::testing {

namespace {

using Part = FaultKind::Part;

constexpr std::array<FaultKind, kSimFaults> kFaultKinds = {{
    {"split", Part::path, true, true},
    {"isolate_leader", Part::path, true, true},
    {"mute", Part::path, true, true},
    {"deafen", Part::path, true, true},
    {"bridge", Part::path, true, true},
    {"slow_path", Part::path, true, true},
    {"corrupt", Part::connection, false, true},
    {"reset", Part::connection, false, true},
    {"kill", Part::process, true, true},
    {"kill_leader", Part::process, true, true},
    {"kill_all", Part::process, true, true},
    {"power_cut", Part::process, true, true},
    {"kill_amid", Part::process, true, false},
    {"stop", Part::process, true, true},
    {"pause", Part::process, true, true},
    {"pause_leader", Part::process, true, true},
    {"slow_disk", Part::disk, true, true},
    {"hung_disk", Part::disk, true, true},
    {"broken_disk", Part::disk, false, false},
    {"full_disk", Part::disk, true, false},
    {"clock", Part::process, false, true},
    {"transfer", Part::members, false, false},
    {"join", Part::members, false, false, true},
    {"remove", Part::members, false, false, true},
    {"demote", Part::members, false, false, true},
    {"ring", Part::path, true, false},
    {"flap", Part::path, true, true},
    {"replay", Part::connection, false, false},
    {"oversize", Part::connection, false, false},
    {"wipe", Part::identity, false, false, true},
    {"duplicate", Part::identity, true, false, true},
    {"garble", Part::connection, false, false},
    {"rot", Part::identity, true, false},
    {"lost_write", Part::identity, true, false},
    {"misdirected", Part::identity, true, false},
    {"truncated", Part::identity, true, false},
    {"unreadable", Part::identity, true, false},
    {"failed_sync", Part::disk, false, false},
    {"hung_leader", Part::disk, true, false},
    {"check_progress", Part::none, false, false},
    {"cut_link", Part::path, true, true},
    {"deafen_leader", Part::path, true, true},
    {"thin_link", Part::path, true, true},
    {"crawling_disk", Part::disk, true, true},
    {"block_group", Part::members, true, true},
    {"join_while_away", Part::members, true, false, true},
    {"stale_log", Part::members, true, false},
    {"upgrade", Part::replica, true, false, true},
    {"end_group", Part::replica, true, false},
    {"stop_group", Part::replica, true, false},
    {"lose_notices", Part::replica, false, false},
    {"failed_apply", Part::replica, false, false},
    {"bad_batch", Part::replica, false, false},
    {"lose_site", Part::site, true, true},
    {"lose_last_site", Part::site, true, true},
    {"cut_sites", Part::site, true, true},
    {"slow_site", Part::site, true, true},
    {"change_alone", Part::site, true, false},
    {"bad_request", Part::site, false, false},
    {"switch_release", Part::release, true, false},
    {"end_hold", Part::release, false, false},
    {"spoil_state", Part::state, false, false},
    {"lose_state", Part::state, false, false},
    {"diverge", Part::state, false, false},
    {"move", Part::placement, false, false, true},
    {"late_notice", Part::placement, false, false},
    {"failed_restore", Part::machine, true, false},
    {"spoil_log", Part::state, true, false},
    {"add_host", Part::cluster, false, false},
    {"retire_host", Part::cluster, false, false},
    {"lose_host", Part::cluster, true, false},
    {"lose_zone", Part::cluster, true, false},
    {"lose_list", Part::cluster, true, false},
    {"add_group", Part::cluster, false, false},
    {"pause_placement", Part::cluster, true, false},
    {"cordon", Part::cluster, true, false},
}};

/// Few kinds at a time, since many at once hide what each of them does; three are sure to happen.
std::vector<SimFault> draw_kinds(base::Random& random, const SimulationOptions& options) {
  std::vector<SimFault> kinds;
  const auto add = [&](SimFault first, SimFault last, std::uint32_t percent) {
    for (auto kind = static_cast<unsigned>(first); kind <= static_cast<unsigned>(last); ++kind) {
      if (random.below(100) < percent) kinds.push_back(static_cast<SimFault>(kind));
    }
  };
  if (options.groups > 0 || options.witness) add(SimFault::join, SimFault::remove, 60);
  if (options.witness) add(SimFault::lose_site, SimFault::bad_request, 50);
  if (options.groups > 0 && random.below(5) == 0) {
    // Only faults of single groups leave the other groups alone.
    add(SimFault::block_group, SimFault::bad_batch, 100);
    return kinds;
  }
  if (options.groups > 0) add(SimFault::full_disk, SimFault::full_disk, 25);

  const std::size_t count = 3 + random.below(5);
  std::size_t certain = 0;
  while (kinds.size() < count || certain < 3) {
    const auto kind =
        static_cast<SimFault>(random.below(static_cast<std::uint32_t>(SimFault::switch_release)));
    if (std::ranges::contains(kinds, kind) || !FaultKind::of(kind).fits(options)) continue;
    kinds.push_back(kind);
    if (FaultKind::of(kind).is_certain) ++certain;
  }
  return kinds;
}

SimFaultStep draw_step(base::Random& random,
                       const SimulationOptions& options,
                       milliseconds at,
                       SimFault kind,
                       milliseconds lasts) {
  // The list of hosts is the last group.
  const auto groups = static_cast<std::uint32_t>(std::max<std::size_t>(options.groups, 1)) +
                      (options.placed ? 1 : 0);
  return {at,
          kind,
          random.below(1U << 16),
          random.below(1U << 16),
          lasts,
          random.below(1 + random.below(groups))};
}

/// One long fault after the other, each with a check of progress, and often with a restart before
/// it.
SimFaultPlan long_faults_in_turn(base::Random& random, const SimulationOptions& options) {
  using F = SimFault;
  std::vector kinds = {F::deafen_leader,
                       F::isolate_leader,
                       F::cut_link,
                       F::mute,
                       F::bridge,
                       F::thin_link,
                       F::crawling_disk,
                       F::hung_leader,
                       F::full_disk,
                       F::kill,
                       F::pause_leader};
  if (options.groups > 1) kinds.insert(kinds.end(), {F::block_group, F::block_group, F::kill});
  for (const F kind : {F::lose_site, F::cut_sites, F::deafen_leader, F::crawling_disk})
    kinds.insert(kinds.end(), options.witness ? 4 : 0, kind);
  constexpr std::array restarts = {F::kill_leader, F::kill_all, F::kill};

  SimFaultPlan plan;
  for (milliseconds at(6000 + random.below(2000)); at + milliseconds(3000) < options.duration;) {
    const auto lasts = std::min(milliseconds(2500 + random.below(10'000)), options.duration - at);
    plan.push_back(draw_step(random, options, at, any_of(random, kinds), lasts));
    if (random.below(2) == 0) plan.push_back({at, F::check_progress});
    at += lasts;
    if (random.below(2) == 0)
      plan.push_back(draw_step(
          random, options, at - milliseconds(1500), any_of(random, restarts), milliseconds(500)));
    plan.push_back({at - milliseconds(100), F::check_progress});
    at += milliseconds(4000 + random.below(3000));
  }
  return plan;
}

/// Paths that are cut, one after the other, with time to recover in between: leaders should stay.
SimFaultPlan cut_paths_in_turn(std::uint64_t seed, milliseconds duration) {
  constexpr std::array kinds = {SimFault::mute,
                                SimFault::deafen,
                                SimFault::isolate_leader,
                                SimFault::bridge,
                                SimFault::split,
                                SimFault::mute,
                                SimFault::mute,
                                SimFault::mute};
  base::Random random(seed ^ 0x9a7b5);
  SimFaultPlan plan;
  milliseconds at(4000);
  for (; at < duration;
       at = plan.back().at + plan.back().lasts + milliseconds(4000 + random.below(4000))) {
    // Three kinds at least.
    const SimFault kind = plan.size() < 3 ? kinds.at(plan.size()) : any_of(random, kinds);
    const std::uint32_t a = random.below(1U << 16);
    const std::uint32_t b = a + 1 + random.below(2);  // another node
    plan.push_back({at, kind, a, b, milliseconds(1000 + random.below(8000))});
  }
  return plan;
}

/// Of some clusters not all machines are there when they begin.
SimFaultPlan come_late(std::uint64_t seed) {
  // Numbers of its own, so that the rest of the plan does not depend on these.
  base::Random random(seed ^ 0x1a7e);
  SimFaultPlan plan;
  if (random.below(4) != 0) return plan;
  const std::uint32_t count = 1 + random.below(2);
  for (std::uint32_t node = 0; node < count; ++node)
    plan.push_back(
        {milliseconds(0), SimFault::kill, node, 0, milliseconds(100 + random.below(20'000))});
  return plan;
}

SimFaultPlan draw_faults(const SimulationOptions& options) {
  if (cuts_paths_in_turn(options.seed)) return cut_paths_in_turn(options.seed, options.duration);
  base::Random random(options.seed ^ 0xfa017);
  if (random.below(options.groups > 0 || options.witness ? 3 : 12) == 0)
    return long_faults_in_turn(random, options);

  const std::vector<SimFault> kinds = draw_kinds(random, options);
  const std::uint32_t most_pause = 500U << random.below(4);
  const std::uint32_t most_length = 500U << random.below(4);
  SimFaultPlan plan = come_late(options.seed);
  for (milliseconds at(random.below(2000)); at < options.duration;
       at += milliseconds(50 + random.below(most_pause))) {
    const SimFault kind = random.below(16) == 0 ? SimFault::check_progress : any_of(random, kinds);
    plan.push_back(
        draw_step(random, options, at, kind, milliseconds(50 + random.below(most_length))));
  }
  return plan;
}

void add_damage(SimFaultPlan& plan, const SimulationOptions& options) {
  constexpr std::array kinds = {SimFault::spoil_state,
                                SimFault::lose_state,
                                SimFault::diverge,
                                SimFault::spoil_log,
                                SimFault::spoil_log};
  base::Random random(options.seed ^ 0xda3a6e);
  for (milliseconds at(1500); at < options.duration; at += milliseconds(100 + random.below(1500)))
    plan.push_back(
        draw_step(random, options, at, any_of(random, kinds), milliseconds(random.below(1000))));
  std::ranges::stable_sort(plan, {}, &SimFaultStep::at);
}

/// Every second move comes with a kill: in the middle of one of its steps, or soon after its start.
void add_moves(SimFaultPlan& plan, const SimulationOptions& options) {
  using F = SimFault;
  base::Random random(options.seed ^ 0x3073);
  const auto add = [&](milliseconds at, F kind) {
    plan.push_back(draw_step(random, options, at, kind, milliseconds(50 + random.below(3000))));
  };
  for (milliseconds at(1500); at < options.duration; at += milliseconds(300 + random.below(2500))) {
    add(at, F::move);
    const milliseconds soon = at + milliseconds(random.below(800));
    if (random.below(4) == 0) add(at, F::kill_amid);
    if (random.below(4) == 0) add(soon, random.below(2) == 0 ? F::kill : F::kill_leader);
    if (random.below(2) == 0) add(soon, F::late_notice);
  }
  std::ranges::stable_sort(plan, {}, &SimFaultStep::at);
}

/// Half of the runs have no other faults, so that the cluster is at rest when these strike, and
/// must have a cause for each move.
void add_cluster_events(SimFaultPlan& plan, const SimulationOptions& options) {
  using F = SimFault;
  constexpr std::array kinds = {F::add_host,
                                F::add_host,
                                F::retire_host,
                                F::lose_host,
                                F::lose_zone,
                                F::lose_list,
                                F::add_group,
                                F::pause_placement,
                                F::cordon,
                                F::cordon,
                                F::kill};
  base::Random random(options.seed ^ 0x91ace);
  const auto add = [&](milliseconds at, F kind, std::uint32_t most_lasts) {
    if (at < options.duration)
      plan.push_back(draw_step(random, options, at, kind, milliseconds(random.below(most_lasts))));
  };
  if (random.below(2) == 0) plan.clear();
  for (milliseconds at(random.below(20'000)); at < options.duration;
       at += milliseconds(random.below(20'000))) {
    const F kind = any_of(random, kinds);
    add(at, kind, kind == F::kill ? 3'000 : 20'000);
    if (kind == F::pause_placement) add(at + seconds(3), F::add_host, 1);
    // The cordon may meet moves that the list does not show yet.
    if (kind == F::add_host && random.below(2) == 0)
      add(at + milliseconds(5'000 + random.below(4'000)), F::cordon, 20'000);
    if (kind == F::lose_list) {
      add(at + seconds(1), F::kill, 500);
      add(at + seconds(2), F::check_progress, 1);
    }
    if (kind == F::add_host && random.below(4) == 0) add(at, F::failed_restore, 30'000);
    if (random.below(2) == 0) add(at + milliseconds(random.below(3'000)), F::check_progress, 1);
    // These strike while the replicas move.
    for (const F each : {F::kill_amid, F::kill, F::kill_leader, F::late_notice}) {
      if (random.below(4) == 0) add(at + milliseconds(random.below(10'000)), each, 3'000);
    }
  }
  std::ranges::stable_sort(plan, {}, &SimFaultStep::at);
}

/// A machine cannot restore while members join, and a hung leader has a cut link, too.
void add_double_faults(SimFaultPlan& plan, const SimulationOptions& options) {
  using F = SimFault;
  base::Random random(options.seed ^ 0xd0b1e);
  const auto draw_time = [&] {
    return milliseconds(1000 + random.below(static_cast<std::uint32_t>(options.duration.count())));
  };
  const auto add = [&](milliseconds at, F kind, milliseconds lasts) {
    plan.push_back(draw_step(random, options, std::min(at, options.duration), kind, lasts));
  };
  if (cuts_paths_in_turn(options.seed)) return;
  for (std::uint32_t count = random.below(4); count > 0; --count) {
    const milliseconds at = draw_time();
    add(at, random.below(2) == 0 ? F::join : F::stop, milliseconds(random.below(2000)));
    add(at, F::failed_restore, milliseconds(random.below(6000)));
  }
  // Members with short timeouts win most elections, so others lead mostly after a transfer.
  for (std::uint32_t count = random.below(3); count > 0; --count) {
    const milliseconds at = draw_time();
    add(at, F::transfer, {});
    add(at + milliseconds(500), F::isolate_leader, seconds(1));
  }
  if (const milliseconds at = draw_time() / 2; random.below(2) == 0) {
    add(at, F::cut_link, seconds(6));
    add(at + seconds(1), F::hung_leader, seconds(5));
    add(at + seconds(5), F::check_progress, {});
  }
  std::ranges::stable_sort(plan, {}, &SimFaultStep::at);
}

void add_upgrade(SimFaultPlan& plan, const SimulationOptions& options) {
  constexpr std::uint32_t steps = 12;  // in each half
  constexpr milliseconds restart{300};
  base::Random random(options.seed ^ 0x9e1ea5e);
  const milliseconds half = options.duration / 2;
  plan.push_back({half, SimFault::end_hold});
  for (std::uint32_t step = 0; step < steps; ++step) {
    const milliseconds offset = half * (step + 1) / (steps + 1);
    plan.push_back(draw_step(random, options, offset, SimFault::switch_release, restart));
    plan.push_back({half + offset / 2, SimFault::switch_release, step, 0, restart});
  }
  std::ranges::stable_sort(plan, {}, &SimFaultStep::at);
}

}  // namespace

const FaultKind& FaultKind::of(SimFault fault) {
  return kFaultKinds.at(static_cast<std::size_t>(fault));
}

std::string_view to_string(SimFault fault) {
  return FaultKind::of(fault).name;
}

SimFaultPlan make_fault_plan(const SimulationOptions& options) {
  SimFaultPlan plan = draw_faults(options);
  if (options.previous_release) add_upgrade(plan, options);
  if (options.damage) add_damage(plan, options);
  if (options.unequal) add_double_faults(plan, options);
  if (options.owned && !options.placed) add_moves(plan, options);
  if (options.placed) add_cluster_events(plan, options);
  return plan;
}

}  // namespace raftkit::testing

std::string raftkit::detail::Printer<raftkit::testing::SimFaultStep>::text_of(
    const testing::SimFaultStep& step) {
  std::ostringstream out;
  out << "at " << step.at.count() << " ms: " << to_string(step.fault) << '(' << step.a << ", "
      << step.b << ") for " << step.lasts.count() << " ms";
  if (step.group != 0) out << " in group " << step.group;
  return out.str();
}
