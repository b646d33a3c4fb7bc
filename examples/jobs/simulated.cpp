// The queue in clusters that break.
#include <iostream>

#include "raftkit/testing/simulation.hpp"

#include "queue.hpp"

int main() {
  raftkit::testing::SimulationOptions options;
  options.member_state_machine = [](const raftkit::testing::SimMember& member) {
    return raftkit::SessionStateMachine::create(std::make_unique<Queue>(), member.clock).value();
  };
  options.command = [](std::uint64_t n) {
    const std::string guess = std::to_string(n / 4);
    const std::string text[] = {"put " + guess, "take 500", "finish " + guess + ' ' + guess};
    return raftkit::Bytes::copy_of(text[n % 3]);
  };
  options.sessions = options.compare_states = true;
  options.watches = {raftkit::Bytes::copy_of("free")};
  for (options.seed = 1; options.seed <= 20; ++options.seed) {
    const auto report = raftkit::testing::simulate(options);
    if (!report.failure) continue;
    std::cout << "seed " << options.seed << ": " << *report.failure << '\n';
    return 1;
  }
}
