// Simulates clusters of hosts that look after themselves. A run follows from its seed.
//
//   placement-sim FIRST COUNT   runs COUNT seeds from FIRST on; one alone prints the hosts' logs
//   placement-sim SEED large    adds a host to 30 with 1,000 groups
#include <iostream>

#include "raftkit/config.hpp"

#include "property/placement/world.hpp"

namespace raftkit::testing::placed {
namespace {

/// Founds a cluster, strikes it with some episodes, and checks the placement after each.
class Run : World {
 public:
  using World::World;

  void run() {
    zones_ = 3 + random.below(2);
    options = {.groups = 3 + random.below(6),
               .replace_after = seconds(15),
               .max_moves = 1 + random.below(3)};
    has_sessions = chance(random, 85);
    found(chance(random, 20) ? 1 : 3 + random.below(2));
    while (machines.size() < 3)
      join();
    keep_calling();
    check_placement();
    constexpr std::array episodes = {&Run::grow,
                                     &Run::retire,
                                     &Run::die,
                                     &Run::cut_off,
                                     &Run::lose_zone,
                                     &Run::restart_all,
                                     &Run::pause,
                                     &Run::fail_target,
                                     &Run::lose_list};
    for (int count = 0; count < 2; ++count) {
      (this->*episodes.at(random.below(episodes.size())))();
      check_placement();
    }
    require_service(running());
  }

  /// Three or four machines run one host for each of their cores.
  void run_on_shared_machines() {
    are_zones_machines = true;
    zones_ = 3 + random.below(2);
    options = {.groups = 6 + random.below(12), .replace_after = seconds(15)};
    const std::size_t hosts = 3 * zones_;
    found(chance(random, 50) ? 3 : hosts);
    while (machines.size() < hosts)
      join();
    keep_calling();
    check_machines();
    any_of(active()).crash();
    check_machines();
  }

  void run_large() {
    zones_ = chance(random, 50) ? 3 : 31;
    options = {.groups = 1'000};
    found(30);
    check_placement();
    const std::size_t before = replicas.size();
    join();
    check_placement();
    const std::size_t share = 3 * options.groups / machines.size();
    std::cout << zones_ << " zones: " << replicas.size() - before << " moves for a share of "
              << share << '\n';
    require(2 * (replicas.size() - before) <= 3 * share, "balance: too many moves");
    const auto is_even = [this](std::size_t count, std::size_t all) {
      return 5 * count * machines.size() >= 4 * all && 5 * count * machines.size() <= 6 * all;
    };
    for (const Machine* each : running()) {
      const auto leaders = std::ranges::count(
          groups, each->id, [](const auto& group) { return group.second.leader; });
      std::cout << load_of(*each) << '/' << leaders << ' ';
      require(is_even(load_of(*each), 3 * options.groups) &&
                  is_even(static_cast<std::size_t>(leaders), options.groups),
              "balance: host ",
              each->id,
              " is not within 20 % of even");
    }
  }

 private:
  [[nodiscard]] std::string next_zone() const {
    return "zone " + std::to_string(machines.size() % zones_);
  }
  void found(std::size_t count) {
    while (machines.size() < count)
      add(next_zone());
    for (const auto& [id, machine] : machines) {
      machine->start();
      if (count < 5) run_for(between(random, {}, chance(random, 10) ? seconds(10) : seconds(1)));
    }
  }
  Machine& join(const std::string& zone = {}) {
    Machine& machine = add(zone.empty() ? next_zone() : zone);
    machine.start();
    return machine;
  }
  void await_listing(const Machine& machine) {
    await("a join", [&] {
      return std::ranges::count(machine.layer().status().hosts, machine.id, [](const auto& each) {
               return each.member.id;
             }) > 0;
    });
  }
  void keep_calling() {
    clock.after(between(random, {}, milliseconds(800)), [this] { keep_calling(); });
    call(any_of(running()), GroupId{random.next() % options.groups}, chance(random, 30), [](bool) {
    });
  }
  /// Kills a host, usually in the middle of a move.
  void interrupt() {
    run_for(between(random, {}, seconds(8)));
    Machine& victim = any_of(running());
    for (int step = 0; step < 25 && victim.layer().status().moves.empty(); ++step)
      run_for(milliseconds(200));
    run_for(between(random, {}, milliseconds(600)));
    victim.crash();
    run_for(between(random, {}, seconds(3)));
    victim.start();
  }
  void require_no_move(const char* during, const std::function<void()>& action) {
    const std::size_t before = replicas.size();
    action();
    require(replicas.size() == before, "caution: a replica moves during ", during);
  }

  // --- episodes

  void grow() {
    most_learners = 0;
    join();
    if (chance(random, 50)) join();
    if (chance(random, 50)) return interrupt();
    settle();
    require(most_learners <= options.max_moves, "caution: too many moves at once");
    change({.added = {{GroupId{options.groups}, {}}}});
    settle();
    ++options.groups;
  }

  void retire() {
    Machine& leaving = any_of(active());
    change({.retired = {{leaving.id, true}}});
    run_for(between(random, {}, seconds(3)));
    if (active().size() == 3 || chance(random, 50)) await_listing(join(leaving.zone));
    leaving.is_retired = true;
    if (chance(random, 50)) interrupt();
    check_placement();
    leaving.crash();
  }

  void die() {
    Machine& dead = any_of(active());
    require_no_move("the grace period", [&] {
      dead.crash();
      run_for(seconds(10));
    });
    require_service(running());
    if (active().size() < 3 || chance(random, 50)) join(dead.zone);
    if (chance(random, 30)) interrupt();
    if (chance(random, 70)) check_placement();
    if (chance(random, 60)) dead.start();
  }

  void cut_off() {
    const NodeId cut = any_of(active()).id;
    const std::uint32_t share = chance(random, 50) ? 100 : 50;
    note("cut of h" + to_string(cut));
    for (const auto& [other, machine] : machines) {
      if (chance(random, share)) network.cut(cut, other, 1);
      if (chance(random, share)) network.cut(other, cut, 1);
    }
    run_for(between(random, seconds(2), seconds(30)));
    note("healing");
    network.heal_all();
  }

  /// Grows the cluster until each of three zones has two hosts.
  void fill_zones() {
    for (const char* zone : {"zone 0", "zone 1", "zone 2"}) {
      while (std::ranges::count(active(), zone, &Machine::zone) < 2)
        join(zone);
    }
    check_placement();
  }

  void lose_zone() {
    fill_zones();
    std::vector<Machine*> lost = running();
    std::erase_if(lost, [](const Machine* each) { return each->zone != "zone 1"; });
    const bool are_many = 4 * lost.size() > machines.size();
    for (Machine* each : lost)
      each->crash();
    if (are_many) require_no_move("the loss of a zone", [this] { run_for(seconds(25)); });
    require_service(running());
    const bool returns = chance(random, 50);
    for (Machine* each : lost)
      returns ? each->start() : change({.retired = {{each->id, true}}});
    if (!returns) join("zone 9");
  }

  void restart_all() {
    require_no_move("a rolling restart", [this] {
      for (Machine* each : running()) {
        each->crash();
        run_for(between(random, {}, seconds(5)));
        each->start();
        run_for(seconds(2));
      }
      settle();
    });
  }

  void pause() {
    change({.paused = true});
    require_no_move("a pause", [this] {
      join();
      run_for(seconds(10));
    });
    change({.paused = false});
  }

  /// The replicas of a retired host must reach the sound newcomer, although the other one looks
  /// better.
  void fail_target() {
    Machine& leaving = any_of(active());
    Machine& bad = join(leaving.zone);
    bad.is_failing = true;
    await_listing(bad);
    await_listing(join());
    change({.retired = {{leaving.id, true}}});
    await("the way around a failing host", [&] { return load_of(leaving) == 0; });
    change({.retired = {{leaving.id, false}}});
    bad.is_failing = false;
  }

  void lose_list() {
    Machine& newest = join();
    check_placement();
    for (const Machine* each : running()) {
      if (const auto list = each->host().engine().find(kHostListGroup)) list->stop({});
    }
    newest.crash();
    run_for(seconds(8));
    newest.start();
    require_service(running());
    for (const Machine* each : running())
      each->host().order(kHostListGroup, {ReplicaOptions()});
  }

  // --- checks

  [[nodiscard]] std::size_t load_of(const Machine& machine) const {
    return static_cast<std::size_t>(std::ranges::count_if(groups, [&](const auto& each) {
      return each.first != kHostListGroup && each.second.voters.contains(machine.id);
    }));
  }

  void check_machines() {
    check_placement();
    for (const auto& [id, seen] : groups) {
      std::set<std::string> used;
      for (const NodeId voter : seen.voters) {
        require(used.insert(machines.at(voter)->zone).second,
                "placement: group ",
                id.value,
                " has two replicas on one machine");
      }
    }
  }

  void check_placement() {
    settle();
    std::set<std::string> zones;
    for (const Machine* each : active()) {
      zones.insert(each->zone);
      for (const Machine* other : active())
        require(each->zone != other->zone || load_of(*each) <= load_of(*other) + 1,
                "balance: host ",
                each->id,
                " has far more than host ",
                other->id);
    }
    require(groups.size() == options.groups + 1, "placement: a group is missing");
    for (const auto& [id, seen] : groups) {
      std::set<std::string> used;
      for (const NodeId voter : seen.voters) {
        const Machine& machine = *machines.at(voter);
        require(machine.is_up() && !machine.is_retired,
                "placement: group ",
                id.value,
                " is still on host ",
                voter);
        used.insert(machine.zone);
      }
      require(!seen.has_learner && seen.voters.size() >= 3 &&
                  seen.voters.size() <= (id == kHostListGroup ? 5 : 3),
              "placement: group ",
              id.value,
              " has ",
              seen.voters.size(),
              " voters");
      require(used.size() == std::min(zones.size(), seen.voters.size()),
              "placement: group ",
              id.value,
              " lies in too few zones");
    }
  }

  std::size_t zones_ = 3;
};

int run_all(std::uint64_t first, const std::string& what) {
  const std::uint64_t count = what == "large" ? 1 : std::stoull(what);
  std::uint64_t failures = 0;
  for (std::uint64_t seed = first; seed - first < count; ++seed) {
    try {
      Run run(seed, what == "1");
      if (what == "large") {
        run.run_large();
      } else {
        seed % 10 == 0 ? run.run_on_shared_machines() : run.run();
      }
    } catch (const CheckFailed& failure) {
      ++failures;
      std::cout << "FAILED: " << failure.what() << "\n  placement-sim " << seed
                << (what == "large" ? " large" : " 1") << std::endl;
    }
  }
  std::cout << count - failures << " of " << count << " seeds passed\n";
  return failures == 0 ? 0 : 1;
}

}  // namespace
}  // namespace raftkit::testing::placed

int main(int argc, char** argv) try {
  const auto words = raftkit::config::arguments_of(argc, argv);
  return raftkit::testing::placed::run_all(std::stoull(words.at(0)), words.at(1));
} catch (const std::exception& failure) {
  std::cerr << "usage: placement-sim FIRST COUNT | SEED large (" << failure.what() << ")\n";
  return 2;
}
