#include "testing/simulation/endings/sim_recovery.hpp"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "testing/simulation/checks/sim_limits.hpp"
#include "testing/simulation/checks/sim_quiescence.hpp"
#include "testing/simulation/faults/sim_damage.hpp"
#include "testing/simulation/placement/sim_placement.hpp"
#include "testing/simulation/sim_clients.hpp"

namespace raftkit::testing {

namespace {

/// The longest randomised election timeout, on the slowest clock.
constexpr SimTime kLongestElection = 2 * milliseconds(1000) * 100 / 90;

/// With odd seeds some voters stay away for good, and the leader cannot be spared.
bool hangs_leader_once_more(const SimulationOptions& options) {
  const auto hangs = [](const SimFaultStep& step) { return step.fault == SimFault::hung_leader; };
  return options.seed % 2 == 0 &&
         (!options.faults || std::any_of(options.faults->begin(), options.faults->end(), hangs));
}

}  // namespace

void SimRecovery::stop_clients() {
  for (auto& [id, group] : world_.groups)
    group.clients->stop();
}

/// SimReplica clears the deadlines that later commands bring.
void SimRecovery::stop_timers() {
  world_.marks.hit("excuse: the checks of rest run without timers");
  world_.do_timers_run = false;
  for (const auto& [id, group] : world_.groups) {
    for (const SimReplica* each : group.serving())
      each->clear_timer();
  }
}

// --- serving again

void SimRecovery::serve_again() {
  SimGroup& first = world_.group({});
  if (!is_plain()) stop_clients();
  faults_.heal();
  // A placed cluster cannot settle while a group has no copy left.
  if (world_.placement != nullptr && !await_repairs()) return faults_.leave_model();
  if (world_.placement != nullptr) world_.placement->settle();
  world_.await(20 * kLongestElection,
               "a member whose disk is lost or damaged is not replaced",
               [this] { return !operator_.awaits_replacements(); });
  if (!await_repairs()) return faults_.leave_model();
  if (!is_plain()) {
    stop_timers();
    await_quiescence(world_, operator_);
    world_.do_timers_run = true;  // The next command arms them again.
  }
  if (is_plain() && options_.seed % 2 == 1) forsake_some(first);
  for (auto& [id, group] : world_.groups)
    commit_everywhere(group);
  if (is_plain() && hangs_leader_once_more(options_)) hang_leader(first);

  // Under some faults hardly anything gets done; every run is to show something.
  SimClients& clients = *first.clients;
  clients.forget_interval();
  clients.start();
  const auto wanted =
      options_.clients * 50 * static_cast<std::uint64_t>(options_.duration.count()) / 60'000;
  world_.await(kConvergence, "too few requests are answered", [&] {
    return clients.counts().appended + clients.counts().read >= wanted;
  });
}

bool SimRecovery::await_repairs() {
  const SimTime began = world_.now();
  SimTime last_chance = began;
  const NodeOptions& node = world_.settings.node;
  const bool has_tiny_windows = node.max_inflight_messages < NodeOptions{}.max_inflight_messages ||
                                node.max_inflight_bytes < NodeOptions{}.max_inflight_bytes;
  const auto is_damaged = [](const auto& each) { return each.second.is_damaged; };
  world_.await(kConvergence, "a damaged replica is not repaired", [&] {
    // With tiny windows, a distant follower cannot catch up while the clients write.
    if (world_.marks.excuses(has_tiny_windows && world_.now() > began + seconds(60),
                             "excuse: a repair with tiny windows"))
      stop_clients();
    for (const auto& [id, group] : world_.groups) {
      if (group.is_damaged && !is_beyond_repair(world_, world_.group(id)))
        last_chance = world_.now();
    }
    return std::ranges::none_of(world_.groups, is_damaged) ||
           world_.now() > last_chance + seconds(20);
  });
  if (std::ranges::none_of(world_.groups, is_damaged)) return true;
  world_.marks.hit("damage: no copy is left");
  for (auto& [id, group] : world_.groups)
    require_refusals(world_, group);
  return false;
}

void SimRecovery::forsake_some(SimGroup& group) {
  // Members that do not know the newest membership may need voters that it has removed.
  const auto knows = [&](const SimReplica* each) {
    return each->is_up() && *each->driver().membership() == group.membership();
  };
  world_.await(20 * kLongestElection, "some member does not know the others", [&] {
    return std::ranges::all_of(group.members(), knows);
  });

  // Without check-quorum a leader that hears nobody leads for ever, and nobody else can.
  // Without pre-votes one that hears nobody may depose every leader.
  const std::vector<NodeId> voters = group.membership().voters;
  if (voters.size() < 3 ||
      world_.marks.excuses(!world_.settings.are_leaders_stable(), "excuse: leaders are not stable"))
    return;
  // The rest may include a member that cannot receive an entry from before its limit was lowered.
  const auto has_new_limit = [](const SimReplica* each) {
    return each->host().has_changed_limit();
  };
  if (world_.marks.excuses(std::ranges::any_of(group.members(), has_new_limit),
                           "excuse: a member's limit has changed"))
    return;
  // One fewer than a minority: a change that is under way may still remove a voter.
  std::set<NodeId> chosen;
  while (chosen.size() < std::max<std::size_t>(1, (voters.size() - 1) / 2 - 1))
    chosen.insert(any_of(world_.random, voters));
  for (const NodeId id : chosen)
    faults_.forsake(*world_.hosts.at(id), world_.random.below(3));
}

void SimRecovery::commit_everywhere(SimGroup& group) {
  world_.await(10 * kLongestElection, "no leader is followed by all members", [&] {
    return world_.group(group.id).settled_leader() != nullptr;
  });

  // A late answer may come when this function has returned.
  const auto committed = std::make_shared<std::optional<Index>>();
  SimTime next_attempt = world_.now();
  world_.await(20 * kLongestElection, "nothing is committed on all members", [&] {
    SimReplica* const leader = world_.group(group.id).settled_leader();
    if (!*committed && leader != nullptr && world_.now() >= next_attempt) {
      next_attempt = world_.now() + milliseconds(500);
      leader->propose(world_.spare_command(*leader),
                      [committed](error_code code, const ProposeResult& result) {
                        if (!code) *committed = result.index;
                      });
    }
    return *committed && std::ranges::all_of(group.members(), [&](const SimReplica* each) {
      return each->is_up() && each->driver().applied_index() >= **committed;
    });
  });
}

/// Asks `replica` again and again until it has answered one proposal and one read.
void SimRecovery::await_service(SimReplica& replica, const char* otherwise) {
  const auto has_written = std::make_shared<bool>(false);
  const auto has_read = std::make_shared<bool>(false);
  SimTime next_attempt = world_.now();
  world_.await(
      seconds(10),
      otherwise,
      [&] {
        if (replica.is_up() && world_.now() >= next_attempt) {
          next_attempt = world_.now() + milliseconds(500);
          replica.propose(world_.spare_command(replica),
                          [has_written](error_code code, const ProposeResult&) {
                            *has_written = *has_written || !code;
                          });
          replica.read([has_read] { *has_read = true; }, [](error_code) {});
        }
        return *has_written && *has_read;
      },
      kLongestCall);
}

/// Another member must take over, each of the other voters must serve, and the hung member must not
/// lead again.
void SimRecovery::hang_leader(SimGroup& group) {
  SimReplica* const hung = group.settled_leader();
  if (hung == nullptr || !group.is_membership_settled() || group.membership().voters.size() < 3)
    return;
  // Only the jobs of worker threads can hang.
  const bool hangs_log = options_.seed / 2 % 2 == 0 || world_.settings.node.apply_on_strand;
  faults_.apply({{}, SimFault::hung_leader, 0, hangs_log ? 0U : 1U, std::chrono::hours(1)});
  hung->propose(world_.spare_command(*hung), [](error_code, const ProposeResult&) {});
  // Five stall timeouts if the disk was slow a moment ago, and a few attempts to hand over.
  world_.await(seconds(25), "a hung leader does not step down", [&] { return !hung->leads(); });

  for (SimReplica* each : group.serving()) {
    if (each != hung && group.membership().is_voter(each->id()))
      await_service(*each, "a healthy member does not answer requests while another member hangs");
  }
  world_.run_for(seconds(3));
  world_.expect(!hung->leads() || world_.is_cut_short(),
                "elections: node ",
                hung->id(),
                " stepped down, and leads again while it hangs");
  faults_.heal();
  commit_everywhere(group);
}

// --- the end

void SimRecovery::converge() {
  stop_clients();
  check_timers();
  stop_timers();
  if (options_.seed % 4 == 2) keep_time(world_.group({}));
  for (auto& [id, group] : world_.groups) {
    compare_states(group);
    if (!world_.is_cut_short()) group.clients->watchers().finish();
  }
  if (world_.is_cut_short()) return;
  if (world_.has_hosts()) return lose_host();
  check_idle();
  // Comparisons take a share of the limits, and a small message limit refuses the largest commands.
  if (!world_.marks.excuses(options_.damage || options_.unequal,
                            "excuse: limits that others share"))
    check_limits(world_);
}

/// The groups are idle meanwhile, and may sleep. It asks the state machine, because the runtime may
/// have forgotten a deadline.
void SimRecovery::check_timers() {
  const auto deadline_of = [](const SimReplica* replica) {
    return replica->keeps_time() ? replica->state_machine().next_timed_command() : std::nullopt;
  };
  const auto has_timer = [&](const auto& each) {
    return std::ranges::any_of(each.second.serving(),
                               [&](const SimReplica* one) { return deadline_of(one).has_value(); });
  };
  if (std::ranges::none_of(world_.groups, has_timer)) return;
  world_.run_for(seconds(7));
  for (const auto& each : world_.groups) {
    world_.await(seconds(2), "the command for a deadline that has passed does not come", [&] {
      const SimReplica* leader = world_.group(each.first).settled_leader();
      const auto next = leader == nullptr ? std::nullopt : deadline_of(leader);
      return leader != nullptr &&
             (!next || next->at + 500 > leader->running().clock()->read().time);
    });
  }
  world_.marks.hit("timer: checked in an idle group");
}

void SimRecovery::await_answers(SimGroup& group) {
  world_.await(
      seconds(16),
      "a request is not answered",
      [&] { return world_.group(group.id).clients->pending() == 0; },
      kLongestCall);
}

/// The group is idle for a while, and then its hosts restart one after the other, or all but one
/// together. Only the replicas' memory holds the time since the last command.
void SimRecovery::keep_time(SimGroup& group) {
  await_answers(group);
  std::vector<SimHost*> hosts;
  for (SimReplica* each : group.serving())
    hosts.push_back(&each->host());
  if (hosts.size() < 2 || !group.time.latest() || world_.is_cut_short()) return;
  commit_everywhere(group);
  const SimClusterTime::Stamp before = group.time.latest().value();
  world_.run_for(seconds(6));
  if (chance(world_.random, 30)) {
    std::erase(hosts, &any_of(world_.random, group.serving())->host());
    restart(group, hosts);
  } else {
    for (SimHost* each : hosts)
      restart(group, {each});
  }
  commit_everywhere(group);
  if (world_.is_cut_short()) return;
  const milliseconds lost = group.time.lost_since(before);
  require_convergence(lost < seconds(5), "time: the group has lost all its idle time");
  world_.expect(lost <= milliseconds(options_.unequal ? 1'500 : 300),
                "time: the group has lost ",
                lost.count(),
                " ms, although a replica has run all the time");
  world_.marks.hit("time: kept through restarts");
}

void SimRecovery::restart(SimGroup& group, const std::vector<SimHost*>& hosts) {
  const SimFault manner = chance(world_.random, 50) ? SimFault::kill : SimFault::stop;
  for (const SimHost* each : hosts) {
    const auto place = std::distance(world_.hosts.begin(), world_.hosts.find(each->id()));
    faults_.apply({{}, manner, static_cast<std::uint32_t>(place), 0, milliseconds(100)});
  }
  const auto serves = [](const SimReplica* each) {
    return each->is_up() && each->host().is_responsive() && each->driver().is_published();
  };
  world_.await(20 * kLongestElection, "a group does not serve after a restart", [&] {
    return world_.is_calm_for(seconds(1)) && group.settled_leader() != nullptr &&
           std::ranges::all_of(group.members(), serves);
  });
}

void SimRecovery::compare_states(SimGroup& group) {
  await_answers(group);
  world_.await(10 * kLongestElection, "the members do not converge to the same state", [&] {
    const auto members = world_.group(group.id).members();
    return std::ranges::all_of(members, [&](const SimReplica* each) {
      return each->is_up() && each->driver().is_sound() &&
             each->driver().applied_index() == each->applied() &&
             each->applied() == members.front()->applied();
    });
  });
  if (world_.is_cut_short()) return;
  const std::vector<SimReplica*> nodes = group.serving();
  for (const SimReplica* each : nodes)
    each->check_state(each->applied());
  if (!compares_states(options_) || group.id == kHostListGroup) return;

  SimReplica& first = *nodes.front();
  const SnapshotMeta meta = group.checks.oracle().meta_at(first.driver().applied_index());
  const std::string expected = digest_of(options_, first.state_machine(), meta);
  for (SimReplica* other : std::span(nodes).subspan(1)) {
    const std::string found = digest_of(options_, other->state_machine(), meta);
    if (found == expected) continue;
    fail("states: nodes " + to_string(first.id()) + " and " + to_string(other->id()) +
         " end with different states at index " + to_string(meta.last.index) + ": " +
         describe_difference(expected, found));
  }
  group.replay.add(meta.last.index, {first.id(), std::nullopt, expected});
}

/// Hardly anything may happen when nobody asks for anything.
void SimRecovery::check_idle() {
  constexpr std::uint64_t ticks = 20;
  constexpr std::uint64_t most = 30;  // per node and tick; heartbeats are half of it
  const std::uint64_t before = world_.clock.events() - world_.client_alarms;
  world_.run_for(ticks * world_.settings.node.heartbeat_interval);
  const std::uint64_t events = world_.clock.events() - world_.client_alarms - before;
  world_.expect(events <= (options_.unequal ? 2 : 1) * most * ticks * world_.hosts.size(),
                "rest: ",
                events,
                " events in ",
                ticks,
                " ticks without any client request");
}

/// With odd seeds, the groups must also serve and sleep while one host is dead.
void SimRecovery::lose_host() {
  await_quiescence(world_, operator_);
  if (options_.seed % 2 == 0 || world_.is_cut_short()) return;
  faults_.forsake(any_of(world_.random, world_.group({}).members())->host(), 0);
  await_quiescence(world_, operator_);
  for (auto& [id, group] : world_.groups) {
    if (has_quorum(group)) commit_everywhere(group);
  }
  if (world_.placement != nullptr) world_.placement->judge().require_service();
  faults_.heal();
  if (world_.placement != nullptr) world_.placement->settle();
  await_quiescence(world_, operator_);
}

void SimRecovery::force_new_group() {
  SimGroup& old = world_.group({});
  if (world_.is_cut_short() || old.has_single_node()) return;
  std::vector<SimReplica*> serving = old.serving();
  // An owned leader would hand over first, and the checks cannot take back the next one's entries.
  if (options_.owned && serving.size() > 1) std::erase(serving, old.leader());
  SimReplica& survivor = *any_of(world_.random, serving);
  SimHost& host = survivor.host();
  world_.trace.note("force", host.id());
  old.disturb();
  ++old.faults;
  if (options_.owned) return force_owned(survivor);

  ++survivor.faults.down;
  survivor.end();
  SimGroup& branch = host.branch_off(old);
  world_.await(seconds(10), "a replica does not stop", [&] { return !survivor.is_in_use(); });
  survivor.force(branch);
  --survivor.faults.down;
  await_service(survivor, "a forced group does not serve");

  if (survivor.is_up()) survivor.end();
  await_service(survivor, "a forced group does not serve after a restart");
  world_.marks.hit("host: group forced");
}

/// The old group removes the survivor, and the forced one has removed all others. The replicas of
/// each history then ask the other whether they are still members, and none may be erased for that.
void SimRecovery::force_owned(SimReplica& survivor) {
  SimGroup& old = survivor.group();
  survivor.host().owner().force(old.id);
  world_.await(seconds(10), "a replica does not stop", [&] { return &survivor.group() != &old; });
  await_service(survivor, "a forced group does not serve");
  world_.run_for(seconds(3));
  for (SimReplica* other : old.serving()) {
    if (other != &survivor)
      other->change_membership({.steps = {{MemberOperation::remove, Member{survivor.id()}, true}}});
  }
  for (SimReplica* each : {&survivor, any_of(world_.random, old.members())}) {
    ++each->faults.down;
    each->stop();
    world_.run_for(seconds(5));
    faults_.repeat_notices(100);
    world_.run_for(seconds(1));
    --each->faults.down;
    await_service(survivor, "a forced group does not serve after a restart");
  }
  world_.marks.hit("host: group forced");
}

}  // namespace raftkit::testing
