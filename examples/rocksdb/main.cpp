// A replicated word count on RocksDB, without Asio. Type a word to count it, or ?WORD to read its
// count. The member stops at the end of its input. For three members, run this with N = 1, 2 and 3:
//
//   word-count --name mN --listen-peer-urls http://127.0.0.1:238N
//     --initial-advertise-peer-urls http://127.0.0.1:238N
//     --initial-cluster m1=http://127.0.0.1:2381,m2=http://127.0.0.1:2382,m3=http://127.0.0.1:2383
#include <iostream>

#include "raftkit/service.hpp"

#include "word_counts.hpp"

namespace {

raftkit::Result<std::string> answer(const raftkit::Replica& replica, std::string_view word) {
  if (word.starts_with('?')) {
    return replica.read_in_parallel<WordCounts>(
        [&](const WordCounts& counts) { return counts.count(word.substr(1)); });
  }
  const auto counted = replica.propose(raftkit::Bytes::copy_of(word));
  if (!counted) return counted.error();
  return std::string(counted->result.view());
}

}  // namespace

int main(int argc, char** argv) {
  raftkit::LaunchOptions options;
  options.control.notifies_systemd = true;
  if (const auto status = raftkit::start_program(options, argc, argv)) return *status;
  options.state_machine = [](const auto& home) { return std::make_unique<WordCounts>(home); };

  auto service = raftkit::Service::start(options);
  if (!service) return raftkit::report(*options.log_sink, service.error());
  return service->run_with_input([&](std::istream& input) {
    for (std::string word; input >> word;) {
      const auto count = answer(*service, word);
      std::cout << (count ? *count : "error: " + count.error().message()) << std::endl;
    }
  });
}
