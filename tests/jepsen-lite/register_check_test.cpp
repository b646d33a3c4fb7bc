#include "jepsen-lite/register_check.hpp"

#include <map>
#include <random>

#include <catch2/catch.hpp>

namespace raftkit::jepsen {
namespace {

using testing::Verdict;

/// Operation `i` takes effect at the time 10 * i. A third of the writes get no answer, and half of
/// those are lost.
std::vector<Op> correct_history(std::mt19937_64& random, std::uint64_t length) {
  std::vector<Op> history;
  std::int64_t value = 0;
  for (std::uint64_t i = 3; i < length + 3; ++i) {
    Op op;
    op.call = 10 * i - random() % 25;
    op.input = {static_cast<Action>(random() % 3), 0, static_cast<std::int64_t>(i)};
    for (const Op& earlier : history) {
      if (earlier.input.action == Action::get && *earlier.returned < op.call)
        op.input.expected = earlier.output.value;
    }
    if (op.input.action == Action::get || random() % 3 != 0) {
      op.returned = 10 * i + random() % 25;
      op.output = {.value = value, .succeeded = value == op.input.expected};
    }
    if (op.returned || random() % 2 == 0) value = *KeyModel::step(value, op);
    history.push_back(op);
  }
  return history;
}

TEST_CASE("the check of a register agrees with a plain search") {
  std::map<Verdict, int> counts;
  for (std::uint64_t seed = 0; seed < 20'000; ++seed) {
    std::mt19937_64 random(seed);
    std::vector<Op> history = correct_history(random, 14);
    Op& changed = history[random() % history.size()];
    changed.output.succeeded = !changed.output.succeeded;
    if (seed % 2 == 0) history.back().output.value = changed.input.value;
    const Verdict expected = testing::check_linearizable<KeyModel>(history).verdict;
    CAPTURE(seed);
    REQUIRE(check_register(history).result.verdict == expected);
    ++counts[expected];
  }
  CHECK(counts[Verdict::linearizable] > 1000);
  CHECK(counts[Verdict::not_linearizable] > 1000);
}

TEST_CASE("the check of a register decides with hundreds of refused writes") {
  std::mt19937_64 random(GENERATE(1U, 2U, 3U));
  std::vector<Op> history = correct_history(random, 60);
  for (std::int64_t i = 0; i < 400; ++i) {
    Op& refused = history.emplace_back();
    refused.call = random() % 600;
    refused.input = {i % 2 == 0 ? Action::put : Action::compare_and_set, 0, 1000 + i};
  }
  CHECK(check_register(history).result.verdict == Verdict::linearizable);

  history.push_back({.call = 1000, .returned = 1001, .input = {Action::get}, .output = {}});
  CHECK(check_register(history).result.verdict == Verdict::not_linearizable);
}

}  // namespace
}  // namespace raftkit::jepsen
