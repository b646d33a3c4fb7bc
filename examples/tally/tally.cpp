// Counts votes in memory, the first program of docs/tutorial.md. Each word of the input is a vote
// for that name, and ?NAME asks for its count. `tally --help` lists etcd's options.
#include <iostream>
#include <map>

#include "raftkit/typed.hpp"

struct Vote {
  static constexpr int kNumber = 1;
  using Answer = long;
  std::string name;
};

struct Count {
  static constexpr int kNumber = 2;
  using Answer = long;
  std::string name;
};

struct Tally {
  using Requests = std::variant<Vote, Count>;

  long apply(const Vote& vote) { return ++votes[vote.name]; }
  [[nodiscard]] long answer(const Count& count) const {
    return votes.contains(count.name) ? votes.at(count.name) : 0;
  }

  std::map<std::string, long> votes;
};

// NOLINTNEXTLINE(bugprone-exception-escape): an exception should end the program
int main(int argc, char** argv) {
  raftkit::LaunchOptions options;
  if (const auto status = raftkit::start_program(options, argc, argv)) return *status;
  auto service = raftkit::Service::start<Tally>(options);
  if (!service) return raftkit::report(*options.log_sink, service.error());

  return service->run_with_input([&](std::istream& input) {
    for (std::string word; input >> word;) {
      const raftkit::Result<long> votes =
          word.starts_with('?') ? service->call(Count{word.substr(1)}) : service->call(Vote{word});
      std::cout << (votes ? std::to_string(*votes) : votes.error().message()) << std::endl;
    }
  });
}
