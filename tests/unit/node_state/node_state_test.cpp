// Captures, snapshots, waits and proposals in a term on real nodes, and what a state machine may
// rely on when the node captures or restores it.
#include <atomic>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <stdexcept>
#include <string>
#include <tuple>
#include <utility>  // Boost 1.74 needs it before Asio
#include <vector>

#include <boost/asio/use_future.hpp>
#include <catch2/catch.hpp>

#include "support/printing.hpp"
#include "support/snapshots.hpp"
#include "unit/node_state/probe.hpp"
#include "unit/runtime/cluster.hpp"

namespace state_node_test {

using namespace raftkit;        // NOLINT(google-build-using-namespace): domain words of the test
using namespace raftkit::test;  // NOLINT(google-build-using-namespace): as above
using std::chrono::milliseconds;
using SourcePtr = std::unique_ptr<SnapshotSource>;
using Codes = std::vector<error_code>;

/// Calls `start` with a handler, and returns the future of what that handler gets.
template <class Value, class Start>
std::future<Reply<Value>> ask(Start start) {
  auto promise = std::make_shared<std::promise<Reply<Value>>>();
  start([promise](error_code code, Value value) { promise->set_value({code, std::move(value)}); });
  return promise->get_future();
}

auto capture(Node& node) {
  return ask<SourcePtr>([&](auto done) { node.async_capture(done); });
}
auto snapshot(Node& node) {
  return ask<Index>([&](auto done) { node.async_snapshot(done); });
}
auto wait(Node& node, Index index, milliseconds timeout = milliseconds::max()) {
  return ask<Index>([&](auto done) { node.async_wait_applied(index, timeout, done); });
}
auto propose_in(Node& node, Term term, const std::string& command = "bound") {
  return ask<ProposeResult>(
      [&](auto done) { node.async_propose_in_term(term, Bytes::copy_of(command), done); });
}

Codes codes_of_all_calls(Node& node) {
  return {get(capture(node)).code,
          get(snapshot(node)).code,
          get(wait(node, Index{1})).code,
          get(propose_in(node, node.status().term)).code};
}

template <class Value>
Value value_of(std::future<Reply<Value>> future) {
  auto reply = get(std::move(future));
  REQUIRE(reply.code == error_code());
  return std::move(reply.value);
}

Index commit(Cluster& cluster, std::uint64_t id, const std::string& command) {
  return value_of(cluster.propose(id, command)).index;
}

StateMachineKind each_kind() {
  return GENERATE(StateMachineKind::in_memory, StateMachineKind::on_disk);
}

void retain_nothing(NodeOptions& options) {
  options.retained_entries = 0;
  options.retained_bytes = 0;
}

/// Starts node 1 of a cluster of one on `probe`, and waits until it has nothing left to apply.
Node& start_alone(Cluster& cluster, Probe& probe) {
  cluster.use(1, probe);
  cluster.start(1);
  REQUIRE(cluster.await([](const auto& all) { return all.contains(1) && all.at(1).published; }));
  return cluster.node(1);
}

/// Three nodes. Node 3 is cut off, and needs a snapshot with "a" and "b" when it rejoins.
struct LaggingFollower {
  explicit LaggingFollower(StateMachineKind kind) : first(kind), second(kind), third(kind) {
    cluster.use(1, first);
    cluster.use(2, second);
    cluster.use(3, third);
    cluster.network.isolate(NodeId{3});
    cluster.start(1);
    cluster.start(2);
    leader = cluster.await_leader();
    cluster.start(3);
    commit(cluster, leader, "a");
    last = commit(cluster, leader, "b");
    value_of(snapshot(cluster.node(leader)));
  }

  Probe first;
  Probe second;
  Probe third;
  Cluster cluster{3, retain_nothing};
  std::uint64_t leader = 0;
  Index last;
};

// --- async_capture

TEST_CASE("A capture during writes holds exactly the commands up to its index", "[node]") {
  Probe probe(each_kind());
  const bool on_strand = GENERATE(false, true);
  Cluster cluster(1, [&](NodeOptions& options) { options.apply_on_strand = on_strand; });
  Node& node = start_alone(cluster, probe);
  const Index first = commit(cluster, 1, "x");

  bool are_exact = true;
  for (int round = 0; round < 50; ++round) {
    std::ignore = cluster.propose(1, "x");
    const Index applied = node.status().applied;
    const SourcePtr source = value_of(capture(node));
    const Index at = source->meta().last.index;
    const std::string content = *drain(*source);
    are_exact = are_exact && at >= applied && content.size() == 2 * (at - first + 1);
  }

  CHECK(are_exact);
  CHECK_FALSE(probe.was_asked_for_another_state);
}

TEST_CASE("A captured source names the term and membership, and outlives the node", "[node]") {
  Probe probe;
  Cluster cluster(1);
  Node& node = start_alone(cluster, probe);
  const Index index = commit(cluster, 1, "a");
  const NodeStatus status = node.status();

  const SourcePtr source = get(node.async_capture(boost::asio::use_future));
  commit(cluster, 1, "b");
  cluster.stop(1);

  CHECK(source->meta() == SnapshotMeta{{status.term, index}, status.membership});
  CHECK(*drain(*source) == "a\n");
}

TEST_CASE("A capture that fails is reported and does not stop the node", "[node]") {
  Probe probe(each_kind());
  const bool saves_empty_state = probe.kind() == StateMachineKind::in_memory;
  probe.instead_of_capture = [calls = saves_empty_state ? -1 : 0]() mutable -> Probe::Source {
    if (++calls == 0) return Errc::not_supported;
    if (calls == 1) return Error(Errc::out_of_space, "no room for a checkpoint");
    if (calls == 2) return SourcePtr();
    throw std::runtime_error("broken");
  };
  Cluster cluster(1);
  Node& node = start_alone(cluster, probe);

  CHECK(get(capture(node)).code == Errc::out_of_space);
  CHECK(get(capture(node)).code == Errc::state_machine_failed);
  CHECK(get(capture(node)).code == Errc::state_machine_failed);

  CHECK_FALSE(get(cluster.propose(1, "a")).code);
  CHECK(cluster.lines(1).contain("capture_failed: the state machine could not capture its state"));
}

TEST_CASE("At most 16 captures wait, and an answered one makes room", "[node]") {
  Probe probe;
  Cluster cluster(1);
  Node& node = start_alone(cluster, probe);
  probe.applying.close();
  std::ignore = cluster.propose(1, "a");
  REQUIRE(probe.applying.await_blocked());

  for (int i = 0; i < 15; ++i)
    std::ignore = capture(node);
  auto last_taken = capture(node);
  // The worker takes this read together with the captures, and keeps their jobs while it runs.
  probe.reading.close();
  const auto slow_read = [&](const ReadPosition& at) {
    probe.reading.pass();
    return at.applied;
  };
  node.async_read_local(slow_read, [](error_code, Index) {});
  CHECK(get(capture(node)).code == Errc::overloaded);
  probe.applying.open();
  const SourcePtr source = value_of(std::move(last_taken));

  auto after_the_answers = capture(node);
  value_of(wait(node, Index{1}));  // The node has now taken or refused the capture.
  probe.reading.open();

  const error_code refusal = get(std::move(after_the_answers)).code;
  CHECK_FALSE(refusal);
  CHECK(*drain(*source) == "a\n");
}

// --- async_snapshot, async_wait_applied and async_propose_in_term

TEST_CASE("A requested snapshot is durable and the log is compacted when it completes", "[node]") {
  Probe probe(each_kind());
  Cluster cluster(1, retain_nothing);
  Node& node = start_alone(cluster, probe);
  const Index last = commit(cluster, 1, "a");

  CHECK(value_of(snapshot(node)) == last);

  CHECK(node.status().first == last + 1);
  const bool on_disk = probe.kind() == StateMachineKind::on_disk;
  CHECK((on_disk ? probe.synced.load() : cluster.snapshots(1).list()->back().last.index) == last);
  wait_until([&] { return cluster.snapshots(1).list()->size() == (on_disk ? 0U : 1U); });
}

TEST_CASE("A state machine without snapshots answers not_supported and goes on", "[node]") {
  Probe probe;
  probe.instead_of_capture = []() -> Probe::Source { return Errc::not_supported; };
  Cluster cluster(1);
  Node& node = start_alone(cluster, probe);

  CHECK(get(snapshot(node)).code == Errc::not_supported);
  CHECK(get(capture(node)).code == Errc::not_supported);
  CHECK_FALSE(get(cluster.propose(1, "a")).code);
}

TEST_CASE("A follower can wait for a command that the leader proposed in its term", "[node]") {
  Cluster cluster;
  cluster.start_all();
  const std::uint64_t leader = cluster.await_leader();
  const std::uint64_t follower = cluster.somebody_else(leader);
  const Term term = cluster.node(leader).status().term;
  CHECK(get(propose_in(cluster.node(follower), term)).code == Errc::not_leader);
  CHECK(get(propose_in(cluster.node(leader), term, "")).code == Errc::invalid_argument);

  const Index index = value_of(propose_in(cluster.node(leader), term)).index;

  CHECK(value_of(wait(cluster.node(follower), index)) >= index);
  CHECK(cluster.node(follower).status().applied >= index);
  CHECK(cluster.machine(follower).applied() == std::vector<std::string>{"bound"});
}

// --- every call in every condition of the node

TEST_CASE("Without a leader only the proposal in a term fails", "[node]") {
  Cluster cluster;
  cluster.start_all();
  const Index index = commit(cluster, cluster.await_leader(), "a");
  Node& node = cluster.node(1);
  value_of(wait(node, index));
  cluster.network.isolate(NodeId{1});
  REQUIRE(cluster.await([](const auto& all) { return !all.at(1).leader; }));

  CHECK(codes_of_all_calls(node) == Codes{{}, {}, {}, Errc::not_leader});
  CHECK(*drain(*value_of(capture(node))) == "a\n");
  CHECK(get(wait(node, Index{99}, milliseconds(1))).code == Errc::timed_out);
  CHECK(get(wait(node, Index{99}, milliseconds(-1))).code == Errc::invalid_argument);
}

TEST_CASE("A joining member has no state to capture before the leader's snapshot", "[node]") {
  Cluster cluster(1, [](NodeOptions& options) { options.bootstrap = nullptr; });
  cluster.add(2);
  cluster.start(2);

  CHECK(get(capture(cluster.node(2))).code == Errc::not_caught_up);
  CHECK(get(snapshot(cluster.node(2))).code == Errc::not_caught_up);
}

TEST_CASE("A stopping node finishes the captures that it has taken and refuses calls", "[node]") {
  Probe probe;
  Cluster cluster(1);
  Node& node = start_alone(cluster, probe);
  probe.applying.close();
  std::ignore = cluster.propose(1, "a");
  REQUIRE(probe.applying.await_blocked());
  auto captured = capture(node);
  auto waiting = wait(node, Index{99});

  auto stopped = cluster.async_stop(1);
  CHECK(codes_of_all_calls(node) == Codes(4, Errc::stopped));
  probe.applying.open();
  get(std::move(stopped));

  const auto captured_result = value_of(std::move(captured));
  CHECK(*drain(*captured_result) == "a\n");
  const auto waiting_result = get(std::move(waiting));
  CHECK(waiting_result.code == Errc::stopped);
  CHECK(codes_of_all_calls(node) == Codes(4, Errc::stopped));
}

TEST_CASE("A state machine that has failed is not captured, and all calls are answered", "[node]") {
  Probe probe;
  std::atomic<bool> is_broken = false;
  probe.before_apply = [&] {
    if (is_broken) throw std::runtime_error("broken");
  };
  Cluster cluster(1);
  Node& node = start_alone(cluster, probe);
  probe.applying.close();
  std::ignore = cluster.propose(1, "a");
  REQUIRE(probe.applying.await_blocked());
  auto captured = capture(node);
  auto saved = snapshot(node);
  auto waiting = wait(node, node.status().applied + 1);
  cluster.barrier(1);

  is_broken = true;
  probe.applying.open();

  const auto captured_result = get(std::move(captured));
  CHECK(captured_result.code == Errc::state_machine_failed);
  const auto saved_result = get(std::move(saved));
  CHECK(saved_result.code == Errc::stopped);
  const auto waiting_result = get(std::move(waiting));
  CHECK(waiting_result.code == Errc::stopped);
  CHECK(codes_of_all_calls(node) == Codes(4, Errc::stopped));
}

TEST_CASE("Calls during a restore see the restored state", "[node]") {
  LaggingFollower group(each_kind());
  Node& node = group.cluster.node(3);
  group.third.committing.close();
  group.cluster.network.rejoin(NodeId{3});
  REQUIRE(group.third.committing.await_blocked());

  auto captured = capture(node);
  auto saved = snapshot(node);
  CHECK(get(wait(node, group.last, milliseconds(0))).code == Errc::timed_out);
  CHECK(get(propose_in(node, node.status().term)).code == Errc::not_leader);
  group.third.committing.open();

  const auto captured_result = value_of(std::move(captured));
  CHECK(*drain(*captured_result) == "a\nb\n");
  const auto saved_result = value_of(std::move(saved));
  CHECK(saved_result >= group.last);
  CHECK_FALSE(group.third.was_asked_for_another_state);
}

// --- the contracts of StateMachine, SnapshotSource and SnapshotSink

TEST_CASE("A slow source of the node's own snapshot does not delay commands", "[node]") {
  Probe probe;
  Cluster cluster(1);
  Node& node = start_alone(cluster, probe);
  probe.reading.close();
  auto saved = snapshot(node);
  REQUIRE(probe.reading.await_blocked());

  const Index later = commit(cluster, 1, "a");
  probe.reading.open();

  const auto saved_result = value_of(std::move(saved));
  CHECK(saved_result < later);
  CHECK(probe.reading_threads() != probe.state_threads());
  CHECK_FALSE(probe.was_asked_for_another_state);
}

TEST_CASE("A slow source for a follower does not delay commands, and ends with a stop", "[node]") {
  LaggingFollower group(StateMachineKind::on_disk);
  Probe& probe = group.leader == 1 ? group.first : group.second;
  probe.reading.close();
  group.cluster.network.rejoin(NodeId{3});
  REQUIRE(probe.reading.await_blocked());

  commit(group.cluster, group.leader, "c");
  auto stopped = group.cluster.async_stop(group.leader);
  probe.reading.open();
  get(std::move(stopped));

  CHECK(probe.open_sources == 0);
  CHECK(probe.reading_threads() != probe.state_threads());
  CHECK_FALSE(probe.was_asked_for_another_state);
}

TEST_CASE("A restore runs on the apply worker, also while a source is open", "[node]") {
  LaggingFollower group(each_kind());
  const SourcePtr source = value_of(capture(group.cluster.node(3)));

  group.cluster.network.rejoin(NodeId{3});
  value_of(wait(group.cluster.node(3), group.last));
  commit(group.cluster, 3, "c");

  CHECK(group.cluster.counts(3).of(CounterMetric::snapshots_received) > 0);
  CHECK(group.third.state_threads().size() == 1);
  CHECK(source->meta().last.index == Index{1});
  CHECK_FALSE(group.third.was_asked_for_another_state);
}

TEST_CASE("A received snapshot is stored until the sink commits, and longer in memory", "[node]") {
  LaggingFollower group(each_kind());
  SnapshotStore& store = group.cluster.snapshots(3);
  group.third.committing.close();
  group.cluster.network.rejoin(NodeId{3});
  REQUIRE(group.third.committing.await_blocked());

  CHECK(*content_of(store, store.list()->back().last) == "a\nb\n");
  group.third.committing.open();
  value_of(wait(group.cluster.node(3), group.last));
  get(group.cluster.async_stop(3));

  CHECK(store.list()->empty() == (group.third.kind() == StateMachineKind::on_disk));
}

}  // namespace state_node_test
