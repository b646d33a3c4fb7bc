// The first start and the restart of launched hosts, their refusals, and their metrics.
#include "raftkit/prometheus.hpp"

#include "unit/launch_host/hosts.hpp"

namespace raftkit::launch_host_test {

namespace {

HostLaunchOptions without_initial_options(HostLaunchOptions options) {
  const config::MemberOptions defaults;
  options.member.initial_cluster = defaults.initial_cluster;
  options.member.initial_advertise_peer_urls = defaults.initial_advertise_peer_urls;
  return options;
}

HostLaunchOptions joining(const Hosts& hosts, std::size_t self) {
  HostLaunchOptions options = hosts.options(self);
  options.member.initial_cluster = config::kDefaultInitialCluster;
  options.member.initial_join = config::parse_url_list(hosts.urls[0]).value();
  return options;
}

}  // namespace

TEST_CASE("Launched hosts replicate their groups, and find them again after a restart") {
  Hosts hosts(3);
  for (std::size_t i = 0; i < 3; ++i) {
    hosts.start(i);
    hosts.found(i, 7);
    hosts.found(i, 8);
  }
  hosts.propose(0, 7, "a");
  hosts.snapshot(0, 7);
  hosts.propose(1, 7, "b");
  hosts.propose(2, 8, "c");
  const Member self = hosts.instance(0).self();
  const std::vector<Member> founders = hosts.instance(1).founding_hosts();

  hosts.stop(0);
  require_done(hosts.try_start(0, without_initial_options(hosts.options(0))));
  CHECK(hosts.instance(0).host().stored_groups() == std::vector{GroupId{7}, GroupId{8}});
  hosts.resume(0, 7);
  hosts.resume(0, 8);

  CHECK(hosts.instance(0).self() == self);
  CHECK(hosts.instance(0).founding_hosts() == founders);
  CHECK(hosts.read(0, 7) == Commands{"a", "b"});
  CHECK(hosts.read(0, 8) == Commands{"c"});
  CHECK_FALSE(std::filesystem::exists(hosts.directory(0) + "/member/groups/8/state"));
}

TEST_CASE("The options for a group reflect the flags") {
  Hosts hosts(1);
  HostLaunchOptions options = hosts.options(0);
  options.member.snapshot_count = 77;
  options.member.snapshot_catchup_entries = 11;
  options.member.pre_vote = false;
  options.max_command_bytes = 999;
  require_done(hosts.try_start(0, options));

  const NodeOptions node = hosts.instance(0).group_options().node;
  CHECK(node.snapshot_count == 77);
  CHECK(node.retained_entries == 11);
  CHECK_FALSE(node.pre_vote);
  CHECK(node.max_command_bytes == 999);
  CHECK(node.election_timeout == std::chrono::milliseconds(300));
}

TEST_CASE("A group's home is new until the group is stored, and is removed with the group") {
  Hosts hosts(1);
  hosts.kind = StateMachineKind::on_disk;
  hosts.start(0);
  const StateMachineHome home = hosts.instance(0).home(GroupId{12});
  CHECK(home.directory == hosts.directory(0) + "/member/groups/12/state");
  CHECK(home.is_first_start);
  CHECK_FALSE(std::filesystem::exists(home.directory));

  hosts.found(0, 12);
  hosts.propose(0, 12, "a");
  CHECK_FALSE(hosts.instance(0).home(GroupId{12}).is_first_start);

  hosts.erase(0, 12);
  CHECK(hosts.instance(0).home(GroupId{12}).is_first_start);
  CHECK_FALSE(std::filesystem::exists(hosts.directory(0) + "/member/groups/12"));
}

TEST_CASE("A fourth host joins unannounced, and receives a replica as a file snapshot") {
  Hosts hosts(3);
  hosts.kind = StateMachineKind::on_disk;
  for (std::size_t i = 0; i < 3; ++i) {
    hosts.start(i);
    hosts.found(i, 5);
  }
  hosts.propose(0, 5, "a");

  require_done(hosts.try_start(3, joining(hosts, 3)));
  GroupOptions options = hosts.instance(3).group_options();
  options.node.join = true;
  options.node.self.id = until_done<NodeId>(
      [&](auto done) { hosts.node(0, 5).async_add_learner(hosts.instance(3).self(), done); });
  require_done(hosts.try_start_group(3, 5, options));
  hosts.propose(1, 5, "b");

  CHECK(hosts.read(3, 5) == Commands{"a", "b"});
  CHECK(hosts.instance(3).founding_hosts().empty());
  // The stored snapshot and the state machine shared one copy.
  CHECK(dynamic_cast<FileMachine&>(hosts.machine(3, 5)).restored_links == 2);

  hosts.stop(3);
  require_done(hosts.try_start(3, joining(hosts, 3)));
  hosts.resume(3, 5);
  CHECK(hosts.read(3, 5) == Commands{"a", "b"});
}

TEST_CASE("A host that joins at the address of a wiped host gets the cluster's ID and a new ID") {
  Hosts hosts(1);
  hosts.start(0);
  HostLaunchOptions options = hosts.options(1);
  options.member.initial_cluster += "h1=" + hosts.urls[1];
  options.member.initial_cluster_state = config::ClusterState::existing;
  require_done(hosts.try_start(1, options));
  const NodeId wiped = hosts.instance(1).self().id;
  hosts.stop(1);
  std::filesystem::remove_all(hosts.directory(1));

  require_done(hosts.try_start(1, options));

  CHECK(hosts.instance(1).self().id != wiped);
  CHECK(hosts.instance(1).group_options().node.cluster ==
        hosts.instance(0).group_options().node.cluster);
}

TEST_CASE("A founder whose directory was wiped is refused by the other members of a group") {
  Hosts hosts(3);
  for (std::size_t i = 0; i < 3; ++i) {
    hosts.start(i);
    hosts.found(i, 1);
  }
  const Member wiped = hosts.instance(2).self();
  test::wait_until([&] {
    hosts.propose(2, 1, "a");
    return hosts.node(2, 1).status().published;
  });
  hosts.read(0, 1);
  hosts.read(1, 1);
  hosts.stop(2);
  std::filesystem::remove_all(hosts.directory(2));
  // If the leader remembered the founder's acknowledgements, its heartbeat could stop it first.
  for (std::size_t i = 0; i < 2; ++i) {
    hosts.stop(i);
    hosts.start(i);
    hosts.resume(i, 1);
  }

  hosts.start(2);
  hosts.found(2, 1);
  test::wait_until([&] {
    hosts.propose(0, 1, "a");
    return hosts.node(2, 1).status().failure.has_value();
  });

  CHECK(hosts.instance(2).self().id == wiped.id);
  const Error failure = hosts.node(2, 1).status().failure.value();
  INFO(failure.message());
  CHECK(failure == Errc::store_mismatch);
}

TEST_CASE("A host cannot join while no other host answers, and can try again later") {
  Hosts hosts(1);
  check_refused(hosts.try_start(1, joining(hosts, 1)), Errc::peer_unreachable, "--initial-join");
  hosts.start(0);
  require_done(hosts.try_start(1, joining(hosts, 1)));
}

TEST_CASE("A host refuses the flags that concern a single group before it writes anything") {
  Hosts hosts(1);
  const auto refuses = [&](const auto& change, const std::string& words) {
    HostLaunchOptions options = hosts.options(0);
    change(options.member);
    check_refused(hosts.try_start(0, options), Errc::invalid_option, words);
  };
  refuses([](auto& flags) { flags.force_new_cluster = true; }, "raftkit-ctl recover");
  refuses([](auto& flags) { flags.initial_backup = "file"; }, "raftkit-ctl restore");
  refuses([](auto& flags) { flags.backup_file = "file"; }, "raftkit-ctl backup");
  refuses([](auto& flags) { flags.log_storage = config::LogStorageKind::leveldb; },
          "use --log-storage wal");
  CHECK_FALSE(std::filesystem::exists(hosts.directory(0)));
}

TEST_CASE("A host refuses a directory that is in use or belongs to another host") {
  Hosts hosts(2);
  hosts.start(0);
  HostLaunchOptions other = hosts.options(1);
  other.member.data_dir = hosts.directory(0);
  check_refused(hosts.try_start(1, other), Errc::already_locked, "in use by another process");
  hosts.stop(0);
  check_refused(hosts.try_start(1, other), Errc::invalid_option, "belongs to member h0");
}

TEST_CASE("A host refuses a directory that has lost a part") {
  Hosts hosts(1);
  hosts.start(0);
  hosts.found(0, 1);
  hosts.stop(0);
  const std::string member = hosts.directory(0) + "/member";
  const auto refuses = [&](const std::string& words) {
    check_refused(hosts.try_start(0, hosts.options(0)), Errc::corrupt_data, words);
  };

  SECTION("the log") {
    std::filesystem::remove_all(member + "/wal");
    refuses("wal is missing");
    std::filesystem::create_directory(member + "/wal");
    refuses("wal is empty");
  }
  SECTION("the identity") {
    std::filesystem::remove(member + "/identity");
    std::filesystem::remove_all(member + "/groups");
    std::filesystem::create_directories(member + "/groups/7");
    refuses("groups exists");
    std::filesystem::rename(member + "/groups/7", member + "/groups/lost+found");
    refuses("wal was in use");
  }
  SECTION("the end of the identity") {
    std::filesystem::resize_file(member + "/identity", 100);
    refuses("identity is damaged. This host cannot continue");
  }
}

TEST_CASE("A host keeps its log in --wal-dir, and refuses that of another host") {
  Hosts hosts(2);
  const auto with_log = [&](std::size_t self, const char* wal_dir) {
    HostLaunchOptions options = hosts.options(self);
    options.member.wal_dir = hosts.root / wal_dir;
    return hosts.try_start(self, options);
  };
  require_done(with_log(0, "log0"));
  require_done(with_log(1, "log1"));
  hosts.found(0, 3);
  hosts.stop(0);
  hosts.stop(1);

  check_refused(with_log(0, "log1"), Errc::invalid_option, "holds the log of another member");
  require_done(with_log(0, "log0"));
  CHECK(hosts.instance(0).host().stored_groups() == std::vector{GroupId{3}});
}

TEST_CASE("The gauges of a host appear together, and only once a host reports") {
  Metrics metrics;
  const auto sink = metrics.make_sink("jobs");
  sink->set(GaugeMetric::term, 7);
  CHECK_THAT(metrics.text(), !Catch::Contains("jobs_raft_host_"));

  sink->set_host_gauge(HostGaugeMetric::leaders, 12);

  CHECK_THAT(metrics.text(), Catch::Contains("\njobs_raft_host_leaders 12"));
  for (const HostGaugeMetric gauge : kHostGaugeMetrics) {
    const std::string name = "jobs_raft_host_" + std::string(to_string(gauge));
    CHECK_THAT(metrics.text(), Catch::Contains("# TYPE " + name + " gauge"));
  }
}

TEST_CASE("A launched host reports to its metrics sink") {
  Metrics metrics;
  Hosts hosts(1);
  HostLaunchOptions options = hosts.options(0);
  options.metrics = metrics.make_sink("jobs");
  require_done(hosts.try_start(0, options));
  hosts.found(0, 1);
  hosts.found(0, 2);

  // The host reports with its next tick.
  test::wait_until([&] {
    hosts.propose(0, 1, "a");
    return metrics.text().find("\njobs_raft_host_leaders 2") != std::string::npos;
  });
  CHECK_THAT(metrics.text(), Catch::Contains("\njobs_raft_host_groups 2"));
  CHECK_THAT(metrics.text(), Catch::Contains("\njobs_raft_is_leader 2"));
}

}  // namespace raftkit::launch_host_test
