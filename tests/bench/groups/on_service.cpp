// One of the three processes of service_costs.py: a placed Service, as the tutorial builds it. It
// reads one command per line from stdin, and answers each with one line of JSON on stdout.
#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>
#include <ctime>
#include <random>
#include <sstream>
#include <unistd.h>

#include "raftkit/rocksdb.hpp"
#include "raftkit/service.hpp"

#include "bench/groups/replicas.hpp"

namespace raftkit::bench {

namespace {

constexpr std::size_t kKeyBytes = 8;
constexpr std::size_t kCommandBytes = 256;

struct Call {
  std::uint64_t key = 0;
  Bytes bytes;  // They begin with the key, and do not compress.
};

Call draw_call(std::size_t size) {
  constexpr std::uint64_t keys = 100'000;
  thread_local std::minstd_rand random(std::random_device{}());
  thread_local const std::vector<std::byte> noise = [] {
    std::vector<std::byte> bytes(keys + kCommandBytes);
    std::ranges::generate(bytes, [] { return static_cast<std::byte>(random()); });
    return bytes;
  }();
  const std::uint64_t key = random() % keys;
  return {key, Bytes::build(size, [&](std::span<std::byte> bytes) {
            std::memcpy(bytes.data(), &noise[random() % keys], size);
            std::memcpy(bytes.data(), &key, kKeyBytes);
          })};
}

std::uint64_t cpu_microseconds() {
  return static_cast<std::uint64_t>(std::clock()) * 1'000'000 / CLOCKS_PER_SEC;
}

class Store final : public RocksDbStateMachine {
 public:
  using RocksDbStateMachine::RocksDbStateMachine;

  [[nodiscard]] Result<Bytes> answer_query(const Bytes& key) const override {
    std::string value;
    check(database()->db->Get({}, key.view(), &value));
    return Bytes::copy_of(value);
  }

 private:
  Bytes apply_command(const Command& command, const Database& /*database*/, Batch& batch) override {
    check(batch.Put(command.payload.view().substr(0, kKeyBytes), command.payload.view()));
    return {};
  }
};

std::unique_ptr<StateMachine> make_machine(const std::string& kind, const StateMachineHome& home) {
  RocksDbOptions rocks;
  if (kind.ends_with("+versions"))
    rocks.versions = {.newest = 1, .of = [](const Bytes&) { return 0U; }};
  if (kind.starts_with("idle")) return std::make_unique<IdleMachine>(rocks.versions);
  return std::make_unique<Store>(home, rocks);
}

/// Each caller waits for one answer before it calls a random group again. Thread-safe.
class RoutedCallers {
 public:
  RoutedCallers(const Service& service, std::uint64_t groups)
      : service_(service), groups_(groups) {}

  void start(std::size_t callers, bool are_queries, std::int64_t calls) {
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

 private:
  void call_next() {
    if (--left_ < 0) {
      --running_;
      return running_.notify_all();
    }
    const auto done = [this](const auto& outcome) {
      ++(outcome ? answers_ : failures_);
      call_next();
    };
    Call call = draw_call(are_queries_ ? kKeyBytes : kCommandBytes);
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
};

/// Returns the CPU time that RocksDB alone needs for the writes of so many commands.
std::uint64_t write_bare(const ProcessOptions& options, std::uint64_t commands) {
  rocksdb::Options creating;
  creating.create_if_missing = true;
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
  const std::uint64_t began = cpu_microseconds();
  for (std::uint64_t done = 0; done < commands; ++done) {
    const auto [key, bytes] = draw_call(kCommandBytes);
    Store::check(databases[key % databases.size()]->Put(
        unlogged, bytes.view().substr(0, kKeyBytes), bytes.view()));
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
///   load CALLERS QUERIES CALLS   starts a load of so many calls, which are queries with 1
///   bare COMMANDS                answers with the CPU time of their writes without raftkit
///   mark                         has Callgrind write its counts; see commit_cost.py
void serve(const std::string& kind, const ProcessOptions& options) {
  const Service service = start_service(kind, options);
  RoutedCallers callers(service, options.groups);
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words(line);
    std::string name;
    std::array<std::uint64_t, 3> numbers{};
    words >> name >> numbers[0] >> numbers[1] >> numbers[2];
    if (name == "load")
      callers.start(numbers[0], numbers[1] != 0, static_cast<std::int64_t>(numbers[2]));
    if (name == "finish" && numbers[0] != 0) callers.halt();
    if (name == "finish") callers.wait();
    if (name == "mark") ::getpgrp();
    if (name == "overview") {
      answer_overview(service);
    } else {
      answer({{"cpu_us", name == "bare" ? write_bare(options, numbers[0]) : cpu_microseconds()},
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
        "idle|rocksdb[+versions] NUMBER GROUPS DIRECTORY FIRST_PORT");
  }
  raftkit::bench::serve(words[0],
                        {.number = std::stoull(words[1]),
                         .groups = std::stoull(words[2]),
                         .directory = words[3],
                         .first_port = std::stoull(words[4])});
} catch (const std::exception& failed) {
  raftkit::bench::give_up(failed.what());
}
