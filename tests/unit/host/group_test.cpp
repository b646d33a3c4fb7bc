// The calls of a Node that runs on a host, and moving a replica between hosts.
#include <array>
#include <set>

#include <catch2/catch.hpp>

#include "raftkit/session_client.hpp"

#include "support/printing.hpp"
#include "unit/host/hosts.hpp"

namespace raftkit::test::group_test {

/// Groups 0 and 1 on three hosts, and a fourth host without groups.
struct TwoGroups {
  explicit TwoGroups(std::function<void(HostOptions&)> tune = {}) : hosts(4, std::move(tune)) {
    hosts.tune_group = [](NodeOptions& options) {
      options.answer = [](NodeId from, const Bytes& request, const auto& reply) {
        reply(Bytes::copy_of(std::string(request.view()) + " from " + to_string(from)));
      };
    };
    hosts.found(0, {1, 2, 3});
    hosts.found(1, {1, 2, 3});
  }
  std::uint64_t leader(std::uint64_t group) {
    hosts.await([&] { return hosts.node(1, group)->status().leader.has_value(); });
    return hosts.node(1, group)->status().leader.value().value;
  }
  void await_sleep() {
    for (const std::uint64_t id : {1U, 2U, 3U}) {
      hosts.await([&] {
        const HostStatus status = hosts.host(id)->status();
        return status.awake + status.waiting == 0;
      });
    }
  }
  /// Returns the reply, or the error's message.
  std::string ask(std::uint64_t host, std::uint64_t group, NodeId to) {
    const Reply<Bytes> reply;
    hosts.node(host, group)->async_request(to, Bytes::copy_of("hello"), reply);
    const error_code failed = hosts.await(reply);
    return failed ? failed.message() : std::string(reply.value().view());
  }
  /// Replaces the voter of group 1 on host `from` by a new one on host `to`, and erases the old.
  void move(std::uint64_t by, std::uint64_t from, std::uint64_t to) {
    const NodeId added = hosts.add(by, 1, to);
    hosts.await([&] { return hosts.node(to, 1)->status().published; });
    MembershipChange swap;
    swap.steps.push_back({MemberOperation::make_voter, {added}});
    swap.steps.push_back({MemberOperation::remove, {hosts.node(from, 1)->status().id}});
    const Reply<MembershipPtr> changed;
    hosts.node(by, 1)->async_change_membership(swap, changed);
    REQUIRE_FALSE(hosts.await(changed));
    hosts.await([&] { return hosts.node(from, 1)->status().failure.has_value(); });
    REQUIRE(*hosts.node(from, 1)->status().failure == Errc::removed);
    hosts.stop(from, 1);
    REQUIRE_FALSE(hosts.erase(from, 1));
  }

  Hosts hosts;
};

/// A leadership transfer must end within an election timeout, also on a busy machine.
struct PatientGroups : TwoGroups {
  PatientGroups() : TwoGroups([](HostOptions& options) { options.election_timeout *= 20; }) {}
};

TEST_CASE_METHOD(TwoGroups, "Each group applies its own commands on all its hosts", "[host]") {
  await_sleep();

  const auto reply = hosts.propose(3, 1, "one");
  REQUIRE_FALSE(hosts.commit(2, 0, "zero"));

  REQUIRE_FALSE(hosts.await(reply));
  CHECK(reply.value().result.view() == "one");
  CHECK(hosts.reaches(2, 1, "one"));
  CHECK(hosts.reaches(3, 0, "zero"));
  CHECK(hosts.node(3, 1)->status().group == GroupId{1});
}

TEST_CASE_METHOD(TwoGroups, "A read wakes its group and sees what was committed", "[host]") {
  REQUIRE_FALSE(hosts.commit(1, 1, "a"));
  await_sleep();
  const Reply<std::string> read;
  const Reply<Index> index;

  hosts.node(3, 1)->async_read([&machine = hosts.machine(3, 1)] { return machine.text(); }, read);
  hosts.node(2, 0)->async_read_index(index);

  CHECK_FALSE(hosts.await(read));
  CHECK(read.value() == "a");
  CHECK_FALSE(hosts.await(index));
  CHECK(index.value() == hosts.node(1, 0)->status().commit);
}

TEST_CASE_METHOD(TwoGroups, "A wait for an index times out in a sleeping group too", "[host]") {
  await_sleep();
  const Index next{hosts.node(3, 1)->status().last.value + 1};
  const Reply<Index> early;
  const Reply<Index> patient;

  hosts.node(3, 1)->async_wait_applied(next, std::chrono::milliseconds(30), early);
  CHECK(hosts.await(early) == Errc::timed_out);

  hosts.node(3, 1)->async_wait_applied(next, std::chrono::minutes(1), patient);
  hosts.commit(1, 1, "a");
  CHECK_FALSE(hosts.await(patient));
}

TEST_CASE_METHOD(PatientGroups,
                 "Leadership moves in one group, and fences its old term",
                 "[host]") {
  await_sleep();
  const std::uint64_t old = leader(1);
  const std::uint64_t next = old % 3 + 1;
  const Term term = hosts.node(old, 1)->status().term;
  const Term other_term = hosts.node(old, 0)->status().term;
  const Reply<> moved;
  const Reply<ProposeResult> fenced;

  hosts.node(old, 1)->async_transfer_leadership(NodeId{next}, moved);
  REQUIRE_FALSE(hosts.await(moved));
  hosts.node(old, 1)->async_propose_in_term(term, Bytes::copy_of("a"), fenced);

  CHECK(hosts.await(fenced) == Errc::not_leader);
  CHECK(leader(1) == next);
  CHECK(hosts.node(old, 0)->status().term == other_term);
}

TEST_CASE_METHOD(TwoGroups, "A group's state is captured, saved and restored", "[host]") {
  REQUIRE_FALSE(hosts.commit(3, 1, "a"));
  await_sleep();
  const Reply<std::unique_ptr<SnapshotSource>> captured;
  std::array<std::byte, 8> buffer{};

  hosts.node(3, 1)->async_capture(captured);
  hosts.snapshot(3, 1);
  hosts.stop(3, 1);

  REQUIRE_FALSE(hosts.await(captured));
  CHECK(captured.value()->read(buffer).value() == 1);
  CHECK(hosts.disk(3).stores->open(GroupId{1}).value()->list().value().back().last.index >
        Index{1});
  REQUIRE_FALSE(hosts.start(3, 1, hosts.stored(3)));
  CHECK(hosts.reaches(3, 1, "a"));
}

TEST_CASE_METHOD(TwoGroups, "Requests reach the members of their own group", "[host]") {
  const std::uint64_t group = GENERATE(0U, 1U);
  const NodeId added = hosts.add(1, group, 4);
  hosts.await([&] { return hosts.node(4, group)->status().published; });
  hosts.stop(3, group);

  CHECK(ask(1, group, added) == "hello from 1");
  CHECK(ask(4, group, NodeId{1}) == "hello from " + to_string(added));
  CHECK(ask(4, group, added) == "hello from " + to_string(added));
  CHECK(ask(1, group, NodeId{4}) == make_error_code(Errc::peer_not_found).message());
  CHECK(ask(1, group, NodeId{3}) == make_error_code(Errc::peer_unreachable).message());
  CHECK(ask(1, 1 - group, NodeId{3}) == "hello from 1");
}

TEST_CASE("A request that gets no answer times out in a sleeping group", "[host]") {
  Hosts hosts(2, [](HostOptions& options) { options.election_timeout /= 5; });
  std::vector<std::function<void(Result<Bytes>)>> unanswered;
  hosts.tune_group = [&unanswered](NodeOptions& options) {
    options.answer = [&unanswered](NodeId, const Bytes&, auto reply) {
      unanswered.push_back(std::move(reply));
    };
  };
  hosts.found(1, {1, 2});
  const Reply<Bytes> reply;

  hosts.node(1, 1)->async_request(NodeId{2}, Bytes::copy_of("hello"), reply);

  CHECK(hosts.await(reply) == Errc::timed_out);
}

TEST_CASE("A session works on a hosted group", "[host]") {
  Hosts hosts(1);
  const auto clock = make_cluster_clock();
  TextMachine& inner = hosts.new_machine();
  const auto machine = SessionStateMachine::create(inner, clock).value();
  const Hosts::Started started;
  hosts.host(1)->async_start_group(GroupId{5}, hosts.founder(1, {1}), *machine, started);
  REQUIRE_FALSE(hosts.await(started));
  const Reply<Session> opened;
  const Reply<ProposeResult> proposed;
  const Reply<> closed;

  Session::async_open(*started.value(), clock, {}, opened);
  REQUIRE_FALSE(hosts.await(opened));
  opened.value().async_propose(Bytes::copy_of("a"), proposed);

  CHECK_FALSE(hosts.await(proposed));
  CHECK(inner.text() == "a");
  opened.value().async_close(closed);
  CHECK_FALSE(hosts.await(closed));
}

// --- status

TEST_CASE_METHOD(TwoGroups, "A host's status counts its groups", "[host]") {
  hosts.start(1, 7, hosts.founder(1, {1, 4}));
  await_sleep();

  const HostStatus status = hosts.host(1)->status();

  CHECK(status.id == NodeId{1});
  CHECK(status.groups == 3);
  CHECK(status.leaderless == 1);
  CHECK(status.leaders + hosts.host(2)->status().leaders + hosts.host(3)->status().leaders == 2);
  hosts.stop(1, 7);
  CHECK(hosts.host(1)->status().groups == 2);
}

TEST_CASE("A host's subscribers see present and later groups until they unsubscribe", "[host]") {
  Hosts hosts(1);
  hosts.found(1, {1});
  std::map<GroupId, Role> of_host;
  std::vector<Role> of_node;
  auto subscription = hosts.host(1)->subscribe(
      hosts.context().get_executor(),
      [&](GroupId group, const NodeStatus& status) { of_host[group] = status.role; });
  const auto of_one = hosts.node(1, 1)->subscribe(
      hosts.context().get_executor(), [&](const NodeStatus& now) { of_node.push_back(now.role); });

  hosts.found(2, {1});
  hosts.stop(1, 1);

  const std::map<GroupId, Role> expected{{GroupId{1}, Role::follower}, {GroupId{2}, Role::leader}};
  CHECK(hosts.until([&] { return of_host == expected && of_node.back() == Role::follower; }));
  CHECK(of_node.front() == Role::leader);
  subscription = {};
  hosts.found(3, {1});
  CHECK(of_host.size() == 2);
}

// --- members

TEST_CASE_METHOD(TwoGroups, "A replica moves to another host and back", "[host][members]") {
  REQUIRE_FALSE(hosts.commit(1, 1, "a"));
  const std::uint64_t from = GENERATE(1U, 3U);

  move(2, from, 4);
  REQUIRE_FALSE(hosts.commit(4, 1, "b"));
  CHECK(hosts.start(from, 1, hosts.founder(from, {1, 2, 3})) == Errc::removed);
  // Until the members have applied the end of the joint phase, they refuse the next change.
  const Index committed = hosts.node(4, 1)->status().applied;
  for (const std::uint64_t id : {std::uint64_t{2}, 4 - from})
    hosts.await([&] { return hosts.node(id, 1)->status().applied >= committed; });
  move(2, 4, from);

  CHECK_FALSE(hosts.commit(from, 1, "c"));
  CHECK(hosts.machine(from, 1).text() == "abc");
  CHECK(hosts.node(from, 1)->status().id != NodeId{from});
}

TEST_CASE_METHOD(TwoGroups, "An added replica restarts under its own ID", "[host][members]") {
  const NodeId added = hosts.add(1, 1, 4);
  const Reply<> promoted;
  hosts.node(2, 1)->async_promote(added, promoted);
  REQUIRE_FALSE(hosts.await(promoted));

  hosts.restart_host(4);
  REQUIRE_FALSE(hosts.start(4, 1, hosts.stored(4)));

  CHECK_FALSE(hosts.commit(4, 1, "a"));
  CHECK(hosts.node(4, 1)->status().membership->is_voter(added));
  CHECK(hosts.node(4, 1)->status().id == added);
}

TEST_CASE_METHOD(PatientGroups,
                 "A node that is behind promotes or removes a learner that was just added",
                 "[host][members]") {
  const bool promotes = GENERATE(true, false);
  const std::uint64_t by = leader(1);
  const std::uint64_t behind = by % 3 + 1;
  hosts.disk(behind).writes.shut();
  const NodeId added = hosts.add(by, 1, 4);
  Node& node = *hosts.node(behind, 1);
  REQUIRE_FALSE(node.status().membership->contains(added));
  const Reply<> changed;

  promotes ? node.async_promote(added, changed) : node.async_remove(added, changed);
  hosts.disk(behind).writes.open();

  REQUIRE_FALSE(hosts.await(changed));
  CHECK(node.status().membership->is_voter(added) == promotes);
  CHECK(node.status().membership->contains(added) == promotes);
}

TEST_CASE_METHOD(TwoGroups,
                 "An unknown member is neither promoted nor removed",
                 "[host][members]") {
  const Reply<> promoted;
  const Reply<> removed;

  hosts.node(2, 1)->async_promote(NodeId{9}, promoted);
  hosts.node(2, 1)->async_remove(NodeId{9}, removed);

  CHECK(hosts.await(promoted) == Errc::peer_not_found);
  CHECK(hosts.await(removed) == Errc::peer_not_found);
}

TEST_CASE_METHOD(TwoGroups, "A host gets only one member of a group", "[host][members]") {
  const Reply<NodeId> second;
  const Reply<NodeId> nowhere;

  hosts.node(1, 1)->async_add_learner(Hosts::member(3), second);
  hosts.node(1, 1)->async_add_learner(Member{}, nowhere);

  CHECK(hosts.await(second) == Errc::already_exists);
  CHECK(hosts.await(nowhere) == Errc::invalid_argument);
}

TEST_CASE_METHOD(TwoGroups, "A stopped replica learns of its removal later", "[host][members]") {
  hosts.stop(3, 1);
  const Reply<> removed;
  hosts.node(1, 1)->async_remove(NodeId{3}, removed);
  REQUIRE_FALSE(hosts.await(removed));

  REQUIRE_FALSE(hosts.start(3, 1, hosts.stored(3)));

  REQUIRE(hosts.until([&] { return hosts.node(3, 1)->status().failure.has_value(); }));
  CHECK(*hosts.node(3, 1)->status().failure == Errc::removed);
  CHECK_FALSE(hosts.commit(3, 0, "a"));
}

TEST_CASE_METHOD(TwoGroups, "A leader that stops hands over, and catches up later", "[host]") {
  const std::uint64_t old = leader(1);
  await_sleep();

  hosts.stop(old, 1);

  CHECK(hosts.commit(old, 1, "lost") == Errc::stopped);
  CHECK_FALSE(hosts.commit(old, 0, "a"));
  CHECK_FALSE(hosts.commit(old % 3 + 1, 1, "b"));
  REQUIRE_FALSE(hosts.start(old, 1, hosts.stored(old)));
  CHECK(hosts.reaches(old, 1, "b"));
}

TEST_CASE("A host gives each group to the voter that its rank function prefers", "[host]") {
  Hosts hosts(2, [](HostOptions& options) {
    options.heartbeat_interval = std::chrono::milliseconds(2);
    options.election_timeout = std::chrono::milliseconds(20);
    options.balance_leaders = true;
    options.rank = [](GroupId group, NodeId host) { return group.value == host.value ? 1U : 0U; };
  });
  hosts.found(2, {1, 2});
  const Reply<> moved;

  hosts.node(2, 2)->async_transfer_leadership(NodeId{1}, moved);
  hosts.await(moved);

  CHECK(hosts.until([&] { return hosts.node(2, 2)->status().role == Role::leader; }));
}

}  // namespace raftkit::test::group_test
