// Node and Host with witnesses, end to end on the loopback transport.
#include <chrono>

#include <catch2/catch.hpp>

#include "support/printing.hpp"
#include "unit/witness/nodes.hpp"

namespace raftkit::test::witness::node_test {

TEST_CASE("A witness never calls the given state machine, also after a restart",
          "[witness][node]") {
  Nodes nodes({2, 1});
  nodes.commit("a");
  REQUIRE(nodes.catches_up(3));

  nodes.stop(3);
  nodes.commit("b");
  REQUIRE_FALSE(nodes.start(nodes.options(3)));

  CHECK(nodes.catches_up(3));
  CHECK(nodes.site(3).machine.calls == 0);
  CHECK(nodes.site(1).machine.state.text() == "ab");
}

TEST_CASE("A witness refuses every caller that needs a state or changes the group",
          "[witness][node]") {
  Nodes nodes({2, 1});
  Node& node = nodes.node(3);
  std::map<std::string, error_code> codes;
  const auto note = [&codes](const char* call) {
    codes[call] = Errc::timed_out;
    return [&codes, call](error_code code, auto&&...) { codes[call] = code; };
  };

  node.async_propose(Bytes::copy_of("a"), note("propose"));
  node.async_propose_in_term(node.status().term, Bytes::copy_of("a"), note("propose_in_term"));
  node.async_read_index(note("read_index"));
  node.async_read([] { return 1; }, note("read"));
  node.async_wait_applied(Index{1}, std::chrono::seconds(1), note("wait_applied"));
  node.async_capture(note("capture"));
  node.async_transfer_leadership(NodeId{2}, note("transfer_leadership"));
  node.async_change_membership({.steps = {step(MemberOperation::make_learner, 4)}}, note("change"));
  node.async_add_learner("http://four.invalid:2380", note("add_learner"));
  node.async_add_witness("http://five.invalid:2380", note("add_witness"));
  node.async_promote(NodeId{2}, note("promote"));
  node.async_remove(NodeId{2}, note("remove"));
  nodes.node(1).async_transfer_leadership(NodeId{3}, note("transfer to the witness"));

  for (const auto& call : codes) {
    nodes.world.await([&call] { return call.second != Errc::timed_out; });
    INFO(call.first);
    CHECK(call.second == Errc::is_witness);
  }
}

TEST_CASE("A witness that is added gets a snapshot without content", "[witness][node]") {
  Nodes nodes({2, 0}, GENERATE(StateMachineKind::in_memory, StateMachineKind::on_disk));
  const bool as_learner = GENERATE(true, false);
  const std::string url = "http://witness.invalid:2380";
  nodes.commit("secret");

  const auto added = nodes.ask<NodeId>([&](const auto& done) {
    as_learner ? nodes.node(1).async_add_learner(url, done)
               : nodes.node(1).async_add_witness(url, done);
  });
  const std::uint64_t id = added.value().value;
  REQUIRE_FALSE(nodes.start(nodes.options(id)));

  REQUIRE(nodes.world.until([&] { return nodes.node(id).status().published; }));
  CHECK(nodes.node(id).status().membership->is_witness(NodeId{id}));
  CHECK(nodes.snapshot_size(id) == 0);
  CHECK(nodes.site(id).machine.calls == 0);
}

TEST_CASE("A witness compacts its own log, and restarts from its empty snapshot",
          "[witness][node]") {
  Nodes nodes({2, 1});
  NodeOptions options = nodes.options(3);
  options.snapshot_count = 5;
  nodes.stop(3);
  nodes.start(options);

  // Only a newly applied entry starts a snapshot, and only if no other one is being saved.
  REQUIRE(nodes.world.until([&] {
    nodes.commit("a");
    return nodes.node(3).status().first > Index{10};
  }));
  nodes.stop(3);
  CHECK(nodes.snapshot_size(3) == 0);

  REQUIRE_FALSE(nodes.start(options));
  nodes.commit("b");
  CHECK(nodes.catches_up(3));
}

TEST_CASE("A node does not start on the log of the other role", "[witness][node]") {
  Nodes nodes({2, 1});
  const std::uint64_t id = GENERATE(2U, 3U);
  nodes.stop(id);
  NodeOptions options = nodes.options(id);
  options.bootstrap = nullptr;
  options.self.is_witness = !options.self.is_witness;

  CHECK(nodes.start(options) == Errc::invalid_option);
  CHECK_FALSE(nodes.start(nodes.options(id)));
}

TEST_CASE("A witness warns of a voter that is behind, but not of a learner",
          "[witness][node][W12]") {
  Nodes nodes({2, 1});
  const auto added = nodes.ask<NodeId>([&](const auto& done) {
    nodes.node(1).async_add_learner("http://learner.invalid:2380", done);
  });
  const NodeId learner = added.value();
  NodeOptions options = nodes.options(learner.value);
  options.self.is_witness = false;
  REQUIRE_FALSE(nodes.start(options));
  REQUIRE(nodes.world.until([&] { return nodes.node(learner.value).status().published; }));

  // The learner's log ends with an uncommitted entry, and the witness then gets further ones.
  nodes.commit("before");
  nodes.stop(2);
  nodes.world.network().isolate(NodeId{3});
  const Index last = nodes.node(1).status().last;
  nodes.node(1).async_propose(Bytes::copy_of("a"), Reply<ProposeResult>());
  REQUIRE(nodes.world.until([&] { return nodes.node(learner.value).status().last > last; }));
  nodes.stop(learner.value);
  nodes.world.network().rejoin(NodeId{3});
  nodes.commit("b");
  REQUIRE(nodes.catches_up(3));
  nodes.stop(1);

  const Lines& lines = *nodes.site(3).lines;
  REQUIRE_FALSE(nodes.start(options));
  CHECK(nodes.world.until(
      [&] { return lines.contain("vote_refused: the candidate's log is behind"); }));
  CHECK_FALSE(lines.has("candidate_behind"));

  REQUIRE_FALSE(nodes.start(nodes.options(2)));
  CHECK(nodes.world.until([&] { return lines.has("candidate_behind"); }));
}

TEST_CASE("Subscribers, the gauge and the log show when the leader relies on the witness",
          "[witness][node]") {
  Nodes nodes({2, 1});
  nodes.stop(2);
  nodes.commit("a");
  const Nodes::Site& leader = nodes.site(1);
  bool relies = false;
  const Subscription subscription =
      nodes.node(1).subscribe(nodes.world.context().get_executor(),
                              [&](const NodeStatus& status) { relies = status.relies_on_witness; });

  REQUIRE(nodes.world.until([&] { return relies && leader.gauge->value == 1; }));
  CHECK(leader.lines->contain(
      "relies_on_witness: too few data members keep up, so writes are committed with the witness "
      "and may be stored in one site only; bring the other data members back"));

  nodes.start(nodes.options(2));
  REQUIRE(nodes.world.until([&] { return !relies && leader.gauge->value == 0; }));
  CHECK(leader.lines->contain(
      "data_members_in_step: a quorum of data members holds all writes again"));
}

TEST_CASE("A witness that hears its leader does not log that a candidate is behind",
          "[witness][node]") {
  Nodes nodes({2, 1});
  nodes.commit("a");
  const NodeId leader = nodes.node(1).status().leader.value();
  const NodeId follower{3 - leader.value};
  const Lines& lines = *nodes.site(3).lines;

  nodes.world.network().cut(leader, follower);
  nodes.world.network().cut(follower, leader);

  CHECK(nodes.world.until(
      [&] { return lines.contain("vote_refused: the current leader is still active"); }));
}

TEST_CASE("Options whose witnesses do not fit the founders are refused", "[witness][node]") {
  const auto refusal = [](Shape shape, std::uint64_t id, bool is_witness) {
    NodeOptions options;
    options.cluster = ClusterId{7};
    options.self = {.id = NodeId{id}, .store = StoreId{1}, .is_witness = is_witness};
    options.bootstrap = shape.founders();
    const auto valid = options.validate();
    return valid ? std::string() : valid.error().message();
  };

  CHECK_THAT(refusal({2, 1}, 3, false), Catch::Contains("self.is_witness"));
  CHECK_THAT(refusal({2, 1}, 1, true), Catch::Contains("self.is_witness"));
  CHECK_THAT(refusal({1, 2}, 1, false), Catch::Contains("fewer than a majority"));
  CHECK(refusal({2, 1}, 3, true).empty());
}

// --- hosts

/// Founds the group on hosts 1 to 3, with its witness on host `witness`.
void found(Hosts& hosts, std::uint64_t group, std::uint64_t witness, std::uint64_t generation = 0) {
  std::vector<Member> members{Hosts::member(1), Hosts::member(2), Hosts::member(3)};
  members.at(witness - 1).is_witness = true;
  for (std::uint64_t host = 1; host <= 3; ++host) {
    GroupOptions options = hosts.stored(host);
    options.node.bootstrap = founding_membership(members);
    options.node.self.is_witness = host == witness;
    options.generation = generation;
    REQUIRE_FALSE(hosts.start(host, group, options));
  }
  for (std::uint64_t host = 1; host <= 3; ++host)
    hosts.await([&] { return hosts.node(host, group)->status().published; });
}

GroupOptions as_witness(GroupOptions options) {
  options.node.self.is_witness = true;
  return options;
}

TEST_CASE("A host is a witness for one group and a data member for another", "[witness][host]") {
  Hosts hosts(3);
  found(hosts, 1, 3);
  found(hosts, 2, 2, 7);

  REQUIRE_FALSE(hosts.commit(1, 1, "a"));
  REQUIRE_FALSE(hosts.commit(3, 2, "b"));

  CHECK(hosts.commit(3, 1, "c") == Errc::is_witness);
  CHECK(hosts.reaches(2, 1, "a"));
  CHECK(hosts.reaches(3, 2, "b"));
  CHECK((hosts.machine(3, 1).text() + hosts.machine(2, 2).text()).empty());
}

TEST_CASE("A host starts a stored replica only with its role", "[witness][host]") {
  Hosts hosts(3);
  found(hosts, 1, 3);
  found(hosts, 2, 2);
  hosts.restart_host(3);
  GroupOptions forced = as_witness(hosts.stored(3));
  forced.force_new_group = true;

  CHECK(hosts.start(3, 1, hosts.stored(3)) == Errc::invalid_option);
  CHECK(hosts.start(3, 2, as_witness(hosts.stored(3))) == Errc::invalid_option);
  CHECK(hosts.start(3, 1, forced) == Errc::is_witness);
  REQUIRE_FALSE(hosts.start(3, 1, as_witness(hosts.stored(3))));

  hosts.stop_host(2);
  CHECK_FALSE(hosts.commit(1, 1, "with the witness"));
}

TEST_CASE("A witness is added to a group on hosts, directly or as a learner", "[witness][host]") {
  Hosts hosts(3);
  hosts.found(1, {1, 2});
  hosts.commit(1, 1, "a");

  const Reply<NodeId> added;
  GENERATE(true, false) ? hosts.node(1, 1)->async_add_learner(Hosts::member(3), added)
                        : hosts.node(1, 1)->async_add_witness(Hosts::member(3), added);
  REQUIRE_FALSE(hosts.await(added));
  REQUIRE_FALSE(hosts.start(3, 1, as_witness(hosts.joiner(3, added.value()))));
  REQUIRE(hosts.until([&] { return hosts.node(3, 1)->status().published; }));

  hosts.stop_host(2);
  CHECK_FALSE(hosts.commit(1, 1, "b"));
  CHECK(hosts.machine(3, 1).text().empty());
}

}  // namespace raftkit::test::witness::node_test
