// The simulator with hosts and witnesses, and its check of progress during a fault.
#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <sstream>
#include <string>

#include <catch2/catch.hpp>

#include "raftkit/sessions.hpp"
#include "raftkit/testing/scenario.hpp"
#include "raftkit/testing/simulation.hpp"

#include "support/machines.hpp"
#include "testing/check.hpp"

namespace raftkit::testing::layouts_test {
namespace {

using std::chrono::seconds;

SimulationOptions counters(std::uint64_t seed, std::uint64_t loss_in_group_1) {
  SimulationOptions options{
      .seed = seed, .duration = seconds(12), .sessions = true, .groups = 2, .witness = true};
  options.command = [](std::uint64_t) { return Bytes::copy_of("count"); };
  options.member_state_machine = [=](const SimMember& member) -> std::unique_ptr<StateMachine> {
    return *SessionStateMachine::create(
        std::make_unique<test::CounterMachine>(member.group == GroupId{1} ? loss_in_group_1 : 0),
        member.clock);
  };
  return options;
}

TEST_CASE("An embedder's groups run with sessions, a witness and a restore", "[simulation]") {
  SimulationOptions options = counters(GENERATE(1U, 2U, 3U, 4U), 0);
  options.back_up_and_restore = true;
  std::set<GroupId> answered;
  options.check_answer = [&](const SimAnswer& answer) -> SimComplaint {
    if (answer.outcome == SimAnswer::Outcome::applied) answered.insert(answer.group);
    return std::nullopt;
  };

  const SimulationReport report = simulate(options);
  INFO(report.failure.value_or(""));
  CHECK_FALSE(report.failure);
  CHECK(report.restored_from);
  CHECK(answered.size() == 2);
  CHECK(simulate(options).trace_hash == report.trace_hash);
}

TEST_CASE("A bug in one group shrinks to a plan that names the layout", "[simulation]") {
  SimulationOptions options = counters(1, 1);
  while (options.seed < 100 && !simulate(options).failure)
    ++options.seed;

  const auto shrunk = shrink(options);
  REQUIRE(shrunk);
  CHECK(shrunk->faults.size() <= 2);
  std::stringstream file;
  file << *shrunk;
  const auto read = read_scenario(file, "short.plan");
  REQUIRE(read);
  CHECK(read->groups == 2);
  CHECK(read->witness);

  std::ostringstream page;
  read->apply_to(options);
  options.page = &page;
  CHECK(simulate(options).failure.value_or("").starts_with("determinism"));
  CHECK(page.str().find("the last group checked was 1") != std::string::npos);
}

TEST_CASE("Every fault of hosts and sites finds something to do", "[simulation]") {
  const auto fault =
      static_cast<SimFault>(GENERATE(range(static_cast<std::size_t>(SimFault::upgrade),
                                           static_cast<std::size_t>(SimFault::switch_release))));
  CAPTURE(to_string(fault));
  SimulationOptions options{.duration = seconds(8),
                            .faults = SimFaultPlan{{seconds(4), fault, 1, 1, seconds(2), 1}}};
  CHECK(simulate(options).faults == 0);

  options.groups = 2;
  options.witness = fault >= SimFault::lose_site;
  SimulationReport report;
  for (; options.seed < 40 && report.faults == 0 && !report.failure; ++options.seed)
    report = simulate(options);
  CHECK(report.faults == 1);
  CHECK_FALSE(report.failure);
}

TEST_CASE("Progress is demanded only while a healthy quorum is left", "[simulation]") {
  const std::uint32_t killed = GENERATE(1U, 2U);
  SimFaultPlan plan;
  for (std::uint32_t node = 0; node < killed; ++node)
    plan.push_back({seconds(4), SimFault::power_cut, node, 0, seconds(1)});
  plan.push_back({seconds(4), SimFault::check_progress});

  const SimulationReport report = simulate({.duration = seconds(6), .faults = plan});
  CHECK_FALSE(report.failure);
  CHECK(report.progress_checks == 2 - killed);
}

TEST_CASE("Layouts that cannot be simulated are refused", "[simulation]") {
  CHECK(simulate({.groups = 17}).failure.value_or("").starts_with("options: groups"));
  CHECK(simulate({.nodes = 4, .witness = true})
            .failure.value_or("")
            .starts_with("options: with a witness"));
  SimulationOptions by_id{.groups = 2};
  by_id.state_machine = [](NodeId) { return std::make_unique<test::CounterMachine>(0); };
  CHECK(simulate(by_id).failure.value_or("").starts_with("options: several groups"));
}

}  // namespace
TEST_CASE("Missed budgets fail only a long run in which more than 1 % of the seeds miss one") {
  CHECK_FALSE(testing::are_too_many_misses(399, 399));
  CHECK_FALSE(testing::are_too_many_misses(400, 4));
  CHECK(testing::are_too_many_misses(400, 5));
}

}  // namespace raftkit::testing::layouts_test
