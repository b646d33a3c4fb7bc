// Placed hosts whose disks are full, or whose replicas are slow.
#include <array>
#include <atomic>
#include <thread>

#include "storage/disk/disk_wrapper.hpp"
#include "unit/service/services.hpp"

namespace raftkit::test::placed_disks {

constexpr std::uint64_t kGroups = 2;

/// What a test does to one host. Thread-safe.
struct Troubles final : storage::DiskWrapper {
  Troubles() : DiskWrapper(storage::posix_disk()) {}
  Result<std::uint64_t> free_bytes(const std::string& /*path*/) override {
    return is_full ? 0 : std::uint64_t{1} << 40;
  }

  std::atomic<bool> is_full = false;
  std::atomic<bool> is_stuck = false;  ///< Its state machines apply nothing.
  std::atomic<int> queries = 0;
};

/// A query names the milliseconds that it takes.
class Troubled final : public CounterMachine {
 public:
  explicit Troubled(Troubles& troubles) : troubles_(troubles) {}

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override {
    troubles_.is_stuck.wait(true);
    CounterMachine::apply(commands, last, results);
  }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& query) const override {
    ++troubles_.queries;
    std::this_thread::sleep_for(std::chrono::milliseconds(std::stoi(std::string(query.view()))));
    return Bytes::copy_of(std::to_string(count));
  }

 private:
  Troubles& troubles_;
};

struct Cluster {
  explicit Cluster(std::size_t founders) : hosts(founders) {}
  Cluster(const Cluster&) = delete;
  Cluster(Cluster&&) = delete;
  Cluster& operator=(const Cluster&) = delete;
  Cluster& operator=(Cluster&&) = delete;
  ~Cluster() {
    for (Troubles& each : troubles)
      release(each);
  }

  static void release(Troubles& host) {
    host.is_stuck = false;
    host.is_stuck.notify_all();
  }
  Service& add(std::size_t number) {
    HostLaunchOptions options = hosts.host(number);
    options.placement = placement;
    options.disk = &troubles.at(number);
    options.tune = [](HostOptions& own) { own.max_held_bytes = 16 << 20; };
    options.state_machine = [&own = troubles.at(number)](GroupId, const auto&) {
      return with_sessions(std::make_unique<Troubled>(own));
    };
    return hosts.start(number, options);
  }
  void found_three() {
    for (std::size_t each = 0; each < 3; ++each)
      add(each);
    wait_until([&] { return must(hosts[2].cluster_status()).waiting.empty(); });
    for (GroupId group; group.value < kGroups; ++group.value)
      ask(hosts[0].replica(group), "a");
  }
  [[nodiscard]] bool says(std::size_t number, std::string_view words) {
    return std::ranges::any_of(must(hosts[number].cluster_status()).waiting, [&](const auto& each) {
      return each.find(words) != std::string::npos;
    });
  }

  PlacementOptions placement{.groups = kGroups};
  std::array<Troubles, 4> troubles;
  Services hosts;
};

std::string count_of(const Replica& replica) {
  return std::string(must(replica.query(Bytes::copy_of("0"))).view());
}

TEST_CASE("A full host gives up its replicas at once, and erases them") {
  Cluster cluster(3);
  cluster.found_three();
  cluster.troubles[2].is_full = true;
  CHECK(ask(cluster.hosts[2], "a") == "2");
  wait_until([&] { return cluster.says(0, "no host has room; free some, or add a host"); });

  cluster.add(3);

  wait_until([&] { return cluster.hosts[2].stored_groups().empty(); });
  CHECK(cluster.hosts[3].stored_groups().size() == kGroups);
  CHECK(ask(cluster.hosts[2], "a") == "3");
}

TEST_CASE("While all disks are full, reads go on, hosts join, and replicas move to them") {
  Cluster cluster(1);
  cluster.placement.replicas = 1;
  Service& full = cluster.add(0);
  CHECK(ask(full, "a") == "1");
  cluster.troubles[0].is_full = true;
  CHECK(ask(full, "a") == "2");  // It was under way when the log noticed.
  const auto refused = full.propose(Bytes::copy_of("a"), {.timeout = std::chrono::seconds(1)});
  CHECK(error_of(refused) == Errc::proposal_dropped);
  CHECK(count_of(full) == "2");
  must(full.pause_placement());

  must(cluster.add(1).pause_placement(false));

  CHECK(ask(full, "a") == "3");
  wait_until([&] { return full.stored_groups().empty(); });
}

TEST_CASE("A group whose quorum is full moves its replicas, and takes commands again") {
  Cluster cluster(3);
  cluster.found_three();
  cluster.troubles[0].is_full = cluster.troubles[1].is_full = true;
  must(cluster.hosts[0].pause_placement());
  CHECK(count_of(cluster.hosts[1]) == "1");

  must(cluster.add(3).pause_placement(false));

  wait_until([&] { return cluster.hosts[3].stored_groups().size() == kGroups; });
  CHECK(ask(cluster.hosts[0], "a") == "2");
}

TEST_CASE("Calls leave a replica that hangs, and the cluster replaces it after the grace") {
  Cluster cluster(3);
  cluster.placement.replace_after = std::chrono::seconds(2);
  cluster.found_three();
  const std::size_t leader = cluster.hosts.await_leader();
  const std::size_t stuck = (leader + GENERATE(0U, 1U)) % 3;
  cluster.troubles.at(stuck).is_stuck = true;

  CHECK(ask(cluster.hosts[stuck], "a") == "2");
  CHECK(count_of(cluster.hosts[stuck]) == "2");

  const NodeId newcomer = cluster.add(3).self().id;
  wait_until([&] {
    const auto found = cluster.hosts[3].locate();
    return found && std::ranges::count(*found, newcomer, &Member::id) == 1 &&
           std::ranges::count(*found, cluster.hosts[stuck].self().id, &Member::id) == 0;
  });
}

TEST_CASE("A slow query from a host without a replica runs once, and locate() names the leader") {
  Cluster cluster(3);
  cluster.found_three();
  must(cluster.hosts[0].pause_placement());
  Service& remote = cluster.add(3);
  for (std::size_t each = 0; each < 3; ++each) {
    wait_until([&] { return cluster.hosts[each].request_leadership().has_value(); });
    wait_until([&] {
      const auto leads = [&](const Service& asked) {
        const auto found = asked.locate();
        return found && found->front().id == cluster.hosts[each].self().id;
      };
      return leads(remote) && leads(cluster.hosts[(each + 1) % 3]);
    });
  }

  must(remote.query(Bytes::copy_of("6500")));  // above the request timeout

  CHECK(cluster.troubles[0].queries + cluster.troubles[1].queries + cluster.troubles[2].queries ==
        1);
}

TEST_CASE("The calls to a group without a quorum leave room for those to others") {
  Cluster cluster(2);
  cluster.placement.replicas = 1;
  Service& host = cluster.add(0);
  cluster.add(1);
  wait_until([&] { return host.stored_groups().size() == 1 && host.locate(); });
  const GroupId own = host.stored_groups().front();
  cluster.hosts.stop(1);
  const Bytes command = Bytes::copy_of(std::string(1 << 20, 'a'));
  const Replica lost = host.replica(GroupId{1 - own.value});
  for (int each = 0; each < 20; ++each)
    lost.propose(command, {}, [](const auto&) {});

  CHECK(error_of(lost.propose(command)) == Errc::overloaded);
  CHECK(ask(host.replica(own), "a") == "1");
}

TEST_CASE("A stop with a backlog answers the commands that it has sent, and sends no others") {
  constexpr int calls = 5'000;
  std::atomic<int> applied = 0;
  std::atomic<int> refused = 0;
  Cluster cluster(3);
  cluster.found_three();
  for (int each = 0; each < calls; ++each) {
    cluster.hosts[0].propose(Bytes::copy_of("a"), {}, [&](const Result<ProposeResult>& done) {
      applied += done ? 1 : 0;
      refused += error_of(done) == Errc::stopped ? 1 : 0;
    });
  }

  cluster.hosts.stop(0);

  CHECK(applied + refused == calls);
  CHECK(count_of(cluster.hosts[1]) == std::to_string(1 + applied));
}

}  // namespace raftkit::test::placed_disks
