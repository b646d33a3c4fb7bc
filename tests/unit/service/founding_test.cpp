// Who founds a cluster of members, and whose data a directory holds.
#include <filesystem>

#include "assembly/forced_cluster.hpp"
#include "unit/service/services.hpp"

namespace raftkit::test::member_founding {

namespace {

LaunchOptions named(const Services& cluster, const std::string& program) {
  LaunchOptions options = cluster.member(0);
  options.member.program_name = program;
  return options;
}

/// Leaves member 0 of three stopped, with a count of 2 and a planned recovery.
void plan_recovery(Services& cluster) {
  cluster.start_founders();
  CHECK(ask(cluster[0], "a") == "1");
  const std::size_t leader = cluster.await_leader();
  if (leader != 0) must(cluster[0].request_leadership());
  CHECK(ask(cluster[0], "a") == "2");
  cluster.stop(1);
  cluster.stop(2);
  const Index last = must(cluster[0].status()).last;
  cluster.stop(0);
  must(assembly::plan_recovery(storage::posix_disk(), cluster.places.directory(0), last));
}

}  // namespace

TEST_CASE("Two of three founders wait for the third") {
  Services cluster(3);

  cluster.start(0);
  cluster.start(1);
  // This is five election timeouts.
  CHECK_FALSE(cluster[0].read_index({.timeout = std::chrono::milliseconds(1'500)}).has_value());

  cluster.start(2);
  CHECK(ask(cluster[0], "a") == "1");

  cluster.stop(2);
  cluster.stop(1);
  cluster.start(1);
  CHECK(ask(cluster[0], "a") == "2");
}

TEST_CASE("A planned recovery is dropped if the quorum has returned") {
  Services cluster(3);
  plan_recovery(cluster);
  cluster.start(1);
  cluster.start(2);
  CHECK(ask(cluster[1], "a") == "3");

  CHECK(ask(cluster.start(0), "a") == "4");
  CHECK(must(cluster[0].status()).membership->voters.size() == 3);
}

TEST_CASE("A rebuilt founder does not found beside the recovered member") {
  Services cluster(3);
  plan_recovery(cluster);
  CHECK(ask(cluster.start(0), "a") == "3");
  std::filesystem::remove_all(cluster.places.directory(1));

  CHECK_THAT(message_of(Service::start(cluster.member(1))),
             Catch::Contains(cluster.places.url(0)) && Catch::Contains("--initial-join"));

  const LaunchOptions joining = [&] {
    LaunchOptions options = cluster.member(1);
    options.member.initial_cluster = config::MemberOptions().initial_cluster;
    options.member.initial_join = config::parse_url_list(cluster.places.url(0)).value();
    return options;
  }();
  must(cluster[0].add_learner(cluster.places.url(1)));
  CHECK(ask(cluster.start(1, joining), "a") == "4");
}

TEST_CASE("A directory with data refuses another program until that takes the old name") {
  Services cluster(1);
  const std::string record = cluster.places.directory(0) + "/member/program";
  CHECK(ask(cluster.start(0, named(cluster, "orders")), "a") == "1");
  cluster.stop(0);

  CHECK_THAT(message_of(Service::start(named(cluster, "billing"))),
             Catch::Contains("--program-name=\"orders\"") && Catch::Contains(record));
  CHECK(ask(cluster.start(0, named(cluster, "orders")), "a") == "2");
  cluster.stop(0);

  // So is a directory of 0.8.0. A start that fails does not claim it.
  std::filesystem::remove(record);
  LaunchOptions failing = named(cluster, "notes");
  failing.state_machine = [](const auto&) -> Result<std::unique_ptr<StateMachine>> {
    return Errc::io_error;
  };
  CHECK_FALSE(Service::start(failing).has_value());
  CHECK(ask(cluster.start(0, named(cluster, "billing")), "a") == "3");
  wait_until([&] { return std::filesystem::exists(record); });
  cluster.stop(0);
  CHECK_THAT(message_of(Service::start(named(cluster, "orders"))), Catch::Contains("billing"));
}

TEST_CASE("A directory without data takes any program") {
  Services cluster(3);
  cluster.start(0, named(cluster, "orders"));
  cluster.stop(0);

  CHECK(Service::start(named(cluster, "billing")).has_value());
}

}  // namespace raftkit::test::member_founding
