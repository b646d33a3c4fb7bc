// The simulated upgrade and rollback of an embedder's program.
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <catch2/catch.hpp>

#include "raftkit/sessions.hpp"
#include "raftkit/testing/simulation.hpp"

#include "support/account.hpp"

namespace raftkit::test::upgrade {

namespace {

using Mistake = Account::Mistake;

auto factory(std::uint32_t release, Mistake mistake, bool has_sessions) {
  return [=](const testing::SimMember& member) -> std::unique_ptr<StateMachine> {
    auto account = std::make_unique<Account>(release, mistake);
    if (!has_sessions) return account;
    return SessionStateMachine::create(std::move(account), member.clock).value();
  };
}

/// The first sixteen seeds cover all combinations of the layouts, and the later ones are placed.
testing::SimulationOptions upgrade_with(Mistake mistake, std::uint64_t seed) {
  testing::SimulationOptions options{.seed = seed, .duration = std::chrono::seconds(20)};
  options.sessions = seed % 2 == 1;
  options.groups = seed / 2 % 2 * 2;
  options.witness = seed / 4 % 2 == 1;
  options.back_up_and_restore = seed / 8 % 2 == 1;
  if (seed >= 16) {
    options.groups = 2;
    options.witness = false;
    options.owned = options.placed = true;
  }
  options.compare_states = true;
  options.command = [](std::uint64_t number) {
    return Bytes::copy_of(number % 3 == 0 ? "fee" : "deposit");
  };
  options.previous_release = factory(1, Mistake::none, options.sessions);
  options.member_state_machine = factory(2, mistake, options.sessions);
  return options;
}

std::string first_failure(Mistake mistake) {
  for (std::uint64_t seed = 0; seed < 16; ++seed) {
    if (const auto failure = simulate(upgrade_with(mistake, seed)).failure) return *failure;
  }
  return {};
}

}  // namespace

TEST_CASE("A program that declares its versions is upgraded and rolled back under faults",
          "[simulation]") {
  auto options = upgrade_with(Mistake::none, GENERATE(range(0U, 26U)));
  bool has_fee = false;
  options.check_answer = [&](const testing::SimAnswer& answer) {
    has_fee = has_fee || (answer.number % 3 == 0 && answer.result.view().ends_with("at level 2"));
    return testing::SimComplaint();
  };
  CAPTURE(options.seed);

  CHECK(simulate(options).failure.value_or("passed") == "passed");
  CHECK((has_fee || options.placed));  // There, the level may rise only after the faults.
}

TEST_CASE("The simulator notices a forgotten version, and a snapshot that prevents the rollback",
          "[simulation]") {
  CHECK_THAT(first_failure(Mistake::no_new_version), Catch::Contains("determinism"));
  CHECK_THAT(first_failure(Mistake::early_format), Catch::Contains("unknown snapshot format"));
}

}  // namespace raftkit::test::upgrade
