// The procedures of docs/expert, with the calls of Service alone. Adding
// and removing a member are in member_test.cpp, and draining and upgrading a host in host_test.cpp.
#include "unit/service/services.hpp"

namespace raftkit::test::procedures {

constexpr GroupId kGroup{1};

std::uint64_t count_in(const Replica& replica) {
  return must(
      replica.read<CounterMachine>([](const auto& machine) { return machine.count.load(); }));
}

struct Compared : CounterMachine {
  [[nodiscard]] std::uint32_t digest_version() const override { return 1; }
};

struct Members : Services {
  Members() : Services(3) {
    machine = [this](const auto&) {
      auto made = std::make_unique<Compared>();
      newest = made.get();
      return with_sessions(std::move(made));
    };
    start_founders();
    ask((*this)[0], "a");
  }

  CounterMachine* newest = nullptr;
};

/// Hosts 0 to 2 have a group with one command, and host 3 is empty.
struct Hosts : Services {
  Hosts() : Services(3) {
    for (std::size_t each = 0; each < 4; ++each)
      start(each, host(each));
    found({});
    ask(on(0), "a");
  }

  void found(ReplicaOptions options) {
    options.founders = (*this)[0].founding_hosts();
    for (std::size_t each = 0; each < 3; ++each)
      must((*this)[each].start_replica(kGroup, options));
  }
  Replica on(std::size_t number) { return (*this)[number].replica(kGroup); }
};

TEST_CASE("A host's program parses etcd's flags") {
  HostLaunchOptions options;
  const std::array words = {"shard", "--name=seven", "--log-level=error"};
  CHECK_FALSE(start_program(options, static_cast<int>(words.size()), words.data()));
  CHECK(options.member.name == "seven");
}

TEST_CASE("A program adds its own flags to etcd's") {
  LaunchOptions options;
  std::uint32_t port = 0;
  const std::array words = {"queue", "--name=seven", "--port=80", "--log-level=error"};
  CHECK_FALSE(start_program(
      options, static_cast<int>(words.size()), words.data(), [&](config::OptionTable& table) {
        table.add_flag("port", "Port for clients.", config::bind(port, {1, 65535}));
      }));
  CHECK(options.member.name == "seven");
  CHECK(port == 80);
}

TEST_CASE("A client reads its own write on any member, and old data without a quorum") {
  Members members;
  const Index written = must(members[0].propose(Bytes::copy_of("a"))).index;
  must(members[1].wait_applied(written, kPatience));
  members.stop(0);
  members.stop(2);

  const auto [count, applied] = must(members[1].read_local<CounterMachine>(
      [](const CounterMachine& machine, const ReadPosition& at) {
        return std::pair(machine.count.load(), at.applied);
      }));

  CHECK((count == 2 && applied >= written));
  const auto thrown = members[1].read_local<CounterMachine>(
      [](const CounterMachine&) { throw std::runtime_error("no such key"); });
  CHECK_THAT(message_of(thrown), Catch::Contains("no such key"));
}

TEST_CASE("A job on the leader is fenced by its term") {
  Members members;
  must(members[0].set_priority(5));
  Term term;
  wait_until([&] {
    if (!members[0].request_leadership()) return false;
    term = must(members[0].status()).term;
    const auto done = members[0].propose_in_term(term, Bytes::copy_of("a"));
    return done && done->result.view() == std::to_string(count_in(members[0]));
  });

  wait_until([&] {
    return members[0].transfer_leadership(members[1].self().id) ||
           must(members[0].status()).term > term;
  });

  const auto late = members[0].propose_in_term(term, Bytes::copy_of("a"));
  CHECK(error_of(late) == Errc::not_leader);
  CHECK_THAT(message_of(members[0].remove(NodeId{7})), Catch::Contains(members.places.url(2)));
}

TEST_CASE("A dead member is replaced by a witness") {
  Members members;
  const NodeId dead = members[2].self().id;
  members.stop(2);
  ask(members[0], "a");
  must_change(
      [&] { return members[0].change_membership({.steps = {{MemberOperation::remove, {dead}}}}); });

  must_change([&] { return members[0].add_witness(members.places.url(3)); });
  LaunchOptions options = members.member(3);
  options.member.witness = true;
  const Service& witness = members.start(3, options);
  wait_until([&] { return must(witness.status()).published; });

  ask(members[0], "a");
  members.stop(1);
  CHECK(ask(members[0], "a") == "4");
}

TEST_CASE("A new cluster starts from a backup, a captured state or a survivor") {
  Members members;
  must(members[1].read_index());
  must(members[1].shrink_log());
  Services next(1);
  LaunchOptions options = next.member(0);
  SECTION("a backup") {
    options.member.initial_backup = members.places.root / "backup";
    must(members[1].backup(options.member.initial_backup));
    CHECK_THAT(message_of(members[1].backup("/no/such/place")), Catch::Contains("/no/such"));
  }
  SECTION("a captured state") {
    options.seed = seed_from_source([&] { return members[1].capture(); });
  }
  SECTION("a survivor") {
    for (std::size_t each = 0; each < 3; ++each)
      members.stop(each);
    options = members.member(1);
    options.member.force_new_cluster = true;
  }

  CHECK(ask(next.start(0, options), "a") == "2");
}

TEST_CASE("A replica that differs or is damaged gets the state of another one") {
  Members members;
  REQUIRE(count_in(members[2]) == 1);
  must(members[2].report_intact());
  members.newest->count = 50;

  if (GENERATE(false, true)) {
    CHECK(must(members[0].compare()).differing == std::vector{members[2].self().id});
    wait_until([&] { return must(members[2].status()).health == ReplicaHealth::suspended; });
    CHECK_THAT(message_of(members[2].read_index()), Catch::Contains("is suspended"));
    must(members[2].repair());
  } else {
    must(members[2].repair_damage("a wrong checksum"));
  }

  CHECK(ask(members[2], "a") == "2");
}

TEST_CASE("A group is restored from a backup, and again with a generation") {
  Hosts hosts;
  const std::string backup = hosts.places.root / "backup";
  must(hosts.on(0).backup(backup));

  for (const std::uint64_t generation : {0U, 1U}) {
    CHECK(ask(hosts.on(0), "a") == "2");
    for (std::size_t each = 0; each < 3; ++each)
      must(hosts[each].erase_replica(kGroup));
    hosts.found({.seed = seed_from_backup(backup), .generation = generation});
    CHECK(count_in(hosts.on(1)) == 1);
  }
}

TEST_CASE("A group that has lost its quorum is recovered, and gets a witness") {
  Hosts hosts;
  must(hosts.on(1).stop());
  must(hosts.on(2).stop());
  CHECK(must(hosts.on(0).status()).last_term > Term{1});

  must(hosts[0].start_replica(kGroup, {.force_new_group = true}));
  must(hosts[1].erase_replica(kGroup));
  must(hosts[2].erase_replica(kGroup));
  must(hosts.on(0).move_replica({}, hosts[1].self()));
  const NodeId witness = must_change([&] { return hosts.on(0).add_witness_on(hosts[3].self()); });

  CHECK(ask(hosts.on(1), "a") == "2");
  CHECK(must(hosts.on(1).status()).membership->is_witness(witness));
}

TEST_CASE("A replica is replaced on its own host") {
  Hosts hosts;
  const NodeId old = must(hosts.on(2).status()).id;
  must(hosts[2].erase_replica(kGroup));
  ask(hosts.on(0), "a");
  must_change([&] { return hosts.on(0).remove(old); });

  const NodeId added = must_change([&] { return hosts.on(0).add_learner_on(hosts[2].self()); });
  wait_until([&] { return hosts.on(0).promote(added).has_value(); });

  CHECK(ask(hosts.on(2), "a") == "3");
}

TEST_CASE("A member becomes a host") {
  Services services(1);
  ask(services.start(0), "a");
  services.stop(0);

  Service& host = services.start(0, services.host(0));

  must(host.start_replica({}, {}));
  CHECK(ask(host, "a") == "2");
}

}  // namespace raftkit::test::procedures
