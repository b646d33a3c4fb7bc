#include "testing/simulation/endings/sim_move_mistakes.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace raftkit::testing {

namespace {

/// Returns nothing if the simulation is cut short.
std::optional<error_code> call_move(SimWorld& world,
                                    SimReplica& by,
                                    NodeId from,
                                    const Member& to) {
  const auto answer = std::make_shared<std::optional<error_code>>();
  by.move_replica(from, to, [answer](error_code code) { *answer = code; });
  world.await(seconds(30), "a move does not end", [answer] { return answer->has_value(); });
  return *answer;
}

}  // namespace

void move_with_mistakes(SimWorld& world, SimGroup& group) {
  std::vector<SimReplica*> voters = group.serving();
  std::erase_if(voters,
                [&](const SimReplica* each) { return !group.membership().is_voter(each->id()); });
  if (voters.size() < 2 || group.has_single_node() || group.may_have_open_order()) return;
  SimReplica& source = *any_of(world.random, voters);
  std::erase(voters, &source);
  SimReplica& by = *any_of(world.random, voters);
  SimHost& target = world.add_host(source.host().site());
  ++group.faults;
  group.disturb();

  const auto expect = [&](const Member& to, error_code expected, const char* situation) {
    const auto answer = call_move(world, by, source.host().id(), to);
    if (!answer) return;
    world.last_group = group.id;
    require(*answer == expected,
            "moves: a move to ",
            situation,
            " ends with: ",
            answer->message(),
            world.describe());
    require(group.membership().contains(source.id()) == expected.failed(),
            "moves: the voters do not fit the result of a move to ",
            situation,
            world.describe());
  };
  const Member right = target.describe(target.id());
  Member mistyped = right;
  mistyped.peer_urls = {"sim:mistyped"};
  ++target.faults.failed_restore;
  expect(mistyped, Errc::not_caught_up, "a mistyped URL");
  expect(right, Errc::state_machine_failed, "a corrected URL, whose host cannot restore,");
  constexpr std::uint64_t most_failures = 8;  // The application starts the target again after each.
  const SimReplica* newcomer = target.current(group.id);
  world.expect(newcomer == nullptr || newcomer->starts() <= most_failures,
               "moves: a move keeps waiting for a target that has failed");
  --target.faults.failed_restore;
  world.run_for(seconds(2));
  expect(right, {}, "a host that works again");
  world.marks.hit("move: mistakes corrected");
}

}  // namespace raftkit::testing
