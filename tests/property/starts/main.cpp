// Simulates foundings, recoveries and restores through the real start, of members and of hosts.
//
// usage: raftkit-sim-starts FIRST-SEED SEEDS [--as-0.8.0] [--verbose]
//
// With --as-0.8.0, the run passes only if it finds two serving histories in both layouts.
#include <algorithm>
#include <exception>
#include <iostream>
#include <span>
#include <string_view>
#include <vector>

#include "raftkit/detail/text.hpp"

#include "property/starts/operator.hpp"

namespace raftkit::starts {

namespace {

/// Returns the failure of the run, or an empty text.
std::string run_seed(std::uint64_t seed, World::Rules rules, Tally& tally) {
  rules.is_placed = seed % 3 == 0;
  rules.awaits_all_founders = seed % 4 != 0;  // as in kvstore
  World world(seed, rules);
  std::string failure;
  try {
    Operator(world, tally).run();
  } catch (const std::exception& thrown) {
    failure = thrown.what();
  }
  if (rules.is_verbose || (!failure.empty() && !rules.are_those_of_0_8)) std::cout << world.diary;
  if (failure.starts_with("two histories"))
    ++tally[rules.is_placed ? "split hosts" : "split members"];
  return failure;
}

int run_seeds(const std::vector<std::string_view>& arguments) {
  const auto first =
      arguments.size() < 3 ? std::nullopt : parse_number<std::uint64_t>(arguments[1]);
  const auto count = first ? parse_number<std::uint64_t>(arguments[2]) : std::nullopt;
  if (!first || !count) {
    std::cerr << "usage: raftkit-sim-starts FIRST-SEED SEEDS [--as-0.8.0] [--verbose]\n";
    return 2;
  }
  const World::Rules rules{.are_those_of_0_8 = std::ranges::contains(arguments, "--as-0.8.0"),
                           .is_verbose = std::ranges::contains(arguments, "--verbose")};
  Tally tally;
  const auto has_found_both = [&] {
    return tally.contains("split hosts") && tally.contains("split members");
  };
  for (std::uint64_t seed = *first; seed < *first + *count && !has_found_both(); ++seed) {
    const std::string failure = run_seed(seed, rules, tally);
    ++tally[failure.empty() ? "seeds that passed" : "seeds that failed"];
    if (!failure.empty())
      std::cout << failure << "\nrepeat: raftkit-sim-starts " << seed << " 1 --verbose\n\n";
  }
  for (const auto& [what, times] : tally)
    std::cout << times << " " << what << "\n";
  if (rules.are_those_of_0_8) return has_found_both() ? 0 : 1;
  // A run that never meets another history would prove nothing.
  const bool is_idle = *count >= 100 && !(tally.contains("verdicts for a replaced side") &&
                                          tally.contains("verdicts for both sides"));
  return tally.contains("seeds that failed") || is_idle ? 1 : 0;
}

}  // namespace

}  // namespace raftkit::starts

// NOLINTNEXTLINE(bugprone-exception-escape): an exception fails the test
int main(int argc, char** argv) {
  const std::span arguments(argv, static_cast<std::size_t>(argc));
  return raftkit::starts::run_seeds({arguments.begin(), arguments.end()});
}
