// A placed word count for client_faults.py. `typed_words URLS` is its client, which counts each
// word of its input, and reads the count for ?WORD. With etcd's flags, it is a host.
#include <iostream>

#include "raftkit/typed.hpp"

namespace {

template <int Number>
struct OfWord {
  static constexpr int kNumber = Number;
  using Answer = std::uint64_t;
  std::string word;

  [[nodiscard]] std::string_view shard_key() const { return word; }
};
using Count = OfWord<1>;
using Read = OfWord<2>;

struct Words {
  using Requests = std::variant<Count, Read>;

  static std::uint64_t answer(const Read& read, const raftkit::Database& db) {
    return db.get<std::uint64_t>(read.word).value_or(0);
  }
  static std::uint64_t apply(const Count& count, raftkit::Database& db) {
    const std::uint64_t next = answer({count.word}, db) + 1;
    db.put(count.word, next);
    return next;
  }
};

int run_client(std::string_view urls) {
  const auto client =
      raftkit::connect<Words>(urls, {.connect_timeout = std::chrono::minutes(2)}).value();
  for (std::string word; std::cin >> word;) {
    const auto count =
        word.starts_with('?') ? client.call(Read{word.substr(1)}) : client.call(Count{word});
    std::cout << (count ? std::to_string(*count) : "error: " + count.error().message())
              << std::endl;
  }
  return 0;
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): an exception should end the program
int main(int argc, char** argv) {
  if (argc == 2) return run_client(*std::next(argv));
  raftkit::HostLaunchOptions options;
  options.placement = {.groups = 8};
  options.clients.emplace();
  if (const auto status = raftkit::start_program(options, argc, argv)) return *status;
  auto host = raftkit::Service::start<Words>(options);
  return host ? host->run_until_signal() : raftkit::report(*options.log_sink, host.error());
}
