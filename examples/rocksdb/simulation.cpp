// word-count-simulation [SEEDS]: runs the word count through crashes, power cuts and partitions.
#include "raftkit/testing/simulation.hpp"

#include <iostream>

#include "word_counts.hpp"

int main(int argc, char** argv) {
  raftkit::testing::SimulationOptions options;
  options.real_files = options.sessions = true;
  options.operations_per_second = 20;
  options.member_state_machine = [](const auto& member) {
    return std::make_unique<WordCounts>(member.home());
  };
  options.command = [](std::uint64_t number) {
    return raftkit::Bytes::copy_of(number % 3 == 0 ? "raft" : "kit");
  };
  options.digest = [](raftkit::StateMachine& machine) {
    const auto& counts = dynamic_cast<const WordCounts&>(machine);
    return counts.count("raft") + " " + counts.count("kit");
  };

  const std::uint64_t seeds = argc > 1 ? std::stoull(*std::next(argv)) : 3;
  for (options.seed = 1; options.seed <= seeds; ++options.seed) {
    const auto report = raftkit::testing::simulate(options);
    std::cout << "seed " << options.seed << ": " << report.failure.value_or("passed") << std::endl;
    if (report.failure) return 1;
  }
}
