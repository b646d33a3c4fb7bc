// A witness among the founders: its start, its data directory, and what it refuses.
#include "raftkit/launch_host.hpp"

#include "unit/launch_witness/sites.hpp"

namespace raftkit::launch_witness_test {

namespace {

constexpr const char* kIdentityFile = "/data/member/identity";

std::string identity_text(storage::Disk& disk) {
  return storage::read_file(disk, kIdentityFile, 1000).value();
}

std::string host_refusal(Sites& sites, const LaunchOptions& single) {
  HostLaunchOptions options;
  options.member = single.member;
  options.disk = single.disk;
  return refusal(launch_host(sites.executor(), std::move(options)));
}

}  // namespace

TEST_CASE("A witness runs without a state machine, and publishes no client URLs") {
  Sites sites(3, {"m2"});

  sites.found();

  CHECK(sites.described(2).is_witness);
  CHECK(sites.described(2).attributes.empty());
  CHECK(sites.described(1).attributes.size() == 1);
  CHECK(sites.instance(2).state_machine().capture({}).has_value());
  CHECK_FALSE(sites.disk(2).exists("/data/member/state"));
}

TEST_CASE("A witness does not call a state machine factory that it is given") {
  Sites sites(3, {"m2"});
  LaunchOptions options = sites.options(2);
  options.state_machine = [](const StateMachineHome&) { return Error(Errc::io_error, "called"); };

  CHECK(refusal(sites.start(2, options)) == "accepted");
}

TEST_CASE("A witness compacts its log, stays small, and restarts from its snapshot") {
  Sites sites(3, {"m2"});
  LaunchOptions options = sites.options(2);
  options.member.log_storage =
      GENERATE(config::LogStorageKind::wal, config::LogStorageKind::leveldb);
  sites.start(0);
  sites.start(1);
  REQUIRE(sites.start(2, options));
  sites.propose("a command", 5'100);
  wait_until([&] { return sites.node(2).status().first > Index{5'000}; });
  sites.stop(2);

  const inspect::Report report = sites.report(2);
  CHECK(report.damages.empty());
  CHECK(report.log->bytes < std::uint64_t{4} << 20);
  CHECK(report.snapshots.back().content_bytes == 0U);

  sites.start(2);
  sites.stop(1);
  sites.propose("with the witness", 1);
}

TEST_CASE("raftkit-inspect shows a witness and its hollow entries") {
  Sites sites(3, {"m2"});
  sites.found();
  sites.propose("a secret", 3);
  sites.await_caught_up(2);
  const std::string id = to_string(sites.node(2).status().id);
  sites.stop(2);

  const inspect::Report report = sites.report(2);

  CHECK_THAT(text_of(report),
             Catch::Contains(", witness\n") && Catch::Contains(", witnesses " + id + "\n") &&
                 Catch::Contains("  hollow  0 B\n"));
  CHECK_THAT(text_of(report), !Catch::Contains("secret") && !Catch::Contains("DAMAGE"));
  CHECK_THAT(json_of(report),
             Catch::Contains(R"("witness":true)") && Catch::Contains(R"("witnesses":[")" + id) &&
                 Catch::Contains(R"("type":"hollow")"));
}

TEST_CASE("Only the identity file of a witness has a new format") {
  Sites sites(3, {"m2"});

  REQUIRE(initialise(sites.options(0)));
  REQUIRE(initialise(sites.options(2)));

  CHECK_THAT(
      identity_text(sites.disk(0)),
      Catch::Matchers::Matches("raftkit member identity, format 1\ncluster=\\w+\nmember=\\w+\n"
                               "store=\\w+\nstate_machine=in_memory\nchecksum=\\w+\n"));
  CHECK_THAT(
      identity_text(sites.disk(2)),
      Catch::Matchers::Matches("raftkit witness identity, format 3\ncluster=\\w+\nmember=\\w+\n"
                               "store=\\w+\nchecksum=\\w+\n"));
}

TEST_CASE("A restart in the other role is refused") {
  Sites sites(3, {"m2"});
  REQUIRE(initialise(sites.options(0)));
  REQUIRE(initialise(sites.options(2)));
  LaunchOptions as_witness = sites.options(0);
  as_witness.member.witness = true;

  CHECK_THAT(
      refusal(sites.start(0, as_witness)),
      Catch::StartsWith("--data-dir /data belongs to a data member: start it without --witness"));
  CHECK_THAT(refusal(sites.start(2, sites.data_options(2))),
             Catch::StartsWith("--data-dir /data belongs to a witness: start it with --witness"));

  sites.found();
}

TEST_CASE("A witness does not start where a data member has left its state") {
  Sites sites(3, {"m2"});
  REQUIRE(sites.disk(2).create_directories("/data/member/state"));

  CHECK_THAT(refusal(sites.start(2, sites.options(2))),
             Catch::Contains("/data/member/state was created by a data member"));
}

TEST_CASE("LaunchOptions::tune cannot change the role") {
  Sites sites(3, {"m2"});
  const std::size_t self = GENERATE(0U, 2U);
  LaunchOptions options = sites.options(self);
  options.tune = [](NodeOptions& node) { node.self.is_witness = !node.self.is_witness; };

  CHECK_THAT(refusal(sites.start(self, options)),
             Catch::Contains("must not change self.is_witness"));
}

TEST_CASE("A founder refuses a seed together with witnesses, and does not call it") {
  Sites sites(3, {"m2"});
  LaunchOptions options = sites.options(GENERATE(0U, 2U));
  options.seed = [] { return Error(Errc::io_error, "called"); };

  CHECK_THAT(refusal(initialise(options)),
             Catch::StartsWith(R"(--initial-witnesses="m2" cannot be used)"));
}

TEST_CASE("A founder with another list of witnesses than the running ones is refused") {
  Sites sites(3, {"m2"});
  sites.start(0);
  LaunchOptions options = sites.options(1);
  options.member.initial_witnesses = {GENERATE("", "m0")};

  CHECK_THAT(refusal(sites.start(1, options)),
             Catch::Contains("other --initial-witnesses") &&
                 Catch::Contains("(witnesses: " + sites.url(2) + "), and this member"));
  CHECK_FALSE(sites.disk(1).exists(kIdentityFile));
}

TEST_CASE("Founders that were initialised with different lists refuse each other, and say why") {
  Sites sites(3, {"m2"});
  LaunchOptions without_list = sites.options(1);
  without_list.member.initial_witnesses.clear();
  REQUIRE(initialise(sites.options(0)));
  REQUIRE(initialise(without_list));

  sites.start(0);
  sites.start(1);

  CHECK_FALSE(sites.log(0).mention("other_witnesses: "));
  CHECK(sites.log(1).mention("other_witnesses: "));
  wait_until([&] { return sites.log(0).mention("their --initial-witnesses"); });
  wait_until([&] { return sites.log(1).mention("their --initial-witnesses"); });
}

TEST_CASE("A restart needs no --initial-witnesses") {
  Sites sites(3, {"m2"});
  LaunchOptions options = sites.options(2);
  REQUIRE(initialise(options));
  options.member.initial_witnesses.clear();

  CHECK(refusal(sites.start(2, options)) == "accepted");
  CHECK_FALSE(sites.log(2).mention("other_"));
}

TEST_CASE("A witness that has lost its data directory is refused") {
  Sites sites(3, {"m2"});
  sites.found();
  sites.stop(2);
  LaunchOptions wiped = sites.options(2);
  wiped.member.data_dir = "/empty";
  wiped.member.initial_cluster_state =
      GENERATE(config::ClusterState::new_cluster, config::ClusterState::existing);
  sites.stop(1);  // It may not have applied the witness's description yet.

  CHECK_THAT(refusal(sites.start(2, wiped)), Catch::Contains("has already been bootstrapped"));
}

TEST_CASE("A witness says why it writes no backup") {
  Sites sites(3, {"m2"});
  LaunchOptions options = sites.options(2);
  options.member.backup_file = "backup";
  REQUIRE(sites.start(2, options));
  std::promise<std::string> done;

  const auto task = async_backup(
      sites.node(2), "backup", {&sites.disk(2)}, [&](const Result<BackupInfo>& written) {
        done.set_value(refusal(written));
      });

  CHECK_THAT(test::get(done.get_future()), Catch::StartsWith("this member is a witness"));
  CHECK(sites.log(2).mention("--backup-file has no effect"));
}

TEST_CASE("A host refuses the witness options and the directory of a witness") {
  Sites sites(3, {"m2"});
  REQUIRE(initialise(sites.options(2)));
  const std::string before = identity_text(sites.disk(2));
  LaunchOptions plain = sites.data_options(2);
  plain.member.initial_witnesses.clear();

  CHECK_THAT(host_refusal(sites, sites.options(2)),
             Catch::StartsWith("--witness cannot be used with a host"));
  CHECK_THAT(host_refusal(sites, sites.options(0)),
             Catch::StartsWith("--initial-witnesses m2 cannot be used with a host"));
  CHECK_THAT(host_refusal(sites, plain), Catch::Contains("belongs to a witness"));
  CHECK(identity_text(sites.disk(2)) == before);
}

}  // namespace raftkit::launch_witness_test
