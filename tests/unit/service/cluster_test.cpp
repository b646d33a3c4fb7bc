// Services with PlacementOptions. `raftkit-sim --placed` tests their behaviour under faults.
#include <filesystem>
#include <fstream>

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
    if (!query.empty()) return Error(Errc::invalid_argument, "ask nothing");
    return Bytes::copy_of(std::to_string(count));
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

  must(second.pause_placement(false));
  cluster.await_replicas(1, kGroups / 2);
  CHECK(error_of(second.retire(NodeId{7})) == Errc::peer_not_found);
  must(second.retire(cluster[0].self().id));
  wait_until([&] { return cluster.listed(0).is_empty; });
  count_to(cluster[0], 3);
  cluster.stop(0);
  count_to(second, 4);
}

TEST_CASE("An empty command is refused before the program is asked for its version") {
  struct Inspecting final : CounterMachine {
    explicit Inspecting(std::atomic<bool>& flag) : has_seen_empty(flag) {}
    [[nodiscard]] CommandVersions command_versions() const override {
      return {.newest = 1, .of = [this](const auto& command) {
                if (command.empty()) has_seen_empty = true;
                return 0U;
              }};
    }
    std::atomic<bool>& has_seen_empty;
  };
  std::atomic<bool> has_seen_empty = false;
  Cluster cluster(1);
  cluster.placement.replicas = 1;
  cluster.machine = [&](const auto&) { return std::make_unique<Inspecting>(has_seen_empty); };
  const Service& host = cluster.add(0);
  must(host.propose(Bytes::copy_of("a")));

  CHECK(error_of(host.propose({})) == Errc::invalid_argument);
  CHECK_FALSE(has_seen_empty);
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

TEST_CASE("A retired host is not empty while it has a group that the cluster does not place") {
  Cluster cluster(1);
  cluster.placement.replicas = 1;
  Service& first = cluster.add(0);
  must(first.start_replica(GroupId{99}, {first.founding_hosts()}));
  cluster.await_replicas(0, kGroups);
  must(cluster.add(1).retire(first.self().id));
  cluster.await_replicas(1, kGroups);
  await_reason(first, "does not place");
  CHECK_FALSE(cluster.listed(0).is_empty);

  must(first.add_groups({GroupId{99}}));
  wait_until([&] { return cluster.listed(0).is_empty; });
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

TEST_CASE("A lower number of replicas takes effect when all hosts have it") {
  Cluster cluster(2);
  cluster.placement.replicas = 2;
  cluster.add(0);
  count_to(cluster.add(1), 1);
  cluster.await_replicas(0, kGroups);

  cluster.placement.replicas = 1;
  for (const std::size_t each : {0U, 1U}) {
    cluster.stop(each);
    cluster.add(each);
  }

  cluster.await_replicas(0, kGroups / 2);
  cluster.await_replicas(1, kGroups / 2);
  count_to(cluster[0], 2);
}

TEST_CASE("A call or a higher number in the options adds groups") {
  Cluster cluster(1);
  Service& host = cluster.add(0);
  count_to(host, 1);
  CHECK(error_of(host.replica(GroupId{99}).propose(Bytes::copy_of("a"))) == Errc::not_found);
  must(host.add_groups({GroupId{0}, GroupId{99}}));
  CHECK(ask(host.replica(GroupId{99}), "a") == "1");
  cluster.stop(0);
  ++cluster.placement.groups;
  CHECK(ask(cluster.add(0).replica(GroupId{kGroups}), "a") == "1");
  count_to(cluster[0], 2);
}

TEST_CASE("An existing cluster switches the placement on host by host, and keeps its replicas") {
  Cluster cluster(3);
  for (std::size_t each = 0; each < 3; ++each) {
    Service& host = cluster.start(each, cluster.host(each));
    for (GroupId group; group.value < kGroups; ++group.value)
      must(host.start_replica(group, {host.founding_hosts()}));
  }
  CHECK(error_of(cluster[0].cluster_status()) == Errc::not_supported);
  int count = 1;
  count_to(cluster[0], count);
  const auto voters = must(cluster[0].status()).membership->voters;
  for (std::size_t each = 0; each < 3; ++each) {
    cluster.stop(each);
    count_to(cluster.add(each), ++count);
  }
  cluster.await_replicas(2, kGroups);
  CHECK(must(cluster[0].status()).membership->voters == voters);
  cluster.add(3);
  cluster.await_replicas(3, 3);
  count_to(cluster[3], ++count);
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

TEST_CASE("A founder without its directory gets new replicas, and so does that directory") {
  Cluster cluster(3);
  found_three(cluster);
  cluster.stop(2);
  HostLaunchOptions unmounted = cluster.placed(2);
  unmounted.member.data_dir += "-empty";
  const bool joins = GENERATE(false, true);
  if (joins) unmounted.member.initial_join = config::parse_url_list(cluster.places.url(0)).value();

  Service& empty = cluster.start(2, unmounted);
  count_to(cluster[0], 2);

  await_copies(empty, 2);
  wait_until([&] { return must(cluster[0].cluster_status()).waiting.empty(); });
  cluster.stop(2);
  count_to(cluster[0], 3);
  await_copies(cluster.add(2), 3);
}

TEST_CASE("A host that returns to an older copy of its directory catches up") {
  Cluster cluster(3);
  found_three(cluster);
  cluster.stop(2);
  HostLaunchOptions older = cluster.placed(2);
  older.member.data_dir += "-older";
  std::filesystem::copy(cluster.placed(2).member.data_dir,
                        older.member.data_dir,
                        std::filesystem::copy_options::recursive);
  count_to(cluster.add(2), 2);
  cluster.stop(2);

  await_copies(cluster.start(2, older), 2);

  cluster.stop(0);
  count_to(cluster[2], 3);
}

TEST_CASE(
    "A forgotten founder on an empty directory joins the cluster, and never founds it again") {
  Cluster cluster(1);
  cluster.placement.replicas = 1;
  cluster.placement.replace_after = std::chrono::milliseconds(1);
  const NodeId founder = cluster.add(0).self().id;
  Service& second = cluster.add(1);
  count_to(second, 1);
  must(second.retire(founder));
  wait_until([&] { return cluster.listed(0).is_empty; });
  cluster.stop(0);
  wait_until([&] { return must(second.cluster_status()).hosts.size() == 1; });
  HostLaunchOptions wiped = cluster.placed(0);
  wiped.member.data_dir += "-empty";

  count_to(cluster.start(0, wiped), 2);

  wait_until([&] { return cluster.listed(0).is_retired; });
  cluster.stop(1);
  cluster.stop(0);
  const Service& alone = cluster.start(0, wiped);
  CHECK_FALSE(alone.query({}, {.timeout = 10 * wiped.member.election_timeout}));
  cluster.add(1);
  count_to(alone, 3);
}

TEST_CASE("A lone founder that has founded a twin harms no host, and stops serving") {
  Cluster cluster(1);
  cluster.add(0);
  cluster.add(1);
  count_to(cluster.add(2), 1);
  for (const std::size_t each : {1U, 2U})
    cluster.await_replicas(each, kGroups);
  wait_until([&] { return must(cluster[0].replica(kHostListGroup).locate()).size() == 3; });
  for (std::size_t each = 0; each < 3; ++each)
    cluster.stop(each);
  HostLaunchOptions unmounted = cluster.placed(0);
  unmounted.member.data_dir += "-empty";
  Service& twin = cluster.start(0, unmounted);
  for (int count = 1; count < 20; ++count)
    count_to(twin, count);

  cluster.add(1);
  await_reason(twin, "calls this lone founder");

  CHECK(error_of(twin.query({})) == Errc::store_mismatch);
  count_to(cluster.add(2), 2);
  cluster.stop(0);
  count_to(cluster.add(0), 3);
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

TEST_CASE("Hosts that a recovery has left behind set their replicas aside, and get new ones") {
  Cluster cluster(3);
  found_three(cluster);
  cluster.stop(0);
  count_to(cluster[1], 2);
  count_to(cluster[2], 3);
  cluster.stop(1);
  cluster.stop(2);
  recover(cluster.add(0));
  count_to(cluster[0], 2);
  wait_until([&] { return must(cluster[0].locate()).size() == 1; });

  cluster.add(1);
  await_copies(cluster.add(2), 2);

  wait_until([&] { return must(cluster[2].replica(kHostListGroup).locate()).size() == 3; });
  std::vector<std::string> backups;
  for (const auto& each : std::filesystem::directory_iterator(aside_of(cluster, 2))) {
    if (each.path().extension() == ".backup") backups.push_back(each.path());
  }
  REQUIRE(backups.size() == kGroups);
  Services lost(1);
  lost.machine = cluster.machine;
  LaunchOptions options = lost.member(0);
  options.member.initial_backup = backups.front();
  CHECK(std::stoi(ask(lost.start(0, options), "a")) >= 3);
}

TEST_CASE("A host that has just started locates a group") {
  Cluster cluster(3);
  found_three(cluster);

  CHECK(must(cluster.add(3).locate()).size() == 3);
}

TEST_CASE("The commands that an old replica has not applied are set aside too") {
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
  for (const auto& each : std::filesystem::directory_iterator(aside_of(cluster, 2))) {
    if (each.path().extension() == ".commands" &&
        each.path().stem().string().starts_with("group-0-"))
      std::getline(std::ifstream(each.path()), commands, '\0');
  }
  CHECK_THAT(commands, Catch::EndsWith(" 6c6f7374\n"));
}

TEST_CASE("A replica that cannot be set aside stays, serves nobody, and can be recovered") {
  Cluster cluster(3);
  found_three(cluster);
  cluster.stop(1);
  cluster.stop(2);
  // After two recoveries, one of an old replica must still begin the newest era.
  recover(cluster[0]);
  recover(cluster[0]);
  count_to(cluster[0], 2);
  wait_until([&] { return must(cluster[0].locate()).size() == 1; });
  for (const std::size_t each : {1U, 2U})
    std::ofstream(aside_of(cluster, each)) << "a file in the directory's place";

  cluster.add(1);
  count_to(cluster.add(2), 3);
  count_to(cluster[1], 4);
  wait_until([&] { return must(cluster[2].replica(kHostListGroup).locate()).size() == 3; });

  CHECK(cluster[1].stored_groups().size() == kGroups);
  CHECK(cluster[1].node() == nullptr);
  cluster.stop(0);
  for (const GroupId group : cluster[1].stored_groups())
    must(cluster[1].start_replica(group, {.force_new_group = true}));
  count_to(cluster[1], 2);
  wait_until([&] { return must(cluster[2].locate()).at(0).id == cluster[1].self().id; });
  count_to(cluster[2], 3);
  count_to(cluster.add(0), 4);
}

TEST_CASE("A host without a replica of the list can restore it, also after a restart") {
  Cluster cluster(1);
  Service& first = cluster.add(0);
  must(first.add_groups({GroupId{99}}));
  count_to(first, 1);
  CHECK(ask(first.replica(GroupId{99}), "a") == "1");
  wait_until([&] { return first.replica(GroupId{99}).locate().has_value(); });
  must(first.erase_replica(kHostListGroup));
  const bool restarts = GENERATE(false, true);
  if (restarts) {
    cluster.stop(0);
    cluster.add(0);
  }

  must(cluster[0].start_replica(kHostListGroup, {.force_new_group = true}));

  if (restarts) must(cluster[0].add_groups({GroupId{99}}));
  count_to(cluster.add(1), 2);
  cluster.await_replicas(1, kGroups + 1);
  CHECK(ask(cluster[1].replica(GroupId{99}), "a") == "2");
}

TEST_CASE("A group that is restored leaves its old replicas behind") {
  const TemporaryDirectory root;
  Cluster cluster(3);
  found_three(cluster);
  must(cluster[0].backup(root / "backup"));
  count_to(cluster[0], 2);
  cluster.stop(1);
  cluster.stop(2);
  must(cluster[0].erase_replica({}));
  const Member self{.id = cluster[0].self().id, .peer_urls = cluster[0].self().peer_urls};
  must(cluster[0].start_replica({}, {{self}, seed_from_backup(root / "backup"), 1}));
  const std::string restored = ask(cluster[0], "a");

  cluster.add(1);
  cluster.add(2);

  wait_until([&] { return std::filesystem::exists(aside_of(cluster, 2)); });
  wait_until([&] { return must(cluster[2].cluster_status()).waiting.empty(); });
  CHECK(must(cluster[2].query({})).view() == restored);
  CHECK(must(cluster[2].replica(GroupId{1}).query({})).view() == "2");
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

TEST_CASE("A removed group leaves all hosts, also one that was away, and never returns") {
  const TemporaryDirectory root;
  constexpr GroupId gone{1};
  Cluster cluster(3);
  found_three(cluster);
  cluster.stop(2);
  CHECK(error_of(cluster[0].remove_groups({gone, GroupId{99}})) == Errc::not_found);
  CHECK(error_of(cluster[0].remove_groups({kHostListGroup})) == Errc::not_found);
  count_to(cluster[0], 2);

  must(cluster[0].remove_groups({gone}));

  CHECK(error_of(cluster.add(2).replica(GroupId{99}).query({})) == Errc::not_found);
  for (std::size_t each = 0; each < 3; ++each) {
    wait_until([&] { return cluster[each].stored_groups().size() == kGroups - 1; });
    CHECK(error_of(cluster[each].replica(gone).query({})) == Errc::not_found);
  }
  CHECK(error_of(cluster[1].add_groups({gone})) == Errc::removed);
  must(cluster[1].remove_groups({gone}));
  must(cluster[1].backup_cluster(root / "backup"));

  Cluster restored(1);
  restored.backup = root / "backup";
  restored.placement.replicas = 1;
  CHECK(ask(restored.add(0), "a") == "3");
  wait_until([&] { return must(restored[0].cluster_status()).waiting.empty(); });
  CHECK(must(restored[0].cluster_status()).removed_groups == std::vector{gone});
  CHECK(restored[0].stored_groups().size() == kGroups - 1);
}

TEST_CASE("A backup needs the quorums of the groups, but not that of the list of hosts") {
  const TemporaryDirectory root;
  Cluster cluster(1);
  count_to(cluster.add(0), 1);
  wait_until([&] { return must(cluster[0].cluster_status()).groups.size() == kGroups; });
  must(cluster[0].erase_replica(kHostListGroup));

  must(cluster[0].backup_cluster(root / "backup"));

  Cluster restored(1);
  restored.backup = root / "backup";
  count_to(restored.add(0), 2);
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
    if (each == 1) must(cluster[0].add_groups({GroupId{0}}));  // It must not found an empty one.
  }
  count_to(cluster[0], 3);
  wait_until([&] { return must(cluster[0].cluster_status()).waiting.empty(); });
  std::filesystem::remove_all(cluster.backup);
  cluster.stop(0);
  count_to(cluster.add(0), 4);
  count_to(cluster.add(3), 5);
}

TEST_CASE("Calls that cannot be routed take bounded memory, and end by their limit or the stop") {
  Cluster cluster(3);
  HostLaunchOptions options = cluster.placed(0);
  options.tune = [](HostOptions& own) { own.max_held_bytes = 16 << 20; };
  const Service& host = cluster.start(0, options);
  const Bytes command = Bytes::copy_of(std::string(1 << 20, 'a'));
  CHECK(error_of(host.query({}, {.timeout = std::chrono::milliseconds(10)})) == Errc::timed_out);
  std::atomic<int> failures = 0;
  for (int each = 0; each < 16; ++each)
    host.propose(command, {}, [&](const Result<ProposeResult>& done) { failures += done ? 0 : 1; });
  CHECK(error_of(host.propose(command)) == Errc::overloaded);
  cluster.stop(0);
  CHECK(failures == 16);
}

}  // namespace raftkit::test::placed
