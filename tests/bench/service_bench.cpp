// Measures Service on RocksDB against the same load on Node without sessions. Three hosts and the
// callers run in this process, and each caller is a thread that waits for its answer.
//
//   service-bench                                      all cells
//   service-bench GROUPS CALLERS COMMAND ANSWER        one cell; the last two are bytes
//   service-bench memory                               writes and reads 2 GiB on one host
//   service-bench routed                               a host without a replica against the leader
//   service-bench backup                               how long the writes pause for a backup
#include <algorithm>
#include <atomic>
#include <ctime>
#include <fstream>
#include <iomanip>
#include <iostream>
#include <mutex>
#include <random>
#include <thread>

#include "raftkit/node.hpp"
#include "raftkit/rocksdb.hpp"
#include "raftkit/service.hpp"

#include "support/machines.hpp"
#include "support/reserved_urls.hpp"
#include "support/temporary_directory.hpp"

namespace raftkit::bench {
namespace {

constexpr std::size_t kKeyBytes = 8;
constexpr std::size_t kPoolBytes = std::size_t{256} << 20;

using Duration = std::chrono::duration<double, std::milli>;

struct Cell {
  std::uint64_t groups = 1;
  std::size_t callers = 1;
  std::size_t command_bytes = 100;
  std::size_t answer_bytes = 100;
  bool is_placed = false;
  bool has_rocksdb = true;
};

template <class T>
T must(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().message());
  if constexpr (!std::is_void_v<T>) return *std::move(result);
}

/// Returns a key, followed by bytes that RocksDB cannot compress.
Bytes command_for(std::uint64_t key, std::size_t bytes) {
  static const std::string noise = [] {
    std::string text(1 << 20, 0);
    std::ranges::generate(text, [random = std::mt19937(std::random_device()())]() mutable {
      return static_cast<char>(random());
    });
    return text;
  }();
  return Bytes::copy_of(
      std::to_string(10'000'000 + key).append(noise, key * 997 % 900'000, bytes - kKeyBytes));
}

/// Stores each command under its key, and answers with the value of key 0.
struct Store final : RocksDbStateMachine {
  using RocksDbStateMachine::RocksDbStateMachine;

  Bytes apply_command(const Command& command, const Database& database, Batch& batch) override {
    check(batch.Put(command.payload.view().substr(0, kKeyBytes), command.payload.view()));
    std::string answer;
    check(database.db->Get({}, "10000000", &answer));
    return Bytes::copy_of(answer);
  }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& key) const override {
    std::string value;
    check(database()->db->Get({}, key.view(), &value));
    return Bytes::copy_of(value);
  }
};

class Hosts {
 public:
  Hosts(std::size_t count, const Cell& cell, bool has_sessions)
      : reserved_(count), cell_(cell), has_sessions_(has_sessions) {
    for (std::size_t each = 0; each < count; ++each)
      all_.push_back(must(Service::start(options_of(each))));
    for (GroupId group; group.value < cell.groups && !cell.is_placed; ++group.value) {
      for (Service& host : all_)
        must(host.start_replica(group, {host.founding_hosts()}));
    }
    for (std::uint64_t group = 0; group < cell.groups; ++group)
      must(replica(group).propose(command_for(0, cell.answer_bytes)));
  }

  [[nodiscard]] Replica replica(std::uint64_t number) const {
    return all_.at(called_).replica(GroupId{number % cell_.groups});
  }

  /// Sends the calls to the leader of group 0, or to a host without a replica of it.
  void call_through(std::optional<Role> role) {
    for (called_ = 0;; ++called_) {
      const auto status = all_.at(called_).status();
      if (status ? status->role == role : !role) return;
    }
  }

  /// Returns the CPU time for each command, in microseconds.
  double run(std::uint64_t commands) {
    const std::uint64_t last = next_ + commands;
    const std::clock_t before = std::clock();
    std::vector<std::jthread> callers(cell_.callers);
    for (std::jthread& caller : callers) {
      caller = std::jthread([&] {
        for (std::uint64_t key = ++next_; key <= last; key = ++next_)
          propose(replica(key), command_for(key, cell_.command_bytes));
      });
    }
    callers.clear();
    return 1e6 * static_cast<double>(std::clock() - before) / CLOCKS_PER_SEC /
           static_cast<double>(commands);
  }

  /// Returns the longest time in which no call has ended, and the longest call, during `work`.
  std::pair<Duration, Duration> delays_during(const std::function<void(Service&)>& work) {
    using Clock = std::chrono::steady_clock;
    std::mutex mutex;
    std::pair<Duration, Duration> longest;
    auto last_end = Clock::now();
    std::vector<std::jthread> callers(cell_.callers);
    for (std::jthread& caller : callers) {
      caller = std::jthread([&](const std::stop_token& stop) {
        while (!stop.stop_requested()) {
          const auto began = Clock::now();
          const std::uint64_t key = ++next_;
          propose(replica(key), command_for(key, cell_.command_bytes));
          const std::lock_guard lock(mutex);
          const auto now = Clock::now();
          longest = {std::max<Duration>(longest.first, now - std::exchange(last_end, now)),
                     std::max<Duration>(longest.second, now - began)};
        }
      });
    }
    work(all_.front());
    callers.clear();
    return longest;
  }

 private:
  void propose(const Replica& through, const Bytes& command) const {
    has_sessions_ ? must(through.propose(command))
                  : through.node()->async_propose(command, boost::asio::use_future).get();
  }

  [[nodiscard]] HostLaunchOptions options_of(std::size_t number) const {
    const std::vector<std::string> urls = reserved_.urls();
    HostLaunchOptions options;
    if (cell_.is_placed) options.placement = {.groups = cell_.groups};
    config::MemberOptions& member = options.member;
    member.name = std::to_string(number);
    member.data_dir = root_ / member.name;
    member.listen_peer_urls = member.initial_advertise_peer_urls =
        must(config::parse_url_list(urls.at(number)));
    member.initial_cluster.clear();
    for (std::size_t each = 0; each < urls.size(); ++each)
      member.initial_cluster += std::to_string(each) + "=" + urls[each] + ",";
    // The callers' host leads all groups, so that both runs take the same path.
    options.tune = [this, number](HostOptions& host) {
      if (number == 0) first_ = host.self.id;
      host.rank = [first = first_](GroupId, NodeId each) { return each == first ? 1U : 0U; };
      if (reserved_.urls().size() == 1) host.max_held_bytes = 16 << 20;
    };
    options.state_machine =
        [rocks = RocksDbOptions{.sessions = has_sessions_, .pool = RocksDbPool(kPoolBytes)}](
            GroupId, const StateMachineHome& home) { return std::make_unique<Store>(home, rocks); };
    if (!cell_.has_rocksdb)
      options.state_machine = [](GroupId, const auto&) {
        return std::make_unique<test::CounterMachine>();
      };
    return options;
  }

  test::TemporaryDirectory root_;
  test::ReservedUrls reserved_;
  Cell cell_;
  bool has_sessions_;
  mutable NodeId first_;
  std::vector<Service> all_;
  std::size_t called_ = 0;
  std::atomic<std::uint64_t> next_ = 0;
};

void compare(const Cell& cell) {
  const std::size_t largest = std::max(cell.command_bytes, cell.answer_bytes / 3);
  const std::uint64_t commands =
      std::min<std::size_t>((200 << 20) / largest, cell.callers == 1 ? 1'500 : 15'000);
  const double on_node = Hosts(3, cell, false).run(commands);
  const double on_service = Hosts(3, cell, true).run(commands);
  for (const std::uint64_t each : std::array<std::uint64_t, 4>{
           cell.groups, cell.callers, cell.command_bytes, cell.answer_bytes})
    std::cout << std::setw(8) << each;
  for (const double each : {on_node, on_service, on_service / on_node})
    std::cout << std::setw(11) << std::fixed << std::setprecision(2) << each;
  std::cout << std::endl;
}

void compare_routes() {
  for (const std::size_t callers : {1U, 16U, 256U}) {
    for (const std::size_t bytes : {100U, 4'096U}) {
      Hosts hosts(4, {1, callers, bytes, 100, true}, true);
      std::array<double, 2> costs = {};
      for (std::size_t round = 0; round < 6; ++round) {
        hosts.call_through(round % 2 == 0 ? std::optional(Role::leader) : std::nullopt);
        costs.at(round % 2) += hosts.run(callers == 1 ? 500 : 5'000) / 3;
      }
      std::cout << callers << " callers, " << bytes << " bytes: " << std::fixed
                << std::setprecision(2) << costs[0] << " us local, " << costs[1]
                << " us routed, ratio " << costs[1] / costs[0] << std::endl;
    }
  }
}

/// Each figure is the median of three rounds. One process has too few descriptors for 3,000
/// databases.
void compare_backups() {
  using Layout = std::pair<std::uint64_t, bool>;
  for (const auto& [groups, has_rocksdb] :
       {Layout(16, false), Layout(1'000, false), Layout(16, true)}) {
    const test::TemporaryDirectory root;
    Hosts hosts(3, {groups, 16, 100, 100, true, has_rocksdb}, true);
    std::this_thread::sleep_for(std::chrono::seconds(5));  // The leaders are evened out.
    const std::map<std::string, std::function<void(Service&)>> kinds = {
        {"no backup", [](Service&) { std::this_thread::sleep_for(std::chrono::seconds(2)); }},
        {"one instant", [&](Service& host) { must(host.backup_cluster(root.path())); }},
        {"torn",
         [&](Service& host) { must(host.backup_cluster(root.path(), {.may_be_torn = true})); }}};
    for (const auto& [name, work] : kinds) {
      std::array<Duration, 3> pauses = {};
      std::array<Duration, 3> calls = {};
      for (std::size_t round = 0; round < 3; ++round)
        std::tie(pauses.at(round), calls.at(round)) = hosts.delays_during(work);
      std::ranges::sort(pauses);
      std::ranges::sort(calls);
      std::cout << groups << (has_rocksdb ? " groups on RocksDB, " : " groups, ") << name << ": "
                << std::fixed << std::setprecision(0) << "no call ends for " << pauses[1].count()
                << " ms, and the longest takes " << calls[1].count() << " ms" << std::endl;
    }
  }
}

void print_memory(const std::string& when, const std::string& field) {
  std::ifstream status("/proc/self/status");
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with(field))
      std::cout << when << ": " << std::stoul(line.substr(field.size())) / 1024 << " MiB\n";
  }
}

void fill_memory() {
  const Cell cell{64, 64, 16 << 10, 100};
  const std::uint64_t keys = (std::uint64_t{2} << 30) / cell.command_bytes;
  Hosts host(1, cell, true);
  std::cout << "the pool's limit: " << (kPoolBytes >> 20) << " MiB\n";
  print_memory("the process with 64 empty groups", "VmRSS:");
  host.run(keys);
  for (std::uint64_t key = 1; key <= keys; key += 5) {
    must(host.replica(key).read_in_parallel<Store>([key](const Store& store) {
      std::string value;
      Store::check(store.database()->db->Get({}, command_for(key, kKeyBytes).view(), &value));
    }));
  }
  host.run(keys / 8);
  print_memory("its peak", "VmHWM:");
}

void run(const std::vector<std::string>& words) {
  if (words == std::vector<std::string>{"memory"}) return fill_memory();
  if (words == std::vector<std::string>{"routed"}) return compare_routes();
  if (words == std::vector<std::string>{"backup"}) return compare_backups();
  std::cout << "  groups callers command  answer    Node us Service us      ratio\n";
  if (!words.empty())
    return compare({std::stoul(words.at(0)),
                    std::stoul(words.at(1)),
                    std::stoul(words.at(2)),
                    std::stoul(words.at(3))});
  using Sizes = std::pair<std::size_t, std::size_t>;
  for (const std::uint64_t groups : {1U, 64U}) {
    for (const std::size_t callers : {1U, 16U, 256U}) {
      for (const auto& [command, answer] : {Sizes(100, 100),
                                            Sizes(4'096, 4'096),
                                            Sizes(65'536, 100),
                                            Sizes(100, 65'536),
                                            Sizes(65'536, 65'536)})
        compare({groups, callers, command, answer});
    }
  }
}

}  // namespace
}  // namespace raftkit::bench

int main(int argc, char** argv) try {
  raftkit::bench::run(raftkit::config::arguments_of(argc, argv));
} catch (const std::exception& failure) {
  std::cerr << "service-bench: " << failure.what() << '\n';
  return 1;
}
