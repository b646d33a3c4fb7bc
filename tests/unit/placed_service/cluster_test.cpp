// Placed Services with real sockets and files. tests/unit/placement has the rules, in virtual time.
#include <atomic>
#include <filesystem>
#include <fstream>
#include <thread>

#include "placement/cluster_backup.hpp"
#include "support/temporary_directory.hpp"
#include "unit/service/services.hpp"

namespace raftkit::test::placed {

constexpr std::uint64_t kGroups = 4;

/// Answers an empty query with its count.
class Queried final : public CounterMachine {
 public:
  [[nodiscard]] CommandVersions command_versions() const override {
    return {.newest = 1, .of = [](const auto&) { return 0U; }};
  }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& query) const override {
    if (query.view() == "slow") {
      ++slow_queries();
      std::this_thread::sleep_for(std::chrono::milliseconds(1'500));
    } else if (!query.empty()) {
      return Error(Errc::invalid_argument, "ask nothing");
    }
    return Bytes::copy_of(std::to_string(count));
  }

  static std::atomic<int>& slow_queries() {
    static std::atomic<int> count = 0;
    return count;
  }
};

class Cluster : public Services {
 public:
  explicit Cluster(std::size_t founders) : Services(founders) {
    machine = [](const auto&) { return with_sessions(std::make_unique<Queried>()); };
  }

  [[nodiscard]] HostLaunchOptions placed(std::size_t number) const {
    HostLaunchOptions options = host(number);
    options.placement = placement;
    options.member.initial_backup = backup;
    options.tune_group = [](GroupId, NodeOptions& node) {
      node.request_timeout = std::chrono::seconds(1);
    };
    return options;
  }
  Service& add(std::size_t number) { return start(number, placed(number)); }
  ClusterStatus::Host listed(std::size_t number) {
    const ClusterStatus status = must((*this)[number].cluster_status());
    for (const auto& each : status.hosts) {
      if (each.member.id == (*this)[number].self().id) return each;
    }
    return {};
  }
  void await_replicas(std::size_t number, std::size_t count) {
    wait_until([&] { return listed(number).replicas == count; });
  }

  PlacementOptions placement{.groups = kGroups};
  std::string backup;
};

/// Gives each group one more command, after which it must have `count`.
void count_to(const Service& host, int count) {
  for (GroupId group; group.value < kGroups; ++group.value) {
    CHECK(ask(host.replica(group), "a") == std::to_string(count));
    CHECK(must(host.replica(group).query({})).view() == std::to_string(count));
  }
}

void await_reason(const Service& host, std::string_view words) {
  wait_until([&] {
    return std::ranges::any_of(must(host.cluster_status()).waiting, [&](const std::string& each) {
      return each.find(words) != std::string::npos;
    });
  });
}

TEST_CASE(
    "A host that joins serves all groups, gets its share, and takes over from a retired one") {
  Cluster cluster(1);
  cluster.placement.replicas = 1;
  count_to(cluster.add(0), 1);
  must(cluster[0].pause_placement());
  Service& second = cluster.add(1);
  count_to(second, 2);
  await_reason(second, "paused");
  CHECK(second.stored_groups().empty());
  CHECK(must(second.locate()).at(0).id == cluster[0].self().id);
  CHECK_THAT(message_of(second.query(Bytes::copy_of("what"))), Catch::Contains("ask nothing"));
  must(second.query(Bytes::copy_of("slow")));  // It outlasts the request timeout, and runs once.
  CHECK(Queried::slow_queries() == 1);

  must(second.pause_placement(false));
  cluster.await_replicas(1, kGroups / 2);
  CHECK(error_of(second.retire(NodeId{7})) == Errc::peer_not_found);
  must(second.retire(cluster[0].self().id));
  wait_until([&] { return cluster.listed(0).is_empty; });
  count_to(cluster[0], 3);
  cluster.stop(0);
  count_to(second, 4);
}

TEST_CASE("A host that is not listed yet still joins if it restarts before the others") {
  Cluster cluster(2);
  cluster.add(0);
  count_to(cluster.add(1), 1);
  cluster.stop(1);  // The list has no quorum now.
  cluster.add(2);
  cluster.stop(2);
  cluster.stop(0);

  Service& newcomer = cluster.add(2);
  cluster.add(0);
  cluster.add(1);

  count_to(newcomer, 2);
}

TEST_CASE("Named founders make a list only in a cluster that has none") {
  Cluster cluster(1);
  cluster.placement.replicas = 1;
  cluster.placement.founders = cluster.start(0, cluster.host(0)).founding_hosts();
  cluster.stop(0);
  count_to(cluster.add(0), 1);
  must(cluster[0].pause_placement());
  cluster.placement.founders = {cluster.add(1).self()};
  cluster.stop(1);
  await_reason(cluster.add(1), "paused");

  must(cluster[1].pause_placement(false));
  cluster.await_replicas(1, kGroups / 2);
  wait_until([&] { return must(cluster[0].replica(kHostListGroup).locate()).size() == 2; });
}

/// Starts three founders, and gives each group one command.
void found_three(Cluster& cluster) {
  for (std::size_t each = 0; each < 3; ++each)
    cluster.add(each);
  count_to(cluster[2], 1);
  wait_until([&] { return must(cluster[2].cluster_status()).waiting.empty(); });
}

/// Waits until the host has its own copy of each group, with `count` commands.
void await_copies(const Service& host, int count) {
  for (GroupId group; group.value < kGroups; ++group.value) {
    wait_until([&] {
      const auto status = host.replica(group).status();
      return status && status->leader && status->membership->voters.size() == 3 &&
             status->membership->is_voter(status->id) && !status->has_verdict;
    });
    wait_until([&] { return host.replica(group).query({}).has_value(); });
    CHECK(must(host.replica(group).query({})).view() == std::to_string(count));
  }
}

TEST_CASE("A founder that joins with an empty directory gets new replicas") {
  Cluster cluster(3);
  found_three(cluster);
  cluster.stop(2);
  HostLaunchOptions unmounted = cluster.placed(2);
  unmounted.member.data_dir += "-empty";
  unmounted.member.initial_join = config::parse_url_list(cluster.places.url(0)).value();

  Service& empty = cluster.start(2, unmounted);
  count_to(cluster[0], 2);

  await_copies(empty, 2);
}

/// Recovers all groups and the list of hosts from the replicas of this host.
void recover(Service& host) {
  for (const GroupId group : host.stored_groups())
    must(host.start_replica(group, {.force_new_group = true}));
  must(host.start_replica(kHostListGroup, {.force_new_group = true}));
}

std::filesystem::path aside_of(const Cluster& cluster, std::size_t number) {
  return cluster.placed(number).member.data_dir + "/member/set-aside";
}

TEST_CASE("A replica is set aside as a backup, and with the commands that it has not applied") {
  Cluster cluster(3);
  found_three(cluster);
  must(cluster[0].pause_placement());
  cluster.stop(2);
  HostLaunchOptions stubborn = cluster.placed(2);
  stubborn.tune_group = [](GroupId, NodeOptions& node) { node.check_quorum = false; };
  Service& last = cluster.start(2, stubborn);
  wait_until([&] { return last.request_leadership().has_value(); });
  cluster.stop(0);
  cluster.stop(1);
  const Index before = must(last.status()).last;
  last.node()->async_propose(Bytes::copy_of("lost"), [](error_code, const ProposeResult&) {});
  wait_until([&] { return must(last.status()).last > before; });
  cluster.stop(2);
  recover(cluster.add(0));

  cluster.add(2);

  wait_until([&] { return cluster[2].stored_groups().empty(); });
  std::string commands;
  Services lost(1);
  lost.machine = cluster.machine;
  LaunchOptions options = lost.member(0);
  for (const auto& each : std::filesystem::directory_iterator(aside_of(cluster, 2))) {
    if (!each.path().stem().string().starts_with("group-0-")) continue;
    if (each.path().extension() == ".commands")
      std::getline(std::ifstream(each.path()), commands, '\0');
    if (each.path().extension() == ".backup") options.member.initial_backup = each.path();
  }
  CHECK_THAT(commands, Catch::EndsWith(" 6c6f7374\n"));
  CHECK(ask(lost.start(0, options), "a") == "2");
}

/// Writes a backup twice, so that each group has two commands, and returns the groups' files.
std::vector<std::filesystem::path> back_up(const std::string& directory) {
  Cluster cluster(2);
  cluster.placement.replicas = 1;
  cluster.add(0);
  cluster.add(1);
  for (const int count : {1, 2}) {
    count_to(cluster[1], count);
    must(cluster[0].backup_cluster(directory));
  }
  std::vector<std::filesystem::path> files;
  for (const auto& each : std::filesystem::directory_iterator(directory)) {
    if (each.path().extension() == ".backup") files.push_back(each.path());
  }
  REQUIRE(files.size() == kGroups);
  return files;
}

TEST_CASE("A backup lacks the removed groups, and a stale one needs no quorum of the list") {
  const TemporaryDirectory root;
  constexpr GroupId gone{1};
  Cluster cluster(1);
  Service& host = cluster.add(0);
  count_to(host, 1);
  must(host.add_groups({GroupId{99}}));
  // This is the published check value of CRC-32C.
  CHECK(must(host.group_of("123456789")).value ==
        host.cluster_status()->groups.front().value + 0xe3069283 % kGroups);
  CHECK(ask(host.replica(GroupId{99}), "a") == "1");
  must(host.remove_groups({gone}));
  must(host.erase_replica(kHostListGroup));

  CHECK(error_of(host.backup_cluster(root / "backup")) == Errc::no_leader);
  must(host.backup_cluster(root / "backup", {.may_be_stale = true}));

  Cluster restored(1);
  restored.backup = root / "backup";
  restored.placement.replicas = 1;
  CHECK(ask(restored.add(0), "a") == "2");
  wait_until([&] { return must(restored[0].cluster_status()).waiting.empty(); });
  CHECK(must(restored[0].cluster_status()).removed_groups == std::vector{gone});
  CHECK(restored[0].stored_groups().size() == kGroups);
}

TEST_CASE("A cluster of another size starts from a backup, but not while a file is wrong") {
  const TemporaryDirectory root;
  Cluster cluster(3);
  cluster.backup = root / "backup";
  const std::filesystem::path file = back_up(cluster.backup).front();
  const auto require_refusal = [&](const std::filesystem::path& cause) {
    CHECK_THAT(message_of(Service::start(cluster.placed(0))), Catch::Contains(cause.string()));
  };
  for (const auto& wrong : {file, file.parent_path() / "MANIFEST"}) {
    std::filesystem::rename(wrong, root / "sound");
    require_refusal(wrong);
    std::filesystem::copy(root / "sound", wrong);
    std::fstream(wrong).seekp(40) << '#';
    require_refusal(wrong);
    const auto other =
        make_snapshot_source({{}, std::make_shared<const Membership>()}, Bytes::copy_of("7"));
    must(write_backup(*other, wrong));
    require_refusal(wrong);
    std::filesystem::rename(root / "sound", wrong);
  }
  for (std::size_t each = 0; each < 3; ++each) {
    cluster.add(each);
    if (each == 2) must(cluster[0].add_groups({GroupId{0}}));  // It must not found an empty one.
  }
  count_to(cluster[0], 3);
  wait_until([&] { return must(cluster[0].cluster_status()).waiting.empty(); });
  std::filesystem::remove_all(cluster.backup);
  cluster.stop(0);
  count_to(cluster.add(0), 4);
  CHECK_THAT(message_of(Service::start(cluster.placed(3))),
             Catch::Contains("remove --initial-backup"));
  cluster.backup.clear();
  count_to(cluster.add(3), 5);
}

TEST_CASE("A cluster starts from seeds, and only if all its founders have them", "[founding]") {
  std::atomic<bool> is_readable = false;
  const auto log = std::make_shared<Lines>();
  Cluster cluster(3);
  cluster.machine = [](const auto&) { return std::make_unique<Queried>(); };
  const auto start_seeded = [&](std::size_t number) {
    HostLaunchOptions options = cluster.placed(number);
    options.log_sink = log;
    options.seed = [&is_readable](GroupId group) -> Result<Seed> {
      if (!is_readable) return Error(Errc::io_error, "no old data");
      const Bytes count = Bytes::copy_of(std::to_string(100 + group.value));
      return seed_from_source([count] { return make_snapshot_source({}, count); })();
    };
    cluster.start(number, options);
  };
  cluster.add(0);
  start_seeded(1);
  start_seeded(2);
  await_reason(cluster[0], "seed");
  cluster.stop(0);
  start_seeded(0);
  wait_until([&] { return log->has("seed_failed"); });

  is_readable = true;

  for (GroupId group; group.value < kGroups; ++group.value)
    CHECK(ask(cluster[0].replica(group), "a") == std::to_string(101 + group.value));
  cluster.await_replicas(1, kGroups);
  cluster.stop(1);
  CHECK(ask(cluster.add(1), "a") == "102");
  for (std::size_t each = 0; each < 3; ++each)
    cluster.stop(each);
}

TEST_CASE("An empty founder joins its running cluster as a new host, unless its options differ",
          "[founding]") {
  const std::size_t founders = GENERATE(1U, 3U);
  Cluster cluster(founders);
  for (std::size_t each = 0; each < 3; ++each)
    cluster.add(each);
  count_to(cluster[1], 1);
  for (std::size_t each = 0; each < 3; ++each)
    cluster.await_replicas(each, kGroups);
  wait_until([&] { return must(cluster[1].cluster_status()).waiting.empty(); });
  const NodeId before = cluster[0].self().id;
  cluster.stop(0);
  std::filesystem::remove_all(cluster.places.directory(0));
  const auto refusal = [&](const std::function<void(HostLaunchOptions&)>& change) {
    HostLaunchOptions options = cluster.placed(0);
    change(options);
    return message_of(Service::start(options));
  };

  CHECK_THAT(refusal([](auto& own) { own.member.initial_cluster_token = "other"; }),
             Catch::Contains("--initial-cluster-token"));
  CHECK_THAT(refusal([](auto& own) { own.placement->program_name = "billing"; }),
             Catch::Contains("--program-name"));
  CHECK_THAT(refusal([](auto& own) { own.member.initial_backup = "missing"; }),
             Catch::Contains("remove --initial-backup"));

  count_to(cluster.add(0), 2);
  CHECK(cluster[0].self().id != before);
  cluster.await_replicas(0, kGroups);
}

TEST_CASE("A founder with a mistyped token founds the cluster once that is corrected",
          "[founding]") {
  Cluster cluster(2);
  HostLaunchOptions mistyped = cluster.placed(0);
  mistyped.member.initial_cluster_token = "typo";
  cluster.start(0, mistyped);
  cluster.add(1);
  cluster.stop(0);

  count_to(cluster.add(0), 1);
}

TEST_CASE("A lone founder serves nothing while a cluster with another ID calls its address",
          "[founding]") {
  Cluster cluster(1);
  count_to(cluster.add(0), 1);
  HostLaunchOptions other = cluster.host(1);
  other.member = cluster.places.flags(1, 2);
  Service& caller = cluster.start(1, other);
  must(caller.start_replica(GroupId{1}, {caller.founding_hosts()}));

  // A query that the founder has admitted just before the other's call waits for its timeout.
  wait_until([&] {
    return error_of(cluster[0].query({}, {.timeout = std::chrono::seconds(1)})) ==
           Errc::store_mismatch;
  });
}

TEST_CASE("A founder that has guessed the wrong cluster stops, and joins at its next start",
          "[founding]") {
  const TemporaryDirectory root;
  Cluster source(1);
  count_to(source.add(0), 1);
  must(source[0].backup_cluster(root / "backup"));
  Cluster cluster(3);
  cluster.backup = root / "backup";
  for (std::size_t each = 0; each < 3; ++each)
    cluster.add(each);
  count_to(cluster[1], 2);
  wait_until([&] { return must(cluster[1].cluster_status()).waiting.empty(); });
  for (std::size_t each = 0; each < 3; ++each)
    cluster.stop(each);
  std::filesystem::remove_all(cluster.places.directory(0));
  cluster.backup.clear();
  std::atomic<bool> has_failed = false;
  cluster.start(0, cluster.placed(0), {.on_failure = [&](const Error&) { has_failed = true; }});

  cluster.add(1);
  cluster.add(2);

  wait_until([&] { return has_failed.load(); });
  cluster.stop(0);
  count_to(cluster.add(0), 3);
}

TEST_CASE("A host on a copy of a running host's directory stops, and never starts on it again",
          "[founding]") {
  Cluster cluster(3);
  for (std::size_t each = 0; each < 3; ++each)
    cluster.add(each);
  count_to(cluster[0], 1);
  wait_until([&] { return must(cluster[0].cluster_status()).waiting.empty(); });
  cluster.stop(2);
  std::filesystem::copy(cluster.places.directory(2),
                        cluster.places.directory(3),
                        std::filesystem::copy_options::recursive);
  count_to(cluster.add(2), 2);
  std::atomic<bool> has_failed = false;

  cluster.start(3, cluster.placed(3), {.on_failure = [&](const Error&) { has_failed = true; }});

  wait_until([&] { return has_failed.load(); });
  cluster.stop(3);
  CHECK_THAT(message_of(Service::start(cluster.placed(3))), Catch::Contains("is a copy"));
  count_to(cluster[2], 3);
}

TEST_CASE("A founder that has first started under a wrong name founds after its correction",
          "[founding]") {
  Cluster cluster(3);
  cluster.placement.find_hosts = cluster.places.url(0);
  cluster.add(0);
  cluster.add(1);
  HostLaunchOptions misnamed = cluster.placed(2);
  misnamed.member.name += ".example.com";
  cluster.start(2, misnamed);
  cluster.stop(2);

  count_to(cluster.add(2), 1);
}

TEST_CASE("The old machine of a moved host stops", "[founding]") {
  Cluster cluster(3);
  for (std::size_t each = 0; each < 3; ++each)
    cluster.add(each);
  count_to(cluster[0], 1);
  wait_until([&] { return must(cluster[0].cluster_status()).waiting.empty(); });
  cluster.stop(2);
  std::filesystem::copy(cluster.places.directory(2),
                        cluster.places.directory(3),
                        std::filesystem::copy_options::recursive);
  count_to(cluster.add(3), 2);
  // Until a host has the new address from the list, it takes the old machine for a further move.
  for (const std::size_t each : {0U, 1U}) {
    const std::string addresses = cluster.places.directory(each) + "/member/addresses";
    wait_until([&] {
      return must(storage::read_file(storage::posix_disk(), addresses, 1U << 20U))
          .contains(cluster.places.url(3));
    });
  }
  std::atomic<bool> has_failed = false;

  cluster.start(2, cluster.placed(2), {.on_failure = [&](const Error&) { has_failed = true; }});

  wait_until([&] { return has_failed.load(); });
  count_to(cluster[3], 3);
}

TEST_CASE("A restored cluster calls the lone founder of its source, which then joins it",
          "[founding]") {
  const TemporaryDirectory root;
  Cluster cluster(1);
  cluster.placement.replicas = 1;
  count_to(cluster.add(0), 1);
  cluster.add(1);
  cluster.await_replicas(1, kGroups / 2);
  must(cluster[0].backup_cluster(root / "backup"));
  cluster.stop(0);
  cluster.stop(1);
  std::filesystem::remove_all(cluster.places.directory(0));
  HostLaunchOptions restored = cluster.placed(1);
  restored.member.data_dir = root / "restored";
  restored.member.initial_join.clear();
  restored.member.initial_cluster = restored.member.name + "=" + cluster.places.url(1);
  restored.member.initial_backup = root / "backup";
  count_to(cluster.start(1, restored), 2);

  count_to(cluster.add(0), 3);
}

TEST_CASE("An old host stops when it calls a restored one, and goes on if that is given up",
          "[founding]") {
  const TemporaryDirectory root;
  Cluster cluster(1);
  cluster.placement.replicas = 1;
  cluster.add(0);
  count_to(cluster.add(1), 1);
  cluster.await_replicas(1, kGroups / 2);
  must(cluster[0].backup_cluster(root / "backup"));
  count_to(cluster[1], 2);
  cluster.stop(0);
  cluster.stop(1);
  HostLaunchOptions restored = cluster.placed(0);
  restored.member.data_dir = root / "restored";
  restored.member.initial_backup = root / "backup";
  count_to(cluster.start(0, restored), 2);
  std::atomic<bool> has_failed = false;

  cluster.start(1, cluster.placed(1), {.on_failure = [&](const Error&) { has_failed = true; }});

  wait_until([&] { return has_failed.load(); });
  count_to(cluster[0], 3);
  cluster.stop(0);
  cluster.stop(1);
  HostLaunchOptions old = cluster.placed(1);
  CHECK_THAT(message_of(Service::start(old)), Catch::Contains("--withdraw-verdict"));
  old.member.withdraw_verdict = true;
  cluster.add(0);
  count_to(cluster.start(1, old), 3);
}

TEST_CASE("A cluster that was founded again keeps the backup of its predecessor", "[founding]") {
  const TemporaryDirectory root;
  Cluster cluster(1);
  const auto found = [&] {
    count_to(cluster.add(0), 1);
    wait_until([&] {
      return cluster[0].backup_cluster(root / "probe") &&
             must(placement::read_saved_hosts(storage::posix_disk(), root / "probe")).origin != 0;
    });
    std::filesystem::remove_all(root / "probe");
  };
  found();
  must(cluster[0].backup_cluster(root / "backup"));
  must(cluster[0].backup_cluster(root / "backup"));
  cluster.stop(0);
  std::filesystem::remove_all(cluster.places.directory(0));
  found();

  CHECK(error_of(cluster[0].backup_cluster(root / "backup")) == Errc::already_exists);

  std::filesystem::rename(root / "backup", root / "kept");
  must(cluster[0].backup_cluster(root / "backup"));
}

TEST_CASE("The files of a backup refuse a state machine that has lost its sessions") {
  const TemporaryDirectory root;
  Cluster cluster(1);
  count_to(cluster.add(0), 1);
  must(cluster[0].backup_cluster(root / "backup"));
  const auto manifest =
      must(placement::Manifest::read(storage::posix_disk(), root / "backup/MANIFEST"));
  const Seed seed =
      must(seed_from_backup(root / "backup" + manifest.file_of(manifest.hashes.begin()->first))());

  Queried plain;
  CHECK_THAT(message_of(seed.install(plain, {seed.last, std::make_shared<const Membership>()})),
             Catch::Contains("written with sessions"));
}

TEST_CASE("A host with data refuses another program", "[founding]") {
  Cluster cluster(1);
  cluster.placement.program_name = "orders";
  count_to(cluster.add(0), 1);
  cluster.stop(0);

  cluster.placement.program_name = "billing";
  HostLaunchOptions renamed = cluster.placed(0);
  CHECK_THAT(message_of(Service::start(renamed)), Catch::Contains("--program-name"));

  renamed.member.program_name = "orders";
  count_to(cluster.start(0, renamed), 2);
}

}  // namespace raftkit::test::placed
