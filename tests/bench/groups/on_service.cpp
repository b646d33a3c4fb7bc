// One of the three processes of service_costs.py: a placed Service, as the tutorial builds it. It
// reads one command per line from stdin, and answers each with one line of JSON on stdout.
#include <algorithm>
#include <array>
#include <atomic>
#include <cmath>
#include <ctime>
#include <latch>
#include <numeric>
#include <rocksdb/table.h>
#include <sstream>
#include <unistd.h>

#include "raftkit/service.hpp"

#include "bench/groups/replicas.hpp"
#include "bench/groups/stores.hpp"

namespace raftkit::bench {

namespace {

using Clock = std::chrono::steady_clock;

constexpr std::size_t kSmallPoolBytes = std::size_t{64} << 20;

std::uint64_t microseconds_since(Clock::time_point began) {
  return static_cast<std::uint64_t>((Clock::now() - began) / std::chrono::microseconds(1));
}

std::uint64_t cpu_microseconds() {
  return static_cast<std::uint64_t>(std::clock()) * 1'000'000 / CLOCKS_PER_SEC;
}

std::unique_ptr<StateMachine> make_machine(const std::string& kind, const StateMachineHome& home) {
  RocksDbOptions rocks;
  static const RocksDbPool small_pool(kSmallPoolBytes);
  if (has(kind, "small-pool")) rocks.pool = small_pool;
  if (has(kind, "versions")) rocks.versions = {.newest = 1, .of = [](const Bytes&) { return 0U; }};
  if (kind.starts_with("idle")) return std::make_unique<IdleMachine>(rocks.versions);
  return std::make_unique<Store>(home, rocks, kind);
}

/// Each caller waits for one answer before it calls a random group again. Thread-safe.
class RoutedCallers {
 public:
  RoutedCallers(const Service& service, std::uint64_t groups)
      : service_(service), groups_(groups) {}

  void start(std::size_t callers, bool are_queries, std::int64_t calls, Values values) {
    values_ = {are_queries ? kKeyBytes : values.bytes, values.keys};
    are_queries_ = are_queries;
    left_ = calls;
    running_ = callers;
    for (std::size_t caller = 0; caller < callers; ++caller)
      call_next();
  }
  void halt() { left_ = 0; }
  void wait() const {
    for (std::size_t seen = running_; seen > 0; seen = running_)
      running_.wait(seen);
  }

  [[nodiscard]] std::uint64_t answers() const { return answers_; }
  [[nodiscard]] std::uint64_t failures() const { return failures_; }
  /// Returns the microseconds within which that share of the calls since forget_latencies() ended.
  [[nodiscard]] std::uint64_t latency(double share) const {
    double left = share * std::accumulate(latencies_.begin(), latencies_.end(), 0.0);
    double bucket = 0.5;
    for (const auto& count : latencies_) {
      if ((left -= count) <= 0) break;
      ++bucket;
    }
    return static_cast<std::uint64_t>(std::exp2(bucket / kBucketsPerDoubling));
  }
  void forget_latencies() { std::ranges::fill(latencies_, 0U); }

 private:
  static constexpr std::size_t kBucketsPerDoubling = 16;

  void call_next() {
    if (--left_ < 0) {
      --running_;
      return running_.notify_all();
    }
    const auto done = [this, began = Clock::now()](const auto& outcome) {
      const double doublings = std::log2(1 + microseconds_since(began));
      ++latencies_.at(static_cast<std::size_t>(doublings * kBucketsPerDoubling));
      if (++(outcome ? answers_ : failures_) == 1 && !outcome)
        std::cerr << "A call has failed: " + outcome.error().message() + "\n";
      call_next();
    };
    Call call = draw_call(values_);
    const Replica replica = service_.replica(GroupId{call.key % groups_});
    are_queries_ ? replica.query(std::move(call.bytes), {}, done)
                 : replica.propose(std::move(call.bytes), {}, done);
  }

  const Service& service_;
  const std::uint64_t groups_;
  std::atomic<bool> are_queries_ = false;
  std::atomic<std::int64_t> left_ = 0;
  std::atomic<std::size_t> running_ = 0;
  std::atomic<std::uint64_t> answers_ = 0;
  std::atomic<std::uint64_t> failures_ = 0;
  std::array<std::atomic<std::uint32_t>, 40 * kBucketsPerDoubling> latencies_{};
  Values values_;
};

/// Follows the changes of one key for ever.
void follow(const Replica& replica, const Bytes& key, const Bytes& known) {
  replica.watch(key, known, {}, [replica, key, known](const Result<Bytes>& next) {
    follow(replica, key, next ? *next : known);
  });
}

void start_watches(const Service& service,
                   std::uint64_t groups,
                   std::uint64_t count,
                   std::uint64_t keys) {
  while (count-- > 0) {
    const auto [number, key] = draw_call({kKeyBytes, keys});
    follow(service.replica(GroupId{number % groups}), key, {});
  }
}

/// Returns the microseconds until each group has applied a command.
std::uint64_t probe(const Service& service, std::uint64_t groups) {
  const auto began = Clock::now();
  std::latch open(static_cast<std::ptrdiff_t>(groups));
  for (std::uint64_t group = 0; group < groups; ++group) {
    const auto done = [&open](const Result<ProposeResult>& outcome) {
      static_cast<void>(value_or_give_up(outcome));
      open.count_down();
    };
    service.replica(GroupId{group}).propose(draw_call({kKeyBytes, 1}).bytes, {}, done);
  }
  open.wait();
  return microseconds_since(began);
}

/// Returns the CPU time that RocksDB alone needs for so many commands, after it has got as many
/// before. It has the cache and the memtables that the pool would give it.
std::uint64_t write_bare(const std::string& kind,
                         const ProcessOptions& options,
                         std::uint64_t commands,
                         Values values) {
  const std::size_t pool = has(kind, "small-pool") ? kSmallPoolBytes : RocksDbPool::kDefaultBytes;
  rocksdb::BlockBasedTableOptions tables;
  tables.block_cache = rocksdb::NewLRUCache(pool / 8 * 3);
  rocksdb::Options creating;
  creating.create_if_missing = creating.avoid_flush_during_shutdown = true;
  creating.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
  creating.write_buffer_size = std::min<std::size_t>(pool / 16 * 3 / options.groups, 24 << 20);
  std::vector<std::unique_ptr<rocksdb::DB>> databases(options.groups);
  for (std::size_t group = 0; group < databases.size(); ++group) {
    const std::string path = options.directory + ".bare" + std::to_string(group);
#if ROCKSDB_MAJOR >= 10
    Store::check(rocksdb::DB::Open(creating, path, &databases[group]));
#else
    rocksdb::DB* opened = nullptr;
    Store::check(rocksdb::DB::Open(creating, path, &opened));
    databases[group].reset(opened);
#endif
  }
  rocksdb::WriteOptions unlogged;
  unlogged.disableWAL = true;
  const Commands work(kind);
  Commands::Batch batch;
  const auto write = [&](rocksdb::DB& database, const Bytes& command, std::uint64_t now) {
    work.apply(command.view(), now, database, batch);
    Store::check(database.Write(unlogged, batch.GetWriteBatch()));
    batch.Clear();
  };
  std::uint64_t began = 0;
  for (std::uint64_t done = 0; done < 2 * commands; ++done) {
    if (done == commands) began = cpu_microseconds();
    const auto [number, bytes] = draw_call(values);
    rocksdb::DB& database = *databases[number % databases.size()];
    const std::uint64_t now = done / 20;  // milliseconds
    const auto timed = done % 20 == 0 ? work.next_timed(database) : std::nullopt;
    if (timed && timed->at <= now) write(database, timed->command, now);
    write(database, bytes, now);
  }
  return cpu_microseconds() - began;
}

Service start_service(const std::string& kind, const ProcessOptions& process) {
  HostLaunchOptions options;
  options.placement = {.groups = process.groups};
  options.state_machine = [kind](GroupId, const StateMachineHome& home) {
    return make_machine(kind, home);
  };
  const Member self = process.member(process.number);
  config::MemberOptions& member = options.member;
  member.name = self.name;
  member.data_dir = process.directory;
  member.listen_peer_urls = member.initial_advertise_peer_urls =
      value_or_give_up(config::parse_url_list(self.peer_urls.front()));
  member.initial_cluster.clear();
  for (std::uint64_t each = 0; each < kProcesses; ++each) {
    const Member host = process.member(each);
    member.initial_cluster += host.name + "=" + host.peer_urls.front() + ",";
  }
  return value_or_give_up(Service::start(options));
}

/// It leaves out the group that holds the list of hosts.
void answer_overview(const Service& service) {
  const HostStatus now = value_or_give_up(service.host_status());
  const auto list = service.replica(kHostListGroup).status();
  const bool leads_list = list && list->role == Role::leader && now.leaders > 0;
  answer({{"groups", now.groups - (list && now.groups > 0 ? 1 : 0)},
          {"leaders", now.leaders - (leads_list ? 1 : 0)},
          {"leaderless", now.leaderless},
          {"unsettled", now.waiting}});
}

/// The commands are those of member.cpp, except for these:
///   values BYTES KEYS            sets what the later commands write
///   load CALLERS QUERIES CALLS   starts a load of so many calls, which are queries with 1
///   watch COUNT                  starts so many watches of random keys
///   latencies                    answers with those of the calls since the last such command
///   probe                        answers when each group has applied a command
///   bare COMMANDS                answers with the CPU time of their writes without raftkit
///   mark                         has Callgrind write its counts; see commit_cost.py
void serve(const std::string& kind, const ProcessOptions& options) {
  const Service service = start_service(kind, options);
  RoutedCallers callers(service, options.groups);
  Values values{256, 100'000};
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words(line);
    std::string name;
    std::array<std::uint64_t, 3> numbers{};
    words >> name >> numbers[0] >> numbers[1] >> numbers[2];
    if (name == "values") values = {numbers[0], numbers[1]};
    if (name == "load")
      callers.start(numbers[0], numbers[1] != 0, static_cast<std::int64_t>(numbers[2]), values);
    if (name == "watch") start_watches(service, options.groups, numbers[0], values.keys);
    if (name == "finish" && numbers[0] != 0) callers.halt();
    if (name == "finish") callers.wait();
    if (name == "mark") ::getpgrp();
    if (name == "overview") {
      answer_overview(service);
    } else if (name == "latencies") {
      answer({{"p50_us", callers.latency(0.5)}, {"p99_us", callers.latency(0.99)}});
      callers.forget_latencies();
    } else if (name == "probe") {
      answer({{"took_us", probe(service, options.groups)}});
    } else if (name == "bare") {
      answer({{"cpu_us", write_bare(kind, options, numbers[0], values)}});
    } else {
      answer({{"cpu_us", cpu_microseconds()},
              {"commits", callers.answers()},
              {"failures", callers.failures()}});
    }
  }
  std::_Exit(0);
}

}  // namespace

}  // namespace raftkit::bench

int main(int argc, char** argv) try {
  const std::vector<std::string> words = raftkit::config::arguments_of(argc, argv);
  if (words.size() < 5) {
    raftkit::bench::give_up(
        "service_costs.py starts this program. The arguments are:\n"
        "idle|rocksdb[+versions][+reads][+timers][+small-pool] NUMBER GROUPS DIRECTORY FIRST_PORT");
  }
  raftkit::bench::serve(words[0],
                        {.number = std::stoull(words[1]),
                         .groups = std::stoull(words[2]),
                         .directory = words[3],
                         .first_port = std::stoull(words[4])});
} catch (const std::exception& failed) {
  raftkit::bench::give_up(failed.what());
}
