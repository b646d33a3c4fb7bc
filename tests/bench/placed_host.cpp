// One placed host on RocksDB with its callers, which placed_costs.py starts and measures. It also
// compiles with raftkit 0.8.0, and then has only --interface=bytes. Each line of the input gets a
// line with the numbers of answers and errors, the groups that this host leads, and the latencies:
//
//   KIND CALLERS BYTES CALLS   makes so many calls of the kind put, add, get, timer or watch
//   wait                       waits until they have ended
//   halt                       begins no further one, and waits
//   look                       does nothing else
#include <algorithm>
#include <array>
#include <atomic>
#include <cmath>
#include <iostream>
#include <random>
#include <sstream>
#include <thread>

#include "raftkit/rocksdb.hpp"
#include "raftkit/service.hpp"
#if __has_include("raftkit/typed.hpp")
#include "raftkit/typed.hpp"
#define RAFTKIT_HAS_TYPED
#endif

namespace raftkit::bench {
namespace {

constexpr std::size_t kKeyBytes = 8;
constexpr std::uint64_t kKeys = 100'000;

enum class Kind : char { put = 'p', add = 'a', get = 'g', timer = 't', watch = 'w' };

/// Starts one call, and tells `done` whether it has succeeded.
using Done = std::function<void(bool)>;
using Call = std::function<void(Kind, std::string key, std::string_view value, Done)>;

/// A command is its kind, the key and the value. `add` first reads the key.
struct OnBytes final : RocksDbStateMachine {
  using RocksDbStateMachine::RocksDbStateMachine;

  Bytes apply_command(const Command& command, const Database& open, Batch& batch) override {
    const std::string_view key = command.payload.view().substr(1, kKeyBytes);
    std::string before;
    if (command.payload.view().starts_with('a')) check(open.db->Get({}, key, &before));
    check(batch.Put(key, command.payload.view().substr(1 + kKeyBytes)));
    return {};
  }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& key) const override {
    std::string value;
    check(database()->db->Get({}, key.view(), &value));
    return Bytes::copy_of(value);
  }
};

Call calls_on_bytes(const Service& host, const PlacementOptions& placement) {
  return [&host, placement](Kind kind, const std::string& key, std::string_view value, Done done) {
    const std::uint64_t group = std::hash<std::string>()(key) % placement.groups;
    const Replica replica = host.replica(GroupId{placement.first_group.value + group});
    const auto tell = [done = std::move(done)](const auto& result) { done(result.has_value()); };
    if (kind == Kind::get) return replica.query(Bytes::copy_of(key), {}, tell);
    replica.propose(Bytes::copy_of((static_cast<char>(kind) + key).append(value)), {}, tell);
  };
}

#ifdef RAFTKIT_HAS_TYPED
struct Put {
  static constexpr int kNumber = 1;
  using Answer = void;
  std::string key, value;
  Kind kind = Kind::put;
  [[nodiscard]] std::string_view shard_key() const { return key; }
};
struct Get {
  static constexpr int kNumber = 2;
  using Answer = std::string;
  std::string key;
  [[nodiscard]] std::string_view shard_key() const { return key; }
};
struct Expire {
  static constexpr int kNumber = 3;
  std::string key;
};

struct Typed {
  using Requests = std::variant<Put, Get, Expire>;

  static void apply(const Put& put, Database& db) {
    if (put.kind == Kind::add) static_cast<void>(db.get<std::string>(put.key));
    if (put.kind == Kind::timer)
      db.set_timer(put.key, db.now() + std::chrono::milliseconds(200), Expire{put.key});
    db.put(put.key, put.value);
  }
  static void apply(const Expire& expire, Database& db) { db.erase(expire.key); }
  static std::string answer(const Get& get, const Database& db) {
    return db.get<std::string>(get.key).value_or("");
  }
};

/// A `watch` is a put, and a watch that ends with it.
Call typed_calls(const Client<Typed>& client) {
  return [client](Kind kind, std::string key, std::string_view value, Done done) {
    const auto tell = [done = std::move(done)](const auto& result) { done(result.has_value()); };
    if (kind == Kind::get) return client.call(Get{std::move(key)}, {}, tell);
    if (kind != Kind::watch)
      return client.call(Put{std::move(key), std::string(value), kind}, {}, tell);
    key = "watched" + std::to_string(std::random_device()()) + key;
    client.watch(Get{key}, "", {}, tell);
    client.call(Put{key, std::string(value)}, {}, [](const auto&) {});
  };
}
#endif

class Callers {
 public:
  explicit Callers(Call call) : call_(std::move(call)) {
    std::ranges::generate(noise_, [] { return static_cast<char>(draw()); });
  }

  void start(Kind kind, int count, std::size_t bytes, std::int64_t calls) {
    kind_ = kind;
    value_bytes_ = bytes - kKeyBytes;
    left_ = calls;
    running_ = count;
    while (count-- > 0)
      next();
  }
  void halt() { left_ = 0; }
  void wait() const {
    while (running_ > 0)
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  void print(std::size_t led) const {
    std::cout << answered_ << ' ' << failed_ << ' ' << led;
    for (const auto& count : latencies_)
      std::cout << ' ' << count;
    std::cout << std::endl;
  }

 private:
  static std::uint64_t draw() {
    thread_local std::minstd_rand random(std::random_device{}());
    return random();
  }

  void next() {
    if (left_-- <= 0) return static_cast<void>(--running_);
    const auto began = std::chrono::steady_clock::now();
    const std::string_view value =
        std::string_view(noise_).substr(draw() % (noise_.size() - value_bytes_), value_bytes_);
    call_(
        kind_, std::to_string(10'000'000 + draw() % kKeys), value, [this, began](bool is_answered) {
          const std::chrono::duration<double, std::micro> took =
              std::chrono::steady_clock::now() - began;
          ++latencies_.at(std::min(static_cast<std::size_t>(16 * std::log2(1 + took.count())),
                                   latencies_.size() - 1));
          ++(is_answered ? answered_ : failed_);
          next();
        });
  }

  Call call_;
  std::string noise_ = std::string(std::size_t{8} << 20, '\0');  // RocksDB cannot compress it.
  std::atomic<Kind> kind_ = Kind::put;
  std::atomic<std::size_t> value_bytes_ = 0;
  std::atomic<std::int64_t> left_ = 0;
  std::atomic<int> running_ = 0;
  std::atomic<std::uint64_t> answered_ = 0;
  std::atomic<std::uint64_t> failed_ = 0;
  std::array<std::atomic<std::uint64_t>, 400>
      latencies_{};  // 16 for each doubling of the microseconds
};

[[noreturn]] void serve(Call call, const Service* host) {
  Callers callers(std::move(call));
  for (std::string line; std::getline(std::cin, line);) {
    std::string word;
    int count = 0;
    std::size_t bytes = 0;
    std::int64_t calls = 0;
    std::istringstream(line) >> word >> count >> bytes >> calls;
    if (word == "halt") callers.halt();
    if (word == "halt" || word == "wait") callers.wait();
    if (bytes > kKeyBytes) callers.start(static_cast<Kind>(word.front()), count, bytes, calls);
    const auto leads = [](const NodeStatus& each) {
      return each.role == Role::leader && each.group != kHostListGroup;
    };
    callers.print(host == nullptr
                      ? 0
                      : static_cast<std::size_t>(std::ranges::count_if(host->replicas(), leads)));
  }
  std::_Exit(0);
}

int run(int argc, char** argv) {
  HostLaunchOptions options;
  options.placement.emplace();
  std::string interface = "bytes";
  std::string client_urls;
  const auto status = start_program(options, argc, argv, [&](config::OptionTable& table) {
    table.add_flag("groups", "The number of groups.", config::bind(options.placement->groups));
    table.add_flag("interface",
                   "bytes, typed, or client for callers without a host.",
                   config::bind(interface));
    table.add_flag("client-urls",
                   "The client port of a typed host, or where a client connects.",
                   config::bind(client_urls));
  });
  if (status) return *status;
#ifdef RAFTKIT_HAS_TYPED
  if (interface == "client") serve(typed_calls(connect<Typed>(client_urls).value()), nullptr);
  if (interface == "typed") {
    if (!client_urls.empty())
      options.clients = {.listen_urls = config::parse_url_list(client_urls).value()};
    const auto typed = Service::start<Typed>(options).value();
    serve(typed_calls(typed), &typed);
  }
#endif
  options.state_machine = [](GroupId, const auto& home) { return std::make_unique<OnBytes>(home); };
  const auto host = Service::start(options).value();
  serve(calls_on_bytes(host, *options.placement), &host);
}

}  // namespace
}  // namespace raftkit::bench

int main(int argc, char** argv) try {
  return raftkit::bench::run(argc, argv);
} catch (const std::exception& failure) {
  std::cerr << "placed-host: " << failure.what() << '\n';
  return 1;
}
