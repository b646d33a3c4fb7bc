// What the members of a replaced cluster do when they meet its successor.
#include <atomic>
#include <filesystem>
#include <future>
#include <thread>
#include <vector>

#include "base/heritage.hpp"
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

  /// Stops all members, and recovers member 0.
  LaunchOptions recover() {
    for (std::size_t each = 0; each < 3; ++each)
      stop(each);
    LaunchOptions options = member(0);
    options.member.force_new_cluster = true;
    ask(start(0, options), "a");
    return options;
  }
  void restore_all() {
    for (std::size_t each = 0; each < 3; ++each) {
      stop(each);
      std::filesystem::remove_all(places.directory(each));
    }
    std::vector<std::future<Result<Service>>> starts;
    for (std::size_t each = 0; each < 3; ++each) {
      LaunchOptions options = member(each);
      options.member.initial_backup = backup;
      starts.push_back(
          std::async(std::launch::async, [options] { return Service::start(options); }));
      // The last one asks the others while they listen.
      std::this_thread::sleep_for(std::chrono::milliseconds(200));
    }
    for (std::size_t each = 0; each < 3; ++each)
      adopt(each, must(starts.at(each).get()));
    for (std::size_t each = 0; each < 3; ++each)
      wait_until([&] { return must((*this)[each].status()).published; });
  }
  void await_verdict(std::size_t number) {
    wait_until([&] {
      const auto status = (*this)[number].status();
      return !status || status->failure == Errc::history_mismatch;
    });
  }
  void withdraw(std::size_t number) {
    stop(number);
    LaunchOptions options = member(number);
    options.member.withdraw_verdict = true;
    start(number, options);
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

  cluster.withdraw(1);
  cluster.withdraw(2);
  CHECK(ask(cluster[1], "a") == "3");
}

TEST_CASE("After a mistaken recovery both sides stop, and the majority goes on with its writes") {
  Source cluster;
  cluster.recover();
  cluster.stop(0);
  cluster.start(1);
  CHECK(ask(cluster.start(2), "a") == "2");
  CHECK(ask(cluster[1], "a") == "3");

  cluster.start(0);

  for (std::size_t each = 0; each < 3; ++each)
    cluster.await_verdict(each);
  // The recovered member may run on, because it accuses no other history while it has a verdict.
  cluster.stop(0);
  CHECK(must(cluster.start(0).status()).has_verdict);
  cluster.withdraw(1);
  cluster.withdraw(2);
  CHECK(ask(cluster[2], "a") == "4");
}

TEST_CASE("A second successor is refused while the first one answers") {
  Source cluster;
  cluster.recover();
  LaunchOptions second = cluster.member(1);
  SECTION("a recovery") {
    second.member.force_new_cluster = true;
    second.may_split_cluster = GENERATE(false, true);
  }
  SECTION("a restore") {
    second = cluster.restored(1);
  }
  SECTION("a restore that was prepared offline") {
    second = cluster.restored(1);
    must(initialise(second));
  }

  CHECK_THAT(message_of(Service::start(second)),
             Catch::Contains("restored already") && Catch::Contains(cluster.places.url(0)));

  cluster.stop(0);
  CHECK(ask(cluster.start(1, second), "a") == "2");
}

TEST_CASE("The same backup can be restored twice, and replaces its source both times") {
  Source cluster;
  for (std::size_t each = 0; each < 3; ++each)
    cluster.stop(each);
  const LaunchOptions restored = cluster.restored(0);
  CHECK(ask(cluster.start(0, restored), "a") == "2");
  cluster.stop(0);
  std::filesystem::remove_all(restored.member.data_dir);

  CHECK(ask(cluster.start(0, restored), "a") == "2");
  cluster.start(1);
  cluster.await_verdict(1);
  CHECK(ask(cluster[0], "a") == "3");
}

TEST_CASE("A member that joins a successor, and its backup, know what it has replaced") {
  Source cluster;
  cluster.recover();
  must(cluster[0].add_learner(cluster.places.url(3)));
  CHECK(ask(cluster.start(3), "a") == "3");
  wait_until([&] { return must(cluster[3].status()).published; });

  const Membership saved = *must(cluster[3].backup(cluster.backup)).meta.membership;
  const auto joined = base::Heritage::parse(
      saved.find(cluster[3].self().id)->attributes.at(base::kHeritageAttribute));
  CHECK(joined.predecessors.size() == 3);
  CHECK(joined.origins == std::vector{cluster[0].self().store.value});
}

TEST_CASE("A backup replaces one of its own cluster, and none of another") {
  Source cluster;
  must(cluster[1].backup(cluster.backup));
  CHECK(ask(cluster.start(3, cluster.restored(3)), "a") == "2");

  CHECK_THAT(message_of(cluster[3].backup(cluster.backup)), Catch::Contains("another cluster"));

  std::filesystem::rename(cluster.backup, cluster.backup + ".old");
  must(cluster[3].backup(cluster.backup));
}

TEST_CASE("A cluster calls its removed lone founder, which founds only with another token") {
  Services cluster(1);
  const NodeId founder = cluster.start(0).self().id;
  must_change([&] { return cluster[0].add_learner(cluster.places.url(1)); });
  const NodeId added = cluster.start(1).self().id;
  wait_until([&] { return cluster[0].promote(added).has_value(); });
  must_change([&] { return cluster[1].remove(founder); });
  cluster.stop(0);
  std::filesystem::remove_all(cluster.places.directory(0));
  if (GENERATE(false, true)) {
    cluster.stop(1);
    LaunchOptions recovered = cluster.member(1);
    recovered.member.force_new_cluster = true;
    cluster.start(1, recovered);
  }
  CHECK(ask(cluster[1], "a") == "1");

  LaunchOptions empty = cluster.member(0);
  CHECK_THAT(message_of(Service::start(empty)), Catch::Contains(cluster.places.url(1)));

  empty.member.initial_cluster_token = "another";
  CHECK(ask(cluster.start(0, empty), "a") == "1");
  CHECK(ask(cluster[1], "a") == "2");
}

TEST_CASE("A start that may split a quorum leaves that quorum serving") {
  Source cluster;
  if (GENERATE(false, true)) cluster.restore_all();
  cluster.stop(0);
  LaunchOptions options = cluster.member(0);
  options.member.force_new_cluster = options.may_split_cluster = true;
  CHECK(ask(cluster.start(0, options), "a") == "2");

  // A member calls its peers when it starts, long before it can commit.
  cluster.stop(1);
  CHECK(ask(cluster.start(1), "a") == "2");
  CHECK_FALSE(must(cluster[1].status()).has_verdict);
}

TEST_CASE("A forced copy of a sole member is refused while its original runs") {
  Services cluster(1);
  CHECK(ask(cluster.start(0), "a") == "1");
  cluster.stop(0);
  std::filesystem::copy(cluster.places.directory(0),
                        cluster.places.directory(1),
                        std::filesystem::copy_options::recursive);
  cluster.start(0);
  LaunchOptions copy = cluster.member(1);
  copy.member.force_new_cluster = true;

  CHECK_THAT(message_of(Service::start(copy)), Catch::Contains(cluster.places.url(0)));

  cluster.stop(0);
  CHECK(ask(cluster.start(1, copy), "a") == "2");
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
  cluster.restore_all();
  CHECK(ask(cluster[0], "a") == "2");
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
