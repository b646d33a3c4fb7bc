// typed-shop FIRST-SEED SEEDS: simulates a typed machine on placed hosts, through an upgrade that
// adds a request and a field. Half of the clients are outside the cluster. The seed chooses whether
// the state is a value, rows in memory, or in every eighth run RocksDB. It ends by showing that the
// simulation finds two planted mistakes.
#include "support/typed_shop.hpp"

#include <iostream>
#include <set>

#include "raftkit/testing/typed_simulation.hpp"
#include "raftkit/typed.hpp"

namespace raftkit::test::shop {
namespace {

using namespace std::chrono_literals;

struct Seen {
  std::uint64_t notes = 0;
  std::uint64_t new_commands = 0;
  std::uint64_t reads = 0;
  std::uint64_t outside = 0;  // commands of clients outside the cluster
  std::uint64_t bundled = 0;  // commands that have shared an entry with an earlier one
};

RequestsOf<1> next_command(const testing::SimCall& call) {
  const std::uint64_t number = call.number * 2'654'435'761 >> 8;
  const std::string seat = std::to_string(number / 16 % 12);
  if (number / 256 % 2 == 0) return Mark{call.number};
  if (number % 16 == 0) return FreeAll{};
  if (number % 16 < 5) return Free{seat};
  Take<1> take{seat, {std::to_string(call.number)}, number % 3 * 700ms};
  if (number % 16 < 8) take.hold.note = "aisle";
  return take;
}

/// What the clients have been told about their marks. Owner: one run.
class MarkModel {
 public:
  void note(const testing::SimAnswer& answer, Seen& seen) {
    if (answer.outcome == testing::SimAnswer::Outcome::refused) refused_.insert(answer.number);
    if (answer.outcome != testing::SimAnswer::Outcome::applied) return;
    seen.outside += answer.client % 2;
    seen.bundled += entries_.emplace(answer.group, answer.index).second ? 0U : 1U;
  }
  testing::SimComplaint judge(const Mark& mark,
                              const std::string& text,
                              const testing::SimAnswer& answer) {
    applied_[answer.group][mark.number] = answer.ended;
    return text == std::to_string(mark.number) ? testing::SimComplaint()
                                               : "a command has the answer of another";
  }
  testing::SimComplaint judge(const Marks::Answer& marks, const testing::SimRead& read) {
    for (const auto& [number, at] : applied_[read.group]) {
      if (at < read.began && !marks.contains(number))
        return "the read lacks " + std::to_string(number);
    }
    const bool has_refused =
        std::ranges::any_of(refused_, [&](std::uint64_t each) { return marks.contains(each); });
    return has_refused ? "a refused command is applied" : testing::SimComplaint();
  }

 private:
  std::map<GroupId, std::map<std::uint64_t, std::chrono::nanoseconds>> applied_;
  std::set<std::uint64_t> refused_;
  std::set<std::pair<GroupId, Index>> entries_;
};

template <template <int> class Machine>
testing::SimulationReport run(std::uint64_t seed, bool uses_rocksdb, Seen& seen) {
  testing::Simulation<Machine<1>> simulation(next_command);
  simulation.seed = seed;
  simulation.duration = 20s;
  simulation.nodes = 3 + seed % 3;
  simulation.clients = 8;
  simulation.operations_per_second = 40;
  simulation.place(2);
  simulation.template upgrade_from<Machine<0>>();
  simulation.queries(
      [](std::uint64_t number) { return number % 2 == 0 ? RequestsOf<1>(Holders{}) : Marks{}; });
  MarkModel model;
  simulation.check_answer = [&, typed = simulation.check_answer](const testing::SimAnswer& answer) {
    model.note(answer, seen);
    return typed(answer);
  };
  simulation.template check<Mark>([&](const auto&... given) { return model.judge(given...); });
  simulation.template check<Marks>(
      [&](const Marks&, const auto&... given) { return model.judge(given...); });
  std::set<std::pair<GroupId, std::uint64_t>> numbers;
  simulation.template check<Take<1>>(
      [&](const Take<1>& take,
          const Take<1>::Answer& hold,
          const testing::SimAnswer& answer) -> testing::SimComplaint {
        if (!hold) return std::nullopt;
        seen.notes += hold->note == "aisle" ? 1U : 0U;
        if (hold->holder != take.hold.holder || (take.hold.note && hold->note != "aisle"))
          return "a hold differs from its request";
        return numbers.emplace(answer.group, hold->number).second ? testing::SimComplaint()
                                                                  : "a number was drawn twice";
      });
  simulation.template check<FreeAll>(
      [&](auto&&...) { return ++seen.new_commands, testing::SimComplaint(); });
  simulation.template check<Holders>(
      [&](auto&&...) { return ++seen.reads, testing::SimComplaint(); });
  if (uses_rocksdb) {
    simulation.real_files = true;
    simulation.member_state_machine = [](const testing::SimMember& own) {
      return *make_state_machine<Machine<1>>(own.group, own.home());
    };
    simulation.previous_release = [](const testing::SimMember& own) {
      return *make_state_machine<Machine<0>>(own.group, own.home());
    };
    simulation.digest = [read = simulation.read](StateMachine& machine) {
      return std::string(read(machine, 0).view()).append(read(machine, 1).view());
    };
  }
  return testing::simulate(simulation);
}

/// The second release answers differently at the first one's level, or has forgotten a version.
template <bool IsForgetful>
struct Planted {
  template <int Release>
  struct Machine {
    struct Ask {
      static constexpr int kNumber = IsForgetful ? 1 + Release : 1;
      using Answer = int;
    };
    using Requests = std::variant<Ask>;
    static int apply(const Ask& /*ask*/) { return Release; }
  };

  static bool is_found(std::string_view words) {
    testing::Simulation<Machine<1>> simulation(
        [](const auto&) { return typename Machine<1>::Ask{}; });
    simulation.template upgrade_from<Machine<0>>();
    const std::string failure = testing::simulate(simulation).failure.value_or("passed");
    std::cout << "a planted mistake: " << failure << '\n';
    return failure.contains(words);
  }
};

bool run_all(std::uint64_t first, std::uint64_t seeds) {
  Seen seen;
  std::uint64_t failures = 0;
  for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
    const auto report = seed / 2 % 2 == 0 ? run<InMemory>(seed, false, seen)
                                          : run<OnDatabase>(seed, seed / 4 % 4 == 0, seen);
    if (!report.failure) continue;
    std::cout << "seed " << seed << ": " << *report.failure << std::endl;
    ++failures;
  }
  std::cout << failures << " of " << seeds << " seeds failed; the clients saw " << seen.notes
            << " new fields, " << seen.new_commands << " new commands, " << seen.reads << " reads, "
            << seen.outside << " commands from outside and " << seen.bundled << " in bundles\n";
  return failures == 0 && seen.notes > 0 && seen.new_commands > 0 && seen.reads > 0 &&
         seen.outside > 0 && seen.bundled > 0 && Planted<false>::is_found("determinism") &&
         Planted<true>::is_found("kSince");
}

}  // namespace
}  // namespace raftkit::test::shop

int main(int argc, char** argv) try {
  const std::vector<std::string> words = raftkit::config::arguments_of(argc, argv);
  return raftkit::test::shop::run_all(std::stoull(words.at(0)), std::stoull(words.at(1))) ? 0 : 1;
} catch (const std::exception& failure) {
  std::cerr << "usage: typed-shop FIRST-SEED SEEDS (" << failure.what() << ")\n";
  return 2;
}
