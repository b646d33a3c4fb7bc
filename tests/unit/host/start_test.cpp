// Creating a host, and starting and erasing its groups.
#include <algorithm>

#include <catch2/catch.hpp>

#include "support/printing.hpp"
#include "unit/host/hosts.hpp"

namespace raftkit::test::start_test {

using Groups = std::vector<GroupId>;

Error refusal(Hosts& hosts, const HostOptions& options, HostParts parts) {
  return Host::create(hosts.context().get_executor(), options, std::move(parts)).error();
}

/// Returns the options of a founder whose group begins with `text`.
GroupOptions seeded(GroupOptions options, const std::string& text) {
  options.seed = [text]() -> Result<Seed> {
    return Seed{[text](StateMachine& machine, const SnapshotMeta&) -> Result<std::string> {
      dynamic_cast<TextMachine&>(machine).set(text);
      return text;
    }};
  };
  return options;
}

// --- the host

TEST_CASE("A host names the option that is out of bounds, and its value", "[host]") {
  using Case = std::pair<std::string, std::function<void(HostOptions&)>>;
  const std::vector<Case> cases{
      {"apply_threads = 0", [](HostOptions& host) { host.apply_threads = 0; }},
      {"apply_threads = 257", [](HostOptions& host) { host.apply_threads = 257; }},
      {"max_log_bytes = 1048575", [](HostOptions& host) { host.max_log_bytes = (1 << 20) - 1; }},
      {"max_held_bytes = 1048575", [](HostOptions& host) { host.max_held_bytes = (1 << 20) - 1; }},
      {"max_groups = 0", [](HostOptions& host) { host.max_groups = 0; }},
      {"max_waking = 0", [](HostOptions& host) { host.max_waking = 0; }},
      {"max_snapshots = 0", [](HostOptions& host) { host.max_snapshots = 0; }},
      {"self.id", [](HostOptions& host) { host.self.id = {}; }},
      {"self.store", [](HostOptions& host) { host.self.store = {}; }},
      {"heartbeat_interval", [](HostOptions& host) { host.heartbeat_interval = {}; }},
      {"election_timeout", [](HostOptions& host) { host.election_timeout = {}; }}};
  Hosts hosts(0);

  for (const auto& [text, spoil] : cases) {
    HostOptions options = hosts.options(1);
    spoil(options);
    const Error error = refusal(hosts, options, hosts.parts(1));
    CHECK(error == Errc::invalid_option);
    CHECK_THAT(error.message(), Catch::Contains(text));
  }
}

TEST_CASE("A host needs a log, stores and a transport", "[host]") {
  Hosts hosts(0);
  HostParts parts = hosts.parts(1);
  const int missing = GENERATE(0, 1, 2, 3);
  if (missing == 0) parts.log = nullptr;
  if (missing == 1) parts.stores = nullptr;
  if (missing == 2) parts.transport = nullptr;
  if (missing == 3) parts.transport = [](const auto&) { return std::unique_ptr<Transport>(); };

  const auto refused = refusal(hosts, hosts.options(1), std::move(parts));
  CHECK(refused == Errc::invalid_argument);
}

class UnsharedLog final : public LogStorage {
 public:
  Result<std::optional<LoadedLog>> load(GroupId /*group*/) override { return Errc::io_error; }
  Result<void> write(std::span<const PersistBatch> /*batches*/) override { return Errc::io_error; }
  Result<std::vector<Entry>> read(const LogRange& /*range*/) override { return Errc::io_error; }
  Result<void> compact(GroupId /*group*/, const SnapshotMeta& /*meta*/, Index /*from*/) override {
    return Errc::io_error;
  }
};

TEST_CASE("A host refuses a log that cannot be shared", "[host]") {
  Hosts hosts(0);
  HostParts parts = hosts.parts(1);
  parts.log = std::make_unique<UnsharedLog>();

  const auto refused = refusal(hosts, hosts.options(1), std::move(parts));
  CHECK(refused == Errc::not_supported);
}

TEST_CASE("The founders of a group are sorted voters with only an ID and URLs", "[host]") {
  const MembershipPtr founders = founding_membership({Hosts::member(2), Hosts::member(1)});

  CHECK(founders->voters == std::vector{NodeId{1}, NodeId{2}});
  CHECK(founders->members.at(0) == Member{NodeId{1}, "", Hosts::member(1).peer_urls});
}

// --- starting

TEST_CASE("A restarted host lists its groups, and starts them with their data", "[host]") {
  Hosts hosts(1);
  hosts.found(9, {1});
  hosts.found(0, {1});
  REQUIRE_FALSE(hosts.commit(1, 9, "a"));

  hosts.restart_host(1);

  CHECK(hosts.host(1)->stored_groups() == Groups{GroupId{0}, GroupId{9}});
  const std::vector<bool> stored{hosts.host(1)->is_stored(GroupId{9}),
                                 hosts.host(1)->is_stored(GroupId{1})};
  CHECK(stored == std::vector{true, false});
  CHECK(hosts.host(1)->status().groups == 0);
  const auto options = GENERATE(true, false) ? hosts.stored(1) : hosts.founder(1, {1});
  REQUIRE_FALSE(hosts.start(1, 9, options));
  CHECK(hosts.reaches(1, 9, "a"));
}

TEST_CASE("A new replica is durable when its start completes, and starts share syncs", "[host]") {
  Hosts hosts(1);
  std::vector<Hosts::Started> starts(20);
  hosts.disk(1).writes.shut();

  for (std::uint64_t group = 0; group < starts.size(); ++group) {
    hosts.host(1)->async_start_group(
        GroupId{group}, hosts.founder(1, {1}), hosts.new_machine(), starts[group]);
  }
  hosts.await([&] { return hosts.disk(1).open_stores == 20 && hosts.disk(1).begins == 1; });
  hosts.pass_ticks(3);

  CHECK_FALSE(starts.front().has_come());
  hosts.disk(1).writes.open();
  CHECK(
      std::ranges::none_of(starts, [&](const auto& start) { return hosts.await(start).failed(); }));
  CHECK(hosts.disk(1).begins <= 3);
}

TEST_CASE("A group does not start twice, nor as another member", "[host]") {
  Hosts hosts(1);
  hosts.found(1, {1});

  CHECK(hosts.start(1, 1, hosts.stored(1)) == Errc::already_exists);
  CHECK_FALSE(hosts.commit(1, 1, "a"));
  hosts.stop(1, 1);
  CHECK(hosts.start(1, 1, hosts.joiner(1, NodeId{55})) == Errc::already_exists);
  CHECK_FALSE(hosts.start(1, 1, hosts.stored(1)));
}

TEST_CASE("A start with wrong options stores nothing, and can be repeated", "[host]") {
  Hosts hosts(1);
  GroupOptions options = hosts.founder(1, {1});
  const int wrong = GENERATE(range(0, 7));
  if (wrong == 0) options.node.election_timeout *= 2;
  if (wrong == 1) options.node.heartbeat_interval *= 2;
  if (wrong == 2) options.node.cluster = ClusterId{8};
  if (wrong == 3) options.node.self.store = StoreId{8};
  if (wrong == 4) options.node.max_command_bytes = 0;
  if (wrong == 5) options.node.self.id = NodeId{8};
  if (wrong == 6) options = hosts.founder(1, {2, 3});

  CHECK(hosts.start(1, 1, options) == Errc::invalid_option);
  CHECK(hosts.host(1)->stored_groups().empty());
  CHECK_FALSE(hosts.start(1, 1, hosts.founder(1, {1})));
}

TEST_CASE("A group that is not stored needs bootstrap or join, and cannot be forced", "[host]") {
  Hosts hosts(1);
  GroupOptions forced = hosts.founder(1, {1});
  forced.force_new_group = true;

  CHECK(hosts.start(1, 1, hosts.stored(1)) == Errc::not_found);
  CHECK(hosts.start(1, 1, forced) == Errc::not_found);
}

TEST_CASE("A start reports the errors of the stores and of a full disk", "[host]") {
  Hosts hosts(1);

  hosts.disk(1).can_open = false;
  CHECK(hosts.start(1, 1, hosts.founder(1, {1})) == Errc::io_error);
  hosts.disk(1).can_open = true;
  hosts.disk(1).write_error = Errc::out_of_space;
  CHECK(hosts.start(1, 1, hosts.founder(1, {1})) == Errc::out_of_space);
  CHECK(hosts.disk(1).open_stores == 0);
  hosts.disk(1).write_error = Errc{};
  CHECK_FALSE(hosts.start(1, 1, hosts.founder(1, {1})));
}

TEST_CASE("max_groups counts stored groups, and does not keep those from starting", "[host]") {
  Hosts hosts(1, [](HostOptions& options) { options.max_groups = 1; });
  hosts.found(1, {1});
  hosts.stop(1, 1);

  CHECK(hosts.start(1, 2, hosts.founder(1, {1})) == Errc::overloaded);
  REQUIRE_FALSE(hosts.start(1, 1, hosts.stored(1)));
  hosts.stop(1, 1);
  REQUIRE_FALSE(hosts.erase(1, 1));
  CHECK_FALSE(hosts.start(1, 2, hosts.founder(1, {1})));
}

TEST_CASE("A forced replica goes on alone with everything in its log", "[host]") {
  Hosts hosts(3);
  hosts.found(1, {1, 2, 3});
  REQUIRE_FALSE(hosts.commit(3, 1, "a"));
  for (const std::uint64_t host : {3U, 2U, 1U})
    hosts.stop(host, 1);
  GroupOptions options = hosts.stored(3);
  options.force_new_group = true;

  REQUIRE_FALSE(hosts.start(3, 1, options));

  CHECK_FALSE(hosts.commit(3, 1, "b"));
  CHECK(hosts.machine(3, 1).text() == "ab");
  CHECK(hosts.node(3, 1)->status().membership->voters == std::vector{NodeId{3}});
}

// --- seeds

TEST_CASE("Founders with the same seed form a group, without one that has other data", "[host]") {
  Hosts hosts(3);
  for (const std::uint64_t id : {1U, 2U, 3U})
    hosts.start(id, 1, seeded(hosts.founder(id, {1, 2, 3}), id == 3 ? "other" : "seed"));

  REQUIRE_FALSE(hosts.commit(2, 1, "+"));
  hosts.restart_host(2);
  REQUIRE_FALSE(hosts.start(2, 1, hosts.stored(2)));

  CHECK(hosts.reaches(2, 1, "seed+"));
  CHECK(hosts.machine(3, 1).text() == "other");
  CHECK_FALSE(hosts.node(3, 1)->status().leader);
}

TEST_CASE("A start reports the error of its seed, and stores nothing", "[host]") {
  Hosts hosts(1);
  GroupOptions options = hosts.founder(1, {1});

  options.seed = []() -> Result<Seed> { return Errc::corrupt_data; };
  CHECK(hosts.start(1, 1, options) == Errc::corrupt_data);
  options.seed = []() -> Result<Seed> { return Seed{}; };
  CHECK(hosts.start(1, 1, options) == Errc::invalid_argument);
  options.seed = []() -> Result<Seed> { throw std::runtime_error("no data"); };
  CHECK(hosts.start(1, 1, options) == Errc::state_machine_failed);
  CHECK(hosts.host(1)->stored_groups().empty());
}

TEST_CASE("A refused start leaves no snapshot of its seed behind", "[host]") {
  Hosts hosts(1, [](HostOptions& options) { options.max_groups = 1; });
  hosts.found(1, {1});

  REQUIRE(hosts.start(1, 2, seeded(hosts.founder(1, {1}), "seed")) == Errc::overloaded);

  CHECK_FALSE(std::ranges::contains(hosts.disk(1).stores->list().value(), GroupId{2}));
}

// --- erasing

TEST_CASE("Only a stored group that does not run can be erased", "[host][erase]") {
  Hosts hosts(1);
  hosts.found(1, {1});
  hosts.snapshot(1, 1);

  CHECK(hosts.erase(1, 2) == Errc::not_found);
  CHECK(hosts.erase(1, 1) == Errc::already_exists);
  hosts.stop(1, 1);
  CHECK_FALSE(hosts.erase(1, 1));
  CHECK_FALSE(hosts.host(1)->is_stored(GroupId{1}));
  CHECK(hosts.disk(1).stores->list().value().empty());
}

TEST_CASE("An erased founder never starts again, but a new generation does", "[host][erase]") {
  Hosts hosts(1);
  hosts.found(1, {1});
  REQUIRE_FALSE(hosts.commit(1, 1, "old"));
  hosts.stop(1, 1);
  REQUIRE_FALSE(hosts.erase(1, 1));
  if (GENERATE(false, true)) hosts.restart_host(1);
  GroupOptions options = hosts.founder(1, {1});

  CHECK(hosts.start(1, 1, options) == Errc::removed);
  options.generation = 1;
  REQUIRE_FALSE(hosts.start(1, 1, options));
  hosts.commit(1, 1, "new");
  CHECK(hosts.machine(1, 1).text() == "new");
}

TEST_CASE("A replica that joins from the log begins with the founders' generation", "[host]") {
  Hosts hosts(2);
  GroupOptions founder = hosts.founder(1, {1});
  founder.generation = 7;
  REQUIRE_FALSE(hosts.start(1, 1, founder));
  GroupOptions joiner = hosts.joiner(2, NodeId{55});
  joiner.node.bootstrap = founder.node.bootstrap;
  joiner.generation = founder.generation;

  REQUIRE_FALSE(hosts.start(2, 1, joiner));

  CHECK(hosts.node(2, 1)->status().membership->voters ==
        std::vector{hosts.node(1, 1)->status().id});
}

TEST_CASE("An erasure that finds the disk full keeps the group", "[host][erase]") {
  Hosts hosts(1);
  hosts.found(1, {1});
  hosts.stop(1, 1);
  hosts.disk(1).write_error = Errc::out_of_space;

  CHECK(hosts.erase(1, 1) == Errc::out_of_space);

  CHECK(hosts.host(1)->is_stored(GroupId{1}));
  hosts.disk(1).write_error = Errc::storage_failed;
  CHECK(hosts.erase(1, 1) == Errc::storage_failed);
}

/// A host that has erased its group 1, whose snapshot could not be removed.
struct HalfErased {
  HalfErased() {
    hosts.found(1, {1});
    hosts.commit(1, 1, "old");
    hosts.snapshot(1, 1);
    hosts.stop(1, 1);
    hosts.disk(1).can_erase = false;
    REQUIRE(hosts.erase(1, 1) == Errc::io_error);
    hosts.disk(1).can_erase = true;
  }

  Hosts hosts{1};
};

TEST_CASE_METHOD(HalfErased, "A second call or a restart ends an erasure", "[host][erase]") {
  CHECK_FALSE(hosts.host(1)->is_stored(GroupId{1}));

  if (GENERATE(true, false)) {
    CHECK_FALSE(hosts.erase(1, 1));
  } else {
    hosts.restart_host(1);
  }

  CHECK(hosts.disk(1).stores->list().value().empty());
}

TEST_CASE_METHOD(HalfErased, "A new replica gets no files of an erased one", "[host][erase]") {
  GroupOptions options = hosts.founder(1, {1});
  options.generation = 1;

  REQUIRE_FALSE(hosts.start(1, 1, options));

  CHECK_FALSE(hosts.commit(1, 1, "new"));
  CHECK(hosts.machine(1, 1).text() == "new");
  const auto files = hosts.disk(1).stores->open(GroupId{1}).value()->list().value();
  REQUIRE(files.size() == 1);
  CHECK(files.front().last.index == Index{1});  // of its own empty state
}

}  // namespace raftkit::test::start_test
