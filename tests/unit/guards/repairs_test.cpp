// Damage, comparisons and repairs, on each way to start a member.
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include "support/printing.hpp"
#include "unit/guards/deployment.hpp"

namespace raftkit::test::guards::repairs {

namespace {

using boost::asio::use_future;
using Catch::Contains;

constexpr std::chrono::milliseconds kOften{50};

/// Counts its commands.
class Tally final : public StateMachine {
 public:
  explicit Tally(std::uint32_t version = 1) : version_(version) {}

  void apply(std::span<const Command> commands,
             EntryId /*last*/,
             std::span<Bytes> /*results*/) override {
    if (is_spoiled && !commands.empty()) throw StateDamaged("tally.db has a wrong checksum");
    count += commands.size();
  }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return make_snapshot_source(meta, Bytes::copy_of(std::to_string(count) + " is the tally"));
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& /*meta*/) override {
    return make_snapshot_sink([this](const std::string& content) {
      count = std::stoull(content);
      is_spoiled = false;
      return Result<void>();
    });
  }
  [[nodiscard]] std::uint32_t digest_version() const override { return version_; }

  std::atomic<std::uint64_t> count = 0;
  std::atomic<bool> is_spoiled = false;

 private:
  std::uint32_t version_;
};

auto every_path() {
  return Catch::Generators::values({Path::node, Path::launch, Path::host, Path::launch_host});
}
auto node_and_host() {
  return Catch::Generators::values({Path::node, Path::host});
}

/// A group in which all members have applied one command.
struct Tallies : Deployment {
  explicit Tallies(Path path, Setup given = {}) : Deployment(path), setup(std::move(given)) {
    setup.machine = [] { return std::make_unique<Tally>(); };
    found(setup);
    REQUIRE(commits(0, "the first command"));
    for (std::size_t member = 0; member < (setup.has_witness ? 2 : setup.founders); ++member)
      REQUIRE(read(member) > 0);
  }

  Tally& tally(std::size_t member) { return dynamic_cast<Tally&>(node(member).state_machine()); }
  error_code read_error(std::size_t member) {
    return outcome_of([&](auto done) { node(member).async_read_index(done); });
  }
  /// Waits until the member serves.
  std::uint64_t read(std::size_t member) {
    REQUIRE(eventually([&] { return !read_error(member); }));
    return tally(member).count;
  }
  bool becomes(std::size_t member, ReplicaHealth health) {
    return eventually([&] { return node(member).status().health == health; });
  }
  bool logs(std::size_t member, const char* event) {
    return eventually([&] { return log(member).has(event); });
  }
  /// An election may end an attempt.
  DigestComparison compare(std::size_t member, std::size_t answers) {
    REQUIRE(eventually([&] {
      if (outcome_of([&](auto done) {
            node(member).async_compare([this, done](error_code code, DigestComparison result) {
              compared = std::move(result);
              done(code);
            });
          }))
        return false;
      return compared.agreeing.size() + compared.differing.size() == answers;
    }));
    return compared;
  }
  std::size_t leader() {
    std::size_t member = 0;
    REQUIRE(eventually([&] { return node(++member % 3).status().role == Role::leader; }));
    return member % 3;
  }

  /// Damages the member's files that contain `text`.
  void damage(std::size_t member, const std::string& text, std::string_view how) {
    std::size_t files = 0;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(directory(member))) {
      std::fstream file(entry.path());
      std::string front(std::size_t{64} << 10, '\0');
      file.read(front.data(), std::ssize(front));
      const std::size_t at = front.find(text);
      if (at == std::string::npos) continue;
      ++files;
      file.clear();
      if (how == "flip") file.seekp(static_cast<std::streamoff>(at)) << '?';
      if (how == "truncate") std::filesystem::resize_file(entry.path(), at);
      if (how == "delete") std::filesystem::remove(entry.path());
      break;
    }
    REQUIRE(files == 1);
  }

  Setup setup;
  DigestComparison compared;
};

void check_refusals(Tallies& group, std::size_t victim) {
  Node& node = group.node(victim);
  CHECK(group.propose(victim, "x") == Errc::damaged);
  CHECK(group.read_error(victim) == Errc::damaged);
  CHECK(outcome_of([&](auto done) {
          node.async_read_local([](const ReadPosition&) { return 0; }, done);
        }) == Errc::damaged);
  CHECK(outcome_of([&](auto done) { node.async_capture(done); }) == Errc::damaged);
}

}  // namespace

TEST_CASE("A leader whose state is damaged gets that of another member", "[repairs]") {
  const Path path = GENERATE(every_path());
  Tallies group(path, {.has_witness = GENERATE(false, true)});
  const std::size_t victim = group.leader();
  const std::size_t other = victim == 0 ? 1 : 0;
  group.tally(victim).count = 1000;
  group.tally(victim).is_spoiled = true;

  REQUIRE(group.commits(other, "more"));

  REQUIRE(group.logs(victim, "repaired"));
  CHECK(group.read(victim) == group.read(other));
  REQUIRE(group.start(victim, group.setup));
  CHECK(group.read(victim) == group.read(other));
}

TEST_CASE("A damaged snapshot is replaced, whether the member runs or not", "[repairs]") {
  const bool is_running = GENERATE(false, true);
  Tallies group(GENERATE(node_and_host()),
                {.health = {.check_interval = kOften * (is_running ? 1 : 0)}});
  group.node(0).async_snapshot(use_future).get();
  if (!is_running) group.stop(0);

  group.damage(0, "is the tally", GENERATE("flip", "truncate", "delete"));

  if (is_running) REQUIRE(group.logs(0, "snapshot_damaged"));
  REQUIRE(group.start(0, group.setup));
  CHECK(group.read(0) == group.read(1));
  CHECK(group.log(0).has("repaired") == !is_running);
}

TEST_CASE("A running member leaves damage in its log behind", "[repairs]") {
  Tallies group(GENERATE(node_and_host()), {.founders = 1, .health = {.check_interval = kOften}});
  group.damage(0, "the first command", GENERATE("flip", "delete"));

  REQUIRE(group.logs(0, "log_repaired"));
  const NodeStatus before = group.node(0).status();
  REQUIRE(group.start(0, group.setup));
  CHECK(group.node(0).status().last >= before.last);
  CHECK(group.read(0) == 1);
}

TEST_CASE("A leader that meets damage when it reads for a follower goes on", "[repairs]") {
  Tallies group(GENERATE(node_and_host()),
                {.tune = [](NodeOptions& node) { node.log_window_bytes = 0; }});
  group.stop(2);
  REQUIRE((group.commits(0, "the missed command") && group.commits(1, "more")));
  const std::uint64_t count = group.read(0);
  group.damage(0, "the missed command", "flip");
  group.damage(1, "the missed command", "flip");

  REQUIRE(group.start(2, group.setup));

  CHECK(group.read(2) == count);
  CHECK(eventually(
      [&] { return group.log(0).has("log_repaired") || group.log(1).has("log_repaired"); }));
}

TEST_CASE("A replica that the majority contradicts serves nothing until it is told to repair",
          "[repairs]") {
  Tallies group(GENERATE(every_path()));
  const std::size_t victim = group.leader();
  const std::size_t other = victim == 0 ? 1 : 0;
  CHECK(group.compare(other, 3).differing.empty());
  group.tally(victim).count = 1000;
  group.node(victim).async_snapshot(use_future).get();

  CHECK(group.compare(other, 3).differing == std::vector{group.node(victim).status().id});

  REQUIRE(group.becomes(victim, ReplicaHealth::suspended));
  CHECK(eventually([&] { return group.leader() != victim; }));
  REQUIRE(group.commits(other, "more"));
  check_refusals(group, victim);
  CHECK(group.tally(victim).count == 1000);

  REQUIRE(group.start(victim, group.setup));
  REQUIRE(group.becomes(victim, ReplicaHealth::suspended));
  group.node(victim).repair();
  CHECK(group.read(victim) == group.read(other));
  REQUIRE(group.start(victim, group.setup));
  CHECK(group.read(victim) == group.read(other));
}

TEST_CASE("Without a majority all replicas serve on, and nothing is repaired unasked",
          "[repairs]") {
  Tallies group(GENERATE(node_and_host()));
  group.tally(0).count = 29;
  group.tally(1).count = 72;
  group.tally(2).count = 85;

  CHECK(group.compare(0, 3).is_disputed());
  CHECK((group.read(0) == 29 && group.read(1) == 72 && group.read(2) == 85));
  group.node(0).repair_damage("a wrong checksum");
  REQUIRE(group.becomes(0, ReplicaHealth::suspended));

  group.node(0).repair();
  CHECK(group.logs(0, "repair_refused"));
  group.node(0).repair(group.node(2).status().id);
  CHECK(group.read(0) == 85);
  CHECK(group.compare(0, 3).is_disputed());  // The copy is no second vote.
  group.node(1).repair(group.node(2).status().id);
  CHECK(eventually([&] { return group.tally(1).count == 85; }));
}

TEST_CASE("A repair whose named source sends nothing can be given another source", "[repairs]") {
  Tallies group(GENERATE(node_and_host()));
  group.tally(0).count = 29;
  group.tally(1).count = 72;
  REQUIRE(group.compare(0, 3).is_disputed());
  group.node(0).repair_damage("a wrong checksum");
  REQUIRE(group.becomes(0, ReplicaHealth::suspended));
  const NodeId silent = group.node(2).status().id;
  group.stop(2);

  group.node(0).repair(silent);
  REQUIRE(group.logs(0, "repair_waits"));
  group.node(0).repair(group.node(1).status().id);

  CHECK(group.read(0) == 72);
}

TEST_CASE("A repair copies no state that the other members dispute", "[repairs]") {
  Tallies group(GENERATE(node_and_host()));
  group.tally(0).count += 1000;

  group.node(2).repair_damage("a wrong checksum");

  REQUIRE(group.becomes(2, ReplicaHealth::suspended));
  CHECK_FALSE(group.log(2).has("repair_installing"));
  CHECK(group.read(1) < 1000);
  group.node(2).repair(group.node(1).status().id);
  CHECK(group.read(2) < 1000);
}

TEST_CASE("A repair that began without a leader still compares its sources", "[repairs]") {
  const auto impatient = [](NodeOptions& options) { options.request_timeout = 10 * kOften; };
  Tallies group(Path::node);
  group.stop(0);
  group.stop(1);
  Setup alone = group.setup;
  alone.tune = impatient;
  REQUIRE(group.start(2, alone));
  group.node(2).repair_damage("a wrong checksum");
  REQUIRE(group.logs(2, "repair_waits"));

  REQUIRE(group.start(0, group.setup));

  REQUIRE(group.logs(2, "repair_installing"));
  CHECK(group.node(2).status().comparison != nullptr);
}

TEST_CASE("A copy does not help its origin to outvote another member", "[repairs]") {
  Tallies group(GENERATE(node_and_host()));
  const NodeId copy = group.node(2).status().id;
  const auto is_known_as_copy = [&] {
    return group.node(0).status().membership->find(copy)->attributes.contains("raftkit_copy_of");
  };
  group.tally(0).count += 1000;
  group.stop(1);
  group.node(2).repair_damage("a wrong checksum");
  REQUIRE(group.logs(2, "repaired"));
  REQUIRE(eventually(is_known_as_copy));
  group.stop(2);  // It must remember that.
  REQUIRE(group.start(2, group.setup));
  REQUIRE(group.start(1, group.setup));
  REQUIRE(group.read(2) > 1000);

  CHECK(group.compare(0, 3).is_disputed());
  CHECK(group.read(1) < 1000);

  group.tally(1).count += 1000;
  CHECK(group.compare(0, 3).has_majority);
  CHECK(eventually([&] { return !is_known_as_copy(); }));
  group.tally(1).count += 1000;
  CHECK(group.compare(0, 3).differing == std::vector{group.node(1).status().id});
}

TEST_CASE("A witness does not decide between two data members", "[repairs]") {
  Tallies group(GENERATE(node_and_host()),
                {.has_witness = true, .health = {.check_interval = kOften}});
  group.tally(0).count = 1000;
  REQUIRE(group.commits(1, "more"));

  REQUIRE(group.logs(0, "digests_disputed"));
  CHECK(group.read(0) > group.read(1));
  group.node(0).repair();
  REQUIRE(group.logs(0, "repaired"));
  CHECK(group.read(0) == group.read(1));
}

TEST_CASE("A leader keeps its disputed state while the source needs its snapshot", "[repairs]") {
  Tallies group(GENERATE(node_and_host()), {.has_witness = true});
  group.tally(0).count = 1000;
  REQUIRE(group.compare(0, 2).is_disputed());
  group.stop(1);
  REQUIRE(group.commits(0, "more"));
  group.node(0).async_snapshot(use_future).get();

  group.node(0).repair();

  CHECK(group.logs(0, "repair_refused"));
  CHECK(group.read(0) > 1000);
}

TEST_CASE("Digests of different versions are not compared", "[repairs]") {
  Tallies group(Path::node);
  const std::uint32_t version = GENERATE(0U, 2U);
  REQUIRE(group.start(2, {.machine = [version] { return std::make_unique<Tally>(version); }}));
  group.tally(2).count += group.read(2);

  CHECK(group.compare(0, 2).differing.empty());
  group.node(2).repair();
  CHECK(group.logs(2, "repair_refused"));
}

TEST_CASE("A group whose copies are all damaged serves nothing, and says so", "[repairs]") {
  Tallies group(Path::host, {.has_witness = true});
  group.tally(0).is_spoiled = true;
  group.tally(1).is_spoiled = true;
  CHECK(eventually([&] { return group.propose(0, "more") == Errc::damaged; }));

  CHECK(group.logs(0, "repair_waits"));
  CHECK_FALSE(group.log(0).has("snapshot_receive"));
  CHECK(group.read_error(1) == Errc::damaged);
}

TEST_CASE("A replica that may keep serving does so until another state has arrived", "[repairs]") {
  Tallies group(GENERATE(node_and_host()), {.has_witness = true});
  group.stop(1);
  REQUIRE(group.commits(0, "the second command"));

  group.node(0).repair_damage("a wrong checksum", UntilRepaired::keep_serving);
  REQUIRE(group.logs(0, "repair_waits"));
  CHECK(group.commits(0, "the third command"));
  CHECK(group.node(0).async_snapshot(use_future).get() > Index{0});
  const std::uint64_t count = group.read(0);

  REQUIRE(group.start(1, group.setup));
  CHECK(group.logs(0, "repaired"));
  CHECK(group.read(0) == count);
}

TEST_CASE("An application can end only a repair during which it has kept serving", "[repairs]") {
  Tallies group(Path::node, {.has_witness = true});
  group.stop(1);
  group.node(0).repair_damage("a wrong checksum", UntilRepaired::keep_serving);
  REQUIRE(group.logs(0, "repair_started"));
  group.node(0).report_intact();
  CHECK(group.logs(0, "repaired"));

  group.node(0).repair_damage("a wrong checksum");
  REQUIRE(group.becomes(0, ReplicaHealth::repairing));
  group.node(0).report_intact();
  CHECK(group.read_error(0) == Errc::damaged);
}

TEST_CASE("A replica that keeps serving stops when a command needs the damaged data", "[repairs]") {
  Tallies group(Path::node, {.has_witness = true, .health = {.max_repairs = 1}});
  group.stop(1);
  group.node(0).repair_damage("a wrong checksum", UntilRepaired::keep_serving);
  REQUIRE(group.logs(0, "repair_started"));

  group.tally(0).is_spoiled = true;
  CHECK(eventually([&] { return group.propose(0, "more") == Errc::damaged; }));

  REQUIRE(group.start(1, group.setup));
  CHECK(group.logs(0, "repaired"));
}

TEST_CASE("A source that learns of its own damage does not send what it was about to",
          "[repairs]") {
  Tallies group(Path::node, {.has_witness = true});
  group.node(1).async_snapshot(use_future).get();
  std::promise<bool> release;
  group.node(1).async_read_local(
      [held = release.get_future().share()](const ReadPosition&) { return held.get(); },
      [](error_code, bool) {});
  group.node(0).repair_damage("a wrong checksum");
  REQUIRE(group.logs(0, "repair_waits"));

  group.node(1).repair_damage("a wrong checksum");
  REQUIRE(group.becomes(1, ReplicaHealth::repairing));
  release.set_value(true);
  group.stop(1);

  CHECK_FALSE(group.log(1).has("snapshot_send"));
}

TEST_CASE("Damage stops a member that must not repair, or not again, or has no source",
          "[repairs]") {
  const auto [founders, max_repairs, remedy] =
      GENERATE(table<std::size_t, std::uint32_t, std::string>(
          {{3, 0, ""}, {3, 1, "the disk"}, {1, 3, "restore a backup"}}));
  Tallies group(GENERATE(node_and_host()),
                {.founders = founders, .health = {.max_repairs = max_repairs}});
  if (max_repairs == 1) {
    CHECK(outcome_of([&](auto done) {
            group.node(0).async_read_local(
                [](const ReadPosition&) -> int { throw StateDamaged("first"); }, done);
          }) == Errc::damaged);
    REQUIRE(group.logs(0, "repaired"));
  }

  group.node(0).repair_damage("tally.db is damaged");

  CHECK(group.failure(0) == Errc::corrupt_data);
  CHECK_THAT(group.failure(0).message(), Contains("tally.db") && Contains(remedy));
}

}  // namespace raftkit::test::guards::repairs
