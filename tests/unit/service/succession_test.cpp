// What the members of a replaced cluster do when they meet its successor.
#include <atomic>
#include <filesystem>
#include <future>
#include <thread>
#include <vector>

#include "unit/service/services.hpp"

namespace raftkit::test::member_succession {

namespace {

/// Three members with a count of 1 and a backup of that.
struct Source : Services {
  Source() : Services(3) {
    start_founders();
    for (std::size_t each = 0; each < 3; ++each)
      wait_until([&] { return must((*this)[each].status()).published; });
    CHECK(ask((*this)[0], "a") == "1");
    must((*this)[0].backup(backup));
  }

  /// Returns the options of a cluster of one that starts from the backup at a member's URL.
  [[nodiscard]] LaunchOptions restored(std::size_t number) const {
    LaunchOptions options = member(number);
    options.member.data_dir = places.root / "restored";
    options.member.initial_join.clear();
    options.member.initial_cluster = options.member.name + "=" + places.url(number);
    options.member.initial_cluster_token = "restored";
    options.member.initial_backup = backup;
    return options;
  }

  std::string backup = places.root / "backup";
};

}  // namespace

TEST_CASE("Old members stop when they call their successor, and go on if that is given up") {
  Source cluster;
  cluster.stop(0);
  CHECK(ask(cluster[1], "a") == "2");
  cluster.stop(1);
  cluster.stop(2);
  LaunchOptions successor = cluster.member(0);
  SECTION("a recovery") {
    successor.member.force_new_cluster = true;
  }
  SECTION("a restore") {
    successor = cluster.restored(0);
  }
  CHECK(ask(cluster.start(0, successor), "a") == "2");

  for (const std::size_t each : {1U, 2U}) {
    std::atomic<bool> has_failed = false;
    const auto on_failure = [&](const Error& error) {
      has_failed = error.message().contains("--withdraw-verdict");
    };
    cluster.start(each, cluster.member(each), {.on_failure = on_failure});
    wait_until([&] { return has_failed.load(); });
    cluster.stop(each);
  }
  CHECK(ask(cluster[0], "a") == "3");

  // The verdict outlasts the successor.
  cluster.stop(0);
  for (const std::size_t each : {1U, 2U})
    CHECK(must(cluster.start(each).status()).has_verdict);
  CHECK_FALSE(cluster[1].read_index({.timeout = std::chrono::seconds(1)}).has_value());

  for (const std::size_t each : {1U, 2U}) {
    cluster.stop(each);
    LaunchOptions options = cluster.member(each);
    options.member.withdraw_verdict = true;
    cluster.start(each, options);
  }
  CHECK(ask(cluster[1], "a") == "3");
}

TEST_CASE("A start that may split a quorum replaces nobody") {
  Source cluster;
  cluster.stop(0);
  LaunchOptions options = cluster.member(0);
  options.member.force_new_cluster = options.may_split_cluster = true;
  CHECK(ask(cluster.start(0, options), "a") == "2");

  // A member calls its peers when it starts, long before it can commit.
  cluster.stop(1);
  CHECK(ask(cluster.start(1), "a") == "2");
  CHECK_FALSE(must(cluster[1].status()).has_verdict);
}

TEST_CASE("A restore beside a quorum of its source needs peer URLs of its own") {
  Source cluster;
  cluster.stop(0);

  CHECK_THAT(message_of(Service::start(cluster.restored(0))),
             Catch::Contains(cluster.places.url(1)) && Catch::Contains("other peer URLs"));

  CHECK(ask(cluster.start(3, cluster.restored(3)), "a") == "2");
  // The source may even call the trial.
  must(cluster[1].add_learner(cluster.places.url(3)));
  cluster.stop(2);
  CHECK(ask(cluster.start(2), "a") == "2");
  CHECK_FALSE(must(cluster[2].status()).has_verdict);
}

TEST_CASE("The founders of one restore do not take each other for its source") {
  Source cluster;
  for (std::size_t each = 0; each < 3; ++each) {
    cluster.stop(each);
    std::filesystem::remove_all(cluster.places.directory(each));
  }

  std::vector<std::future<Result<Service>>> starts;
  for (std::size_t each = 0; each < 3; ++each) {
    LaunchOptions options = cluster.member(each);
    options.member.initial_backup = cluster.backup;
    starts.push_back(std::async(std::launch::async, [options] { return Service::start(options); }));
    // The last one asks the others while they listen.
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
  }

  std::vector<Service> restored;
  restored.reserve(starts.size());
  for (auto& each : starts)
    restored.push_back(must(each.get()));
  CHECK(ask(restored.front(), "a") == "2");
}

TEST_CASE("A restore finds a quorum of members that its backup does not know") {
  Services cluster(1);
  LaunchOptions restored = cluster.member(0);
  restored.member.data_dir = cluster.places.root / "restored";
  restored.member.initial_cluster_token = "restored";
  restored.member.initial_backup = cluster.places.root / "backup";
  cluster.start(0);
  wait_until([&] { return must(cluster[0].status()).published; });
  must(cluster[0].backup(restored.member.initial_backup));
  for (const std::size_t each : {1U, 2U}) {
    must_change([&] { return cluster[0].add_learner(cluster.places.url(each)); });
    const NodeId added = cluster.start(each).self().id;
    wait_until([&] { return cluster[0].promote(added).has_value(); });
  }
  CHECK(ask(cluster[1], "a") == "1");
  CHECK(ask(cluster[2], "a") == "2");
  cluster.stop(0);

  CHECK_THAT(message_of(Service::start(restored)), Catch::Contains("other peer URLs"));
  CHECK(ask(cluster[1], "a") == "3");
}

}  // namespace raftkit::test::member_succession
