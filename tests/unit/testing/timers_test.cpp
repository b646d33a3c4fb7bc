// An embedder's leases, timers and watches in the simulator.
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include <catch2/catch.hpp>

#include "raftkit/sessions.hpp"
#include "raftkit/testing/simulation.hpp"

#include "support/leases.hpp"

namespace raftkit::test::timers {

namespace {

using std::chrono::milliseconds;
using testing::SimAnswer;
using testing::SimComplaint;

/// Twenty seeds in a row cover single nodes, hosts, moves, witnesses and placement.
template <class Machine>
testing::SimulationOptions leases(std::uint64_t seed) {
  testing::SimulationOptions options{.seed = seed, .duration = std::chrono::seconds(20)};
  options.groups = seed / 4 % 5 == 0 ? 0 : 2;
  options.placed = seed / 4 % 5 == 4;
  options.owned = seed / 4 % 5 == 2 || options.placed;
  options.witness = seed / 4 % 5 == 3;
  options.sessions = options.compare_states = true;
  options.operations_per_second = 10;
  options.command = [](std::uint64_t) { return Bytes::copy_of("take 2000"); };
  options.member_state_machine = [](const testing::SimMember& member) {
    return SessionStateMachine::create(std::make_unique<Machine>(), member.clock).value();
  };
  options.watches = {Bytes::copy_of("state"), Bytes::copy_of("counts")};
  return options;
}

/// Its deadline never ends.
class Periodic final : public Leases {
 public:
  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override {
    Leases::apply(commands, last, results);
    if (!commands.empty()) next_ = commands.back().cluster_time + 700;
  }
  [[nodiscard]] std::optional<TimedCommand> next_timed_command() const override {
    return TimedCommand{next_, Bytes::copy_of("tick")};
  }

 private:
  std::uint64_t next_ = 0;
};

}  // namespace

TEST_CASE("A lease lasts for its true time, and one timed command ends it",
          "[simulation][T1][T4]") {
  auto options = leases<Leases>(GENERATE(range(0U, 40U)));
  std::map<GroupId, std::map<Index, SimAnswer>> grants;
  options.check_answer = [&](const SimAnswer& answer) {
    if (answer.result.view() == "granted") grants[answer.group].emplace(answer.index, answer);
    return SimComplaint();
  };
  std::size_t changes = 0;
  options.check_watch = [&](const testing::SimRead& read) {
    ++changes;
    const bool is_once = read.number == 0 || read.result.view().ends_with(" 0");
    return is_once ? SimComplaint() : "a timed command has found nothing to end";
  };
  CAPTURE(options.seed);

  CHECK(simulate(options).failure.value_or("passed") == "passed");

  CHECK(changes >= 4);
  CHECK_FALSE(grants.empty());
  for (const auto& [group, its] : grants) {
    for (auto next = std::next(its.begin()); next != its.end(); ++next)
      CHECK(next->second.ended - std::prev(next)->second.began >= milliseconds(2000) * 100 / 111);
  }
}

TEST_CASE("A state machine whose timer never ends passes the simulation", "[simulation]") {
  const auto options = leases<Periodic>(GENERATE(range(0U, 12U)));
  CAPTURE(options.seed);

  CHECK(simulate(options).failure.value_or("passed") == "passed");
}

TEST_CASE("The simulator reports the complaint of check_watch", "[simulation]") {
  auto options = leases<Leases>(1);
  options.check_watch = [](const testing::SimRead&) { return SimComplaint("too late"); };

  CHECK_THAT(simulate(options).failure.value_or("passed"), Catch::Contains("too late"));
}

}  // namespace raftkit::test::timers
