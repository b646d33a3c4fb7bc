// What a host that owns its replicas starts and erases, and what it refuses. The test plays the
// other hosts, so their notices can come late, twice or by mistake.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include "support/log_lines.hpp"
#include "support/printing.hpp"
#include "unit/host/hosts.hpp"
#include "unit/host/manual_transport.hpp"

namespace raftkit::test::replica_owner_test {

using hub::NoticeKind;

constexpr GroupId kGroup{7};
constexpr NodeId kFounder{2};
constexpr NodeId kNewcomer{50};
constexpr int kTimeoutTicks = 10;

ReplicaOptions among(const std::vector<std::uint64_t>& hosts) {
  ReplicaOptions options;
  for (const std::uint64_t id : hosts)
    options.founders.push_back(Hosts::member(id));
  return options;
}

/// Host 2, which owns its replicas and is connected with hosts 1 and 3.
class Owner {
 public:
  Owner() { restart(); }
  Owner(const Owner&) = delete;
  Owner(Owner&&) = delete;
  Owner& operator=(const Owner&) = delete;
  Owner& operator=(Owner&&) = delete;
  ~Owner() {
    factory_barrier.open();
    hosts.disk(2).writes.open();
    host_.reset();
  }

  void restart() {
    hosts.stop_host(2);
    host_.reset();
    create();
  }
  /// Lets the workers and the strand finish what they have.
  void settle() { hosts.pass_ticks(kTimeoutTicks); }

  Reply<> order_start(ReplicaOptions options = {}) {
    Reply<> started;
    host_->async_start_replica(kGroup, std::move(options), started);
    return started;
  }
  error_code start(ReplicaOptions options = {}) {
    return hosts.await(order_start(std::move(options)));
  }
  Reply<> order_erasure() {
    Reply<> erased;
    host_->async_erase_group(kGroup, erased);
    return erased;
  }
  void stop() {
    const Reply<> stopped;
    node()->async_stop(stopped);
    hosts.await(stopped);
  }

  void tell(const hub::Notice& notice) {
    transport.tell(notice.from, notice);
    settle();
  }
  void invite(NodeId member, bool is_newcomer = true, bool is_witness = false) {
    tell({.kind = NoticeKind::invite,
          .group = kGroup,
          .from = NodeId{1},
          .to = member,
          .is_witness = is_witness,
          .is_newcomer = is_newcomer});
  }
  void dismiss(NodeId member, std::uint64_t index) {
    tell({NoticeKind::dismiss, kGroup, NodeId{1}, member, {}, Index{index}});
  }
  /// Host 1 leads in term 2.
  void lead(NodeId member, Message message = HeartbeatRequest{}) {
    Envelope envelope{kGroup, NodeId{1}, NodeId{2}, Term{2}, std::move(message)};
    envelope.to_member = member;
    transport.deliver(envelope);
    hosts.pass_ticks(1);
  }
  /// Both other founders say that this one is no member.
  void refuse() {
    for (const NodeId other : {NodeId{1}, NodeId{3}})
      tell({NoticeKind::refused, kGroup, other, kFounder, {}, {}, Errc::peer_not_found});
  }

  [[nodiscard]] std::shared_ptr<Node> node() const { return host_->find(kGroup); }
  [[nodiscard]] bool runs(NodeId member) {
    return hosts.until([&] { return node() != nullptr && node()->status().id == member; });
  }
  [[nodiscard]] bool is_stored() const { return host_->is_stored(kGroup); }
  [[nodiscard]] bool is_erased() {
    return hosts.until([this] { return !is_stored(); });
  }
  [[nodiscard]] std::ptrdiff_t inquiries() const {
    return std::ranges::count(transport.sent, NoticeKind::inquire, &hub::Notice::kind);
  }

  Barrier factory_barrier;
  std::atomic<int> factory_calls = 0;
  std::atomic<bool> was_first_start = false;
  std::atomic<bool> is_factory_broken = false;
  std::shared_ptr<Lines> lines = std::make_shared<Lines>();
  Hosts hosts{2, [](HostOptions& host) {
                host.election_timeout = kTimeoutTicks * host.heartbeat_interval;
              }};
  ManualPeers transport;

 private:
  void create() {
    HostParts parts = hosts.parts(2);
    parts.transport = transport.factory();
    parts.log_sink = lines;
    parts.state_machine = [this](GroupId, bool is_first) -> Result<std::unique_ptr<StateMachine>> {
      ++factory_calls;
      was_first_start = is_first;
      factory_barrier.pass();
      if (is_factory_broken) return Errc::io_error;
      return std::make_unique<TextMachine>();
    };
    host_ =
        Host::create(hosts.context().get_executor(), hosts.options(2), std::move(parts)).value();
    transport.connect(NodeId{1});
    transport.connect(NodeId{3});
    settle();
  }

  std::unique_ptr<Host>& host_ = hosts.host(2);
};

// --- invitations

TEST_CASE_METHOD(Owner, "An invitation starts a newcomer with its ID and role", "[host][owned]") {
  const bool is_witness = GENERATE(false, true);

  invite(kNewcomer, true, is_witness);

  REQUIRE(runs(kNewcomer));
  CHECK((&node()->state_machine() == &witness_state_machine()) == is_witness);
  CHECK(factory_calls == (is_witness ? 0 : 1));
  CHECK(was_first_start == !is_witness);
}

TEST_CASE_METHOD(Owner,
                 "A member that has promised something is not created empty",
                 "[host][owned]") {
  invite(kNewcomer, false);

  CHECK((factory_calls == 0 && !is_stored()));
}

TEST_CASE_METHOD(Owner, "A late invitation does not bring an erased member back", "[host][owned]") {
  invite(kNewcomer);
  REQUIRE(runs(kNewcomer));

  SECTION("it comes after the erasure") {
    REQUIRE_FALSE(hosts.await(order_erasure()));
    invite(kNewcomer);
  }
  SECTION("it comes during the erasure") {
    restart();
    hosts.disk(2).writes.shut();
    order_erasure();
    settle();
    invite(kNewcomer);
    hosts.disk(2).writes.open();
    REQUIRE(is_erased());
    settle();
  }

  CHECK((factory_calls == 1 && !is_stored()));
}

TEST_CASE_METHOD(Owner, "An invitation does not replace a stored member", "[host][owned]") {
  REQUIRE_FALSE(start(among({1, 2, 3})));

  invite(kNewcomer);

  CHECK((runs(kFounder) && factory_calls == 1 && lines->has("replica_in_the_way")));
}

TEST_CASE_METHOD(Owner,
                 "A replica that has stopped or cannot start ignores invitations",
                 "[host][owned]") {
  REQUIRE_FALSE(start(among({1, 2, 3})));
  SECTION("stopped") {
    stop();
  }
  SECTION("cannot start") {
    is_factory_broken = true;
    restart();
    is_factory_broken = false;
  }
  const int calls = factory_calls;

  invite(kFounder, false);

  CHECK((node() == nullptr && factory_calls == calls));
  CHECK((!start() && !was_first_start));
}

TEST_CASE_METHOD(Owner,
                 "An empty replica learns its role from the next invitation",
                 "[host][owned]") {
  const bool is_witness = GENERATE(false, true);
  invite(kNewcomer, true, is_witness);
  REQUIRE(runs(kNewcomer));
  SECTION("after its host has restarted") {
    restart();
  }
  SECTION("after it has stopped and the application wants it to start") {
    stop();
    CHECK(start() == Errc::not_caught_up);
  }
  SECTION("after it could not start and the application wants it to start") {
    restart();
    hosts.disk(2).can_open = false;
    invite(kNewcomer, false, is_witness);
    hosts.disk(2).can_open = true;
    CHECK(start() == Errc::not_caught_up);
  }
  REQUIRE(node() == nullptr);

  invite(kNewcomer, false, is_witness);

  REQUIRE(runs(kNewcomer));
  CHECK((&node()->state_machine() == &witness_state_machine()) == is_witness);
}

TEST_CASE_METHOD(Owner, "Invitations do not pile up behind a slow start", "[host][owned]") {
  factory_barrier.shut();
  is_factory_broken = true;
  for (int count = 0; count < 5; ++count)
    invite(kNewcomer);

  factory_barrier.open();
  settle();

  CHECK(factory_calls <= 2);
}

// --- removals

TEST_CASE_METHOD(Owner, "Only the answer to its own inquiry erases a replica", "[host][owned]") {
  REQUIRE_FALSE(start(among({1, 2, 3})));

  dismiss(kFounder, 0);
  dismiss(kNewcomer, 1);
  CHECK(node() != nullptr);

  dismiss(kFounder, 1);
  CHECK(is_erased());
  settle();
  transport.sent.clear();
  hosts.pass_ticks(5 * kTimeoutTicks);
  CHECK(inquiries() == 0);
}

TEST_CASE_METHOD(Owner,
                 "A replica that may be needed as a voter waits before it asks",
                 "[host][owned]") {
  transport.beats.clear();
  REQUIRE_FALSE(start(among({1, 2, 3})));

  REQUIRE(hosts.until([&] { return inquiries() > 0; }));

  CHECK(transport.beats[NodeId{1}] >= 9 * kTimeoutTicks);
}

TEST_CASE_METHOD(Owner,
                 "A replica asks although it has a leader only if it knows of its removal",
                 "[host][owned]") {
  SECTION("it has applied its removal") {
    REQUIRE_FALSE(start(among({1, 2, 3})));
    const MembershipChange removal{.steps = {{MemberOperation::remove, {kFounder}}}};
    AppendRequest append{{Term{1}, Index{1}}, Index{2}, {}};
    append.entries.push_back({{Term{2}, Index{2}}, EntryType::membership, encode(removal)});
    lead(kFounder, append);
    for (int tick = 0; tick < 100 * kTimeoutTicks && inquiries() == 0; ++tick)
      lead(kFounder);
    CHECK((inquiries() > 0 && node()->status().leader));
  }
  SECTION("it still waits for its data") {
    invite(kNewcomer);
    REQUIRE(runs(kNewcomer));
    while (!node()->status().leader)
      lead(kNewcomer);
    transport.sent.clear();
    for (int tick = 0; tick < 5 * kTimeoutTicks; ++tick)
      lead(kNewcomer);
    CHECK(inquiries() == 0);
  }
}

TEST_CASE_METHOD(Owner,
                 "A replica that has a leader neither asks nor heeds a dismissal",
                 "[host][owned]") {
  REQUIRE_FALSE(start(among({2})));
  hosts.await([&] { return node()->status().published; });

  dismiss(kFounder, 1);
  dismiss(kFounder, node()->status().commit.value);
  for (int timeouts = 0; timeouts < 12; ++timeouts)
    dismiss(kFounder, 0);

  CHECK((node() != nullptr && inquiries() == 0));
}

TEST_CASE_METHOD(Owner,
                 "A dismissal does not erase the survivor of a forced recovery",
                 "[host][owned]") {
  REQUIRE_FALSE(start(among({1, 2, 3})));
  factory_barrier.shut();
  const Reply<> forced = order_start({.force_new_group = true});
  hosts.await([&] { return factory_barrier.waiting() == 1; });

  dismiss(kFounder, 1);
  factory_barrier.open();
  REQUIRE_FALSE(hosts.await(forced));
  dismiss(kFounder, 1);

  REQUIRE(node() != nullptr);
  CHECK(hosts.until([&] { return node()->status().role == Role::leader; }));
}

TEST_CASE_METHOD(Owner,
                 "A replica is erased after its removal, and after no other failure",
                 "[host][owned]") {
  REQUIRE_FALSE(start(among({1, 2, 3})));

  SECTION("it is removed") {
    refuse();
    REQUIRE(hosts.until([&] { return inquiries() > 0; }));
    CHECK(is_stored());
    dismiss(kFounder, 1);
    CHECK(is_erased());
  }
  SECTION("it has another data directory") {
    tell({NoticeKind::refused, kGroup, NodeId{1}, kFounder, {}, {}, Errc::store_mismatch});
    REQUIRE(hosts.until([&] { return node() == nullptr; }));
    settle();
    CHECK(is_stored());
  }
}

TEST_CASE_METHOD(Owner, "The removal of a replica does not erase its successor", "[host][owned]") {
  REQUIRE_FALSE(start(among({1, 2, 3})));
  hosts.disk(2).writes.shut();
  lead(kFounder);  // The stop must wait until this term is written.
  hosts.await([&] { return hosts.disk(2).writes.waiting() == 1; });
  const Reply<> erased = order_erasure();
  ReplicaOptions again = among({1, 2, 3});
  again.generation = 1;
  const Reply<> started = order_start(again);

  refuse();
  hosts.disk(2).writes.open();

  CHECK((!hosts.await(erased) && !hosts.await(started)));
  settle();
  CHECK((is_stored() && node() != nullptr));
}

TEST_CASE_METHOD(Owner,
                 "An empty replica asks while the other hosts are still connected",
                 "[host][owned]") {
  invite(kNewcomer);
  REQUIRE(runs(kNewcomer));

  REQUIRE(hosts.until([&] { return inquiries() > 0; }));
  dismiss(kNewcomer, 0);

  CHECK(is_erased());
}

// --- the application's orders

TEST_CASE_METHOD(Owner,
                 "A stored replica is not founded again, or given another ID",
                 "[host][owned]") {
  REQUIRE_FALSE(start(among({1, 2, 3})));
  const SeedFactory seed = []() -> Result<Seed> { return Errc::io_error; };

  CHECK(start({.seed = seed}) == Errc::already_exists);
  CHECK(start({.generation = 1}) == Errc::already_exists);
  invite(kNewcomer);
  CHECK_FALSE(start(among({1, 2, 3})));
  CHECK((runs(kFounder) && factory_calls == 1));
}

TEST_CASE_METHOD(Owner,
                 "A group that was erased here comes back only with a new member ID",
                 "[host][owned]") {
  invite(kNewcomer);
  REQUIRE((runs(kNewcomer) && !hosts.await(order_erasure())));
  ReplicaOptions again = among({1, 2, 3});

  CHECK(start(again) == Errc::removed);
  invite(kNewcomer);
  CHECK(factory_calls == 1);

  SECTION("a new generation") {
    again.generation = 1;
    REQUIRE_FALSE(start(again));
  }
  SECTION("a new member") {
    invite(NodeId{51});
    REQUIRE(runs(NodeId{51}));
  }
  CHECK(node()->status().id != kFounder);
  CHECK_FALSE(start());
}

TEST_CASE_METHOD(Owner,
                 "Only a start under an erased ID is followed by the removal of files",
                 "[host][owned]") {
  ReplicaOptions founder = among({1, 2, 3});
  founder.generation = 1;
  REQUIRE((!start(founder) && !hosts.await(order_erasure())));
  GroupStores& stores = *hosts.disk(2).stores;
  const SnapshotMeta left{{Term{1}, Index{5}}, founding_membership({Hosts::member(1)})};
  REQUIRE(stores.open(kGroup).value()->create(left).value()->commit());
  const auto has_files = [&] { return !stores.open(kGroup).value()->list().value().empty(); };

  is_factory_broken = true;
  CHECK(start({.founders = founder.founders, .generation = 2}) == Errc::io_error);
  CHECK(start() == Errc::removed);  // It comes after all orders that the failure has added.
  CHECK(has_files());

  is_factory_broken = false;
  CHECK(start(founder) == Errc::removed);
  CHECK(start() == Errc::removed);
  CHECK_FALSE(has_files());
}

TEST_CASE_METHOD(Owner,
                 "An order that the host's destruction overtakes is refused",
                 "[host][owned]") {
  const Reply<> started = order_start(among({1, 2, 3}));

  hosts.host(2).reset();

  CHECK(hosts.await(started) == Errc::stopped);
}

TEST_CASE_METHOD(Owner,
                 "A seed does not found a group again that has moved away",
                 "[host][owned]") {
  const auto restore = [this](const std::string& backup, std::uint64_t generation) {
    ReplicaOptions options = among({1, 2, 3});
    options.generation = generation;
    options.seed = [backup]() -> Result<Seed> {
      return Seed{
          [backup](StateMachine&, const SnapshotMeta&) -> Result<std::string> { return backup; }};
    };
    return start(std::move(options));
  };
  const std::uint64_t generation = GENERATE(0U, 4U);
  REQUIRE_FALSE(restore("monday", generation));
  settle();
  dismiss(node()->status().id, node()->status().commit.value);
  REQUIRE(is_erased());
  restart();

  CHECK(restore("tuesday", generation) == Errc::removed);
  CHECK_FALSE(restore("tuesday", generation + 1));
}

TEST_CASE_METHOD(Owner, "A forced replica is not in the way of its old group", "[host][owned]") {
  REQUIRE_FALSE(start(among({1, 2, 3})));
  REQUIRE_FALSE(start({.force_new_group = true}));
  settle();

  invite(kNewcomer);

  CHECK((runs(kFounder) && !lines->has("replica_in_the_way")));
}

TEST_CASE_METHOD(Owner, "A host that is no founder makes no state machine", "[host][owned]") {
  CHECK(start(among({1, 3})) == Errc::not_found);
  CHECK(factory_calls == 0);
}

TEST_CASE_METHOD(Owner, "An order starts a replica again that has failed", "[host][owned]") {
  REQUIRE_FALSE(start(among({2})));
  auto& machine = dynamic_cast<TextMachine&>(node()->state_machine());
  hosts.await([&] { return node()->status().published; });
  machine.throws = true;
  node()->async_propose(Bytes::copy_of("a"), Reply<ProposeResult>());
  hosts.await([&] { return node() == nullptr || node()->status().failure; });

  CHECK_FALSE(start());

  CHECK(factory_calls == 2);
}

TEST_CASE_METHOD(Owner, "A host that stops begins no further start", "[host][owned]") {
  factory_barrier.shut();
  const Reply<> first = order_start(among({1, 2, 3}));
  const Reply<> second = order_start(among({1, 2, 3}));
  const Reply<> stopped;
  hosts.host(2)->async_stop(stopped);
  settle();

  factory_barrier.open();

  CHECK((hosts.await(second) == Errc::stopped && !hosts.await(stopped)));
  CHECK(start(among({1, 2, 3})) == Errc::stopped);
  CHECK(factory_calls <= 1);  // The stop may also overtake the first one.
}

}  // namespace raftkit::test::replica_owner_test
