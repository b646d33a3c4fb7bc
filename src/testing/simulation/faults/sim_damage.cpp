#include "testing/simulation/faults/sim_damage.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "driver/recovery.hpp"
#include "storage/snapshots/snapshot_format.hpp"
#include "testing/simulation/hosts/sim_host.hpp"
#include "testing/simulation/hosts/sim_replica.hpp"

namespace raftkit::testing {

namespace {

/// Returns the file that the next start of a state machine in memory needs, if any.
std::optional<std::string> needed_snapshot(const SimReplica& replica) {
  const EntryId last = replica.driver().retention().offered().last;
  if (replica.group().is_on_disk || last.index <= driver::kBootstrap.index) return std::nullopt;
  return SimFiles::snapshot_directory(replica.group().id) + "/" + storage::snapshot_file_name(last);
}

/// The list of hosts has no state that could be spoiled, and never deviates.
bool is_spoiled(const SimReplica* replica) {
  return replica->lists() != nullptr && replica->lists()->state().is_spoiled;
}

std::uint64_t deviation_of(const SimReplica* replica) {
  return replica->lists() == nullptr ? 0 : replica->lists()->state().deviation;
}

bool is_whole(const SimReplica* replica) {
  if (replica->is_witness()) return replica->is_up() && replica->driver().is_sound();
  if (!replica->is_up() || !replica->driver().is_published() ||
      replica->driver().repairs().is_damaged() || is_spoiled(replica))
    return false;
  const auto file = needed_snapshot(*replica);
  return !file || replica->host().log().files().disk().exists(*file);
}

const std::vector<Entry>& log_of(const SimReplica* replica) {
  return replica->host().log().entries_of(replica->group().id);
}

bool has_sound_state(const SimReplica* replica) {
  return !replica->driver().repairs().is_damaged() && !is_spoiled(replica);
}

bool can_get_entries(const SimReplica* replica, const std::vector<SimReplica*>& sources) {
  const std::vector<Entry>& log = log_of(replica);
  Index last_lost;
  bool are_stored = true;
  for (const Entry& entry : log) {
    if (entry.type != EntryType::lost) continue;
    last_lost = entry.id.index;
    are_stored = are_stored && std::ranges::any_of(sources, [&](const SimReplica* source) {
                   const auto found = std::ranges::find(log_of(source), entry.id, &Entry::id);
                   return found != log_of(source).end() && found->type != EntryType::lost;
                 });
  }
  return are_stored || std::ranges::any_of(sources, [&](const SimReplica* source) {
           const EntryId state = source->driver().dispatched().last;
           const bool is_in_log = std::ranges::contains(log, state, &Entry::id);
           return has_sound_state(source) &&
                  (is_in_log ? state.index >= last_lost : state > log.back().id);
         });
}

bool can_follow(const SimReplica* replica, const SimReplica& leader) {
  return replica->driver().status().commit + 1 >= leader.driver().status().first;
}

/// The replica and a sound source must both be able to follow the log of a leader.
bool can_get_state(const SimReplica* replica, const std::vector<SimReplica*>& sources) {
  const SimReplica* leader = replica->group().leader();
  if (leader == nullptr) {
    return std::ranges::none_of(replica->group().members(), [](const SimReplica* each) {
      return each->is_up() && each->driver().repairs().lacks_entries();
    });
  }
  return has_sound_state(leader) ||
         (can_follow(replica, *leader) &&
          std::ranges::any_of(sources, [&](const SimReplica* source) {
            return has_sound_state(source) && can_follow(source, *leader);
          }));
}

/// A damaged leader sends no snapshot, so an operator must not name a member that needs one.
bool can_be_source(const SimReplica* replica) {
  const SimReplica* leader = replica->group().leader();
  return !replica->driver().repairs().is_damaged() &&
         (leader == nullptr || !leader->driver().repairs().is_damaged() ||
          can_follow(replica, *leader));
}

}  // namespace

bool has_other_copy(const SimReplica& replica) {
  const SimGroup& group = replica.group();
  return std::ranges::any_of(group.serving(), [&](const SimReplica* each) {
    return each != &replica && group.membership().is_voter(each->id()) && is_whole(each) &&
           each->driver().status().commit >= replica.driver().status().commit;
  });
}

void note_damage(SimGroup& group) {
  if (!std::exchange(group.is_damaged, true)) ++group.faults;
  group.disturb();
}

bool is_beyond_repair(SimWorld& world, const SimGroup& group) {
  std::vector<SimReplica*> damaged = group.members();
  // A newcomer that lags has nothing to give, and only a working leader could invite it.
  std::erase_if(damaged, [&](const SimReplica* each) {
    if (each->is_up() || group.membership().is_voter(each->id())) return false;
    return world.marks.excuses(
        each->host().log().member_of(group.id) != each->id() || log_of(each).empty() ||
            log_of(each).back().id.index < group.checks.oracle().last_chosen(),
        "excuse: a lagging newcomer is down");
  });
  if (!std::ranges::all_of(damaged, &SimReplica::is_up)) return false;
  std::erase_if(damaged,
                [](const SimReplica* each) { return !each->driver().repairs().is_damaged(); });
  return !damaged.empty() && std::ranges::none_of(damaged, [&](const SimReplica* each) {
    return (each->driver().repairs().lacks_entries() ? can_get_entries : can_get_state)(
        each, group.serving());
  });
}

void require_refusals(SimWorld& world, SimGroup& group) {
  for (SimReplica* each : group.serving()) {
    if (each->driver().is_sound()) continue;
    each->propose(world.spare_command(*each), [](error_code code, const ProposeResult&) {
      require(code == Errc::damaged, "damage: a group without a sound copy does not say so");
    });
    each->read([] {},
               [](error_code code) {
                 require(code == Errc::damaged,
                         "damage: a group without a sound copy serves a read");
               });
  }
  world.run_for(seconds(1));
}

bool damage_replica(SimReplica& replica, SimFault how) {
  SimGroup& group = replica.group();
  if (replica.is_witness() || !is_whole(&replica)) return false;
  if (replica.lists() == nullptr && how != SimFault::lose_state) return false;
  if (how == SimFault::spoil_state) {
    replica.lists()->spoil();
    if (replica.driver().now() % 2 == 0) replica.report_damage_and_serve();
  } else if (how == SimFault::diverge) {
    replica.lists()->diverge();
  } else if (group.is_on_disk) {
    replica.faults.loses_state = true;
  } else if (const auto file = needed_snapshot(replica);
             !file || !replica.host().log().files().disk().remove_file(*file)) {
    return false;
  }
  note_damage(group);
  return true;
}

void tend_damage(SimGroup& group) {
  const std::vector<SimReplica*> serving = group.serving();
  for (SimReplica* each : serving) {
    // The periodic checks do not read the memory of an idle group.
    if (!group.is_on_disk && is_spoiled(each)) each->compare();
    const auto sound = std::ranges::find_if(serving, can_be_source);
    if (!each->driver().repairs().is_damaged() || sound == serving.end()) continue;
    if (each->driver().comparisons().is_disputed()) {
      each->repair((*sound)->id());
    } else if (each->driver().repairs().health() == ReplicaHealth::suspended) {
      each->repair({});
    }
  }
  if (!group.is_damaged || serving.empty() || !std::ranges::all_of(group.members(), is_whole))
    return;

  SimReplica& first = *serving.front();
  const auto other = std::ranges::find_if(
      serving, [&](const SimReplica* each) { return deviation_of(each) != deviation_of(&first); });
  const auto is_disputed = [](const SimReplica* each) {
    return each->driver().comparisons().is_disputed();
  };
  if (other != serving.end() && is_disputed(*other)) return (*other)->repair(first.id());
  if (other != serving.end() || std::ranges::any_of(serving, is_disputed)) return first.compare();
  group.is_damaged = false;
  --group.faults;
}

void damage_all_copies(SimWorld& world, SimGroup& group) {
  const std::vector<SimReplica*> copies = group.serving();
  if (copies.size() < 2) return;
  // The stored snapshot of a copy that is ahead would be an intact source for the others.
  const auto has_source = [&](const SimReplica* each) {
    return std::ranges::any_of(copies, [each](const SimReplica* other) {
      const driver::LogRetention& log = other->driver().retention();
      const Index stored =
          (log.is_busy() ? other->driver().dispatched() : log.offered()).last.index;
      return stored > each->driver().applied_index();
    });
  };
  if (!group.is_on_disk && std::ranges::any_of(copies, has_source)) return;
  ++group.faults;
  group.disturb();
  for (SimReplica* each : copies)
    each->lists()->spoil();
  const auto is_repairing = [](const SimReplica* each) {
    return each->is_up() && !each->driver().is_sound();
  };
  // One of two copies may take an older snapshot, which the other has sent before it noticed. It is
  // then a source for the other, so both must heal. (R3)
  const bool may_heal = !group.is_on_disk && copies.size() == 2;
  const auto is_stuck = [&] { return std::ranges::all_of(copies, is_repairing); };
  const auto has_healed = [&] { return may_heal && std::ranges::all_of(copies, is_whole); };
  copies.front()->compare();
  world.await(seconds(60), "damage to all copies is not noticed", [&] {
    return is_stuck() || has_healed();
  });
  world.run_for(seconds(5));
  if (may_heal && !is_stuck())
    return world.await(seconds(60), "a repaired copy does not repair the other one", has_healed);
  require(is_stuck(), "damage: a copy is repaired without a source");
  require_refusals(world, group);
}

void remove_last_copy(SimWorld& world, SimGroup& group) {
  std::vector<SimReplica*> others = group.serving();
  SimReplica* const sound = group.settled_leader();
  if (sound == nullptr || others.size() < 2 || world.is_cut_short() ||
      group.members().size() != group.membership().members.size())
    return;
  std::erase(others, sound);
  ++group.faults;
  group.disturb();
  for (SimReplica* each : others) {
    each->lists()->spoil();
    ++each->faults.stuck_restores;
  }
  world.await(seconds(60), "damage to all other copies is not noticed", [&] {
    sound->compare();
    return std::ranges::none_of(
        others, [](const SimReplica* each) { return each->is_up() && each->driver().is_sound(); });
  });
  world.run_for(seconds(1));
  sound->change_membership({.steps = {{MemberOperation::remove, Member{sound->id()}, true}}});
  world.run_for(seconds(5));
  require(group.membership().contains(sound->id()), "last copy: the only sound member is removed");
}

void reword_one_result(SimWorld& world, SimGroup& group) {
  world.run_for(seconds(5));  // The group may fall asleep.
  const std::vector<SimReplica*> copies = group.serving();
  SimReplica* const leader = group.settled_leader();
  const auto reports = [&](const SimReplica* each) {
    return each == leader || leader->driver().reports().find(each->id()) != nullptr;
  };
  if (leader == nullptr || copies.size() < 2 || world.is_cut_short() ||
      !std::ranges::all_of(copies, reports))
    return;
  SimReplica& odd = *base::any_of(world.random, copies);
  const auto others = std::ranges::count_if(copies, [&](const SimReplica* each) {
    return each != &odd && group.membership().is_voter(each->id());
  });
  const auto voters = std::ranges::count_if(
      group.membership().voters, [&](NodeId each) { return !group.membership().is_witness(each); });
  if (others == 0) return;  // A sole voter is right by definition.
  ++group.faults;
  group.disturb();
  group.checks.switch_off();
  odd.lists()->reword_next_result();
  leader->propose(world.spare_command(*leader), [](error_code, const ProposeResult&) {});
  const bool has_majority = 2 * others > voters;
  world.await(seconds(10), "a result that differs is not found", [&] {
    return has_majority ? !odd.driver().is_sound() : odd.driver().comparisons().is_disputed();
  });
  world.marks.hit_if(has_majority, "results: a replica is suspended");
  world.marks.hit_if(!has_majority, "results: a difference is disputed");
  for (const SimReplica* each : copies)
    require(each == &odd || each->driver().is_sound(), "results: a right replica is suspended");
}

}  // namespace raftkit::testing
