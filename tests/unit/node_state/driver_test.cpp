// The driver's part of snapshots on request, waits for an index, and proposals bound to a term.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include "support/driver_group.hpp"
#include "support/printing.hpp"

namespace state_driver_test {

using namespace raftkit;        // NOLINT(google-build-using-namespace): domain words of the test
using namespace raftkit::test;  // NOLINT(google-build-using-namespace): as above
using Port = DriverGroup::Port;
using Strings = std::vector<std::string>;
using AnswerPtr = std::shared_ptr<Answer>;

auto record_in(const AnswerPtr& answer) {
  return [answer](error_code code, Index index) { *answer = {code, {}, index, answer->count + 1}; };
}

AnswerPtr snapshot(DriverGroup& group, std::uint64_t id) {
  auto answer = std::make_shared<Answer>();
  group.node(id).retention().request_snapshot(record_in(answer));
  group.node(id).flush();
  return answer;
}

AnswerPtr wait(DriverGroup& group, std::uint64_t id, Index index, std::uint64_t ticks = 100) {
  auto answer = std::make_shared<Answer>();
  group.node(id).wait_applied(index, ticks, record_in(answer));
  return answer;
}

AnswerPtr propose_in(DriverGroup& group, std::uint64_t id, Term term) {
  auto answer = std::make_shared<Answer>();
  group.node(id).propose(Bytes::copy_of("bound"),
                         [answer](error_code code, const driver::Proposed& proposed) {
                           record_in(answer)(code, proposed.index);
                         },
                         {term});
  return answer;
}

bool succeeded_at(const AnswerPtr& answer, Index index) {
  return answer->count == 1 && !answer->code && answer->index == index;
}

bool failed_with(const AnswerPtr& answer, Errc code) {
  return answer->count == 1 && answer->code == code;
}

/// Commits `count` commands through node 1, and returns the index of the last one.
Index commit(DriverGroup& group, int count = 1) {
  AnswerPtr last;
  for (int i = 0; i < count; ++i)
    last = group.propose(1, "c");
  group.settle();
  group.tick(1);
  return last->index;
}

/// Reports `outcome` for the one snapshot that node 1 is saving.
void end_save(DriverGroup& group, const Result<void>& outcome) {
  auto& saves = group.ports(1).saves;
  REQUIRE(saves.size() == 1);
  const SnapshotMeta saved = saves.front();
  saves.clear();
  group.node(1).snapshot_saved(saved, outcome);
  group.node(1).flush();
}

/// Leaves node 3 with the leader's snapshot on its way to the disk. Returns the snapshot's index.
Index begin_installation(DriverGroup& group) {
  group.elect(1);
  commit(group);
  group.hold(3, Port::network);
  const Index last = commit(group, 20);
  snapshot(group, 1);
  group.settle();
  group.hold(3, Port::disk);
  group.resume(3, Port::network);
  group.tick(1, 5);
  REQUIRE(group.node(3).status().commit == last);
  REQUIRE(group.node(3).applied_index() < last);
  return last;
}

/// Node 1 queues proposals from now on, because its transfer to node 2 cannot finish.
void begin_stuck_transfer(DriverGroup& group) {
  group.elect(1);
  group.hold(2, Port::network);
  group.transfer(1, NodeId{2});
  group.settle();
}

// --- snapshots

TEST_CASE("A requested snapshot is answered only when the log has been compacted", "[driver]") {
  DriverGroup group({});
  group.elect(1);
  const Index last = commit(group, 10);
  group.hold(2, Port::compaction);

  const auto answer = snapshot(group, 2);
  group.settle();
  CHECK(answer->count == 0);
  group.resume(2, Port::compaction);
  group.settle();

  CHECK(succeeded_at(answer, last));
  CHECK(group.node(2).status().first == last - 1);  // two entries are retained
}

TEST_CASE("Requests for a snapshot of the same state share one", "[driver]") {
  DriverGroup group({});
  group.elect(1);
  const Index last = commit(group);

  const auto first = snapshot(group, 1);
  const auto during = snapshot(group, 1);
  end_save(group, {});
  group.settle();
  const auto after = snapshot(group, 1);

  CHECK(succeeded_at(first, last));
  CHECK(succeeded_at(during, last));
  CHECK(succeeded_at(after, last));
  CHECK(group.ports(1).saves.empty());
}

TEST_CASE("A request is not answered by the outcome of an older snapshot", "[driver]") {
  const bool older_fails = GENERATE(false, true);
  DriverGroup group({});
  group.elect(1);
  commit(group);
  snapshot(group, 1);
  const auto in_progress = std::exchange(group.ports(1).saves, {});
  const Index last = commit(group);

  const auto answer = snapshot(group, 1);
  CHECK(group.ports(1).saves.empty());
  group.ports(1).saves = in_progress;
  end_save(group, older_fails ? Result<void>(Errc::out_of_space) : Result<void>());
  group.settle();

  CHECK(succeeded_at(answer, last));
}

TEST_CASE("A requested snapshot that failed can be requested again at once", "[driver]") {
  DriverGroup group({});
  group.elect(1);
  const Index last = commit(group);

  const auto failed = snapshot(group, 1);
  end_save(group, Errc::out_of_space);
  CHECK(failed_with(failed, Errc::out_of_space));
  CHECK(group.ports(1).saves.empty());
  const auto again = snapshot(group, 1);
  group.settle();

  CHECK(succeeded_at(again, last));
}

TEST_CASE("The leader's snapshot answers a request that came during its installation", "[driver]") {
  DriverGroup group({});
  const Index last = begin_installation(group);

  const auto answer = snapshot(group, 3);
  CHECK(answer->count == 0);
  CHECK(group.ports(3).saves.empty());
  group.resume(3, Port::disk);
  group.settle();

  CHECK(succeeded_at(answer, last));
}

TEST_CASE("At most 1,000 requests wait for a snapshot", "[driver]") {
  DriverGroup group({});
  group.elect(1);
  AnswerPtr last_taken;
  for (int i = 0; i < 1'000; ++i)
    last_taken = snapshot(group, 1);

  CHECK(last_taken->count == 0);
  CHECK(failed_with(snapshot(group, 1), Errc::overloaded));
}

TEST_CASE("The state to capture changes when the restore is queued, not before", "[driver]") {
  DriverGroup group({});
  const Index last = begin_installation(group);
  CHECK(group.node(3).state_to_capture()->last.index == group.node(3).applied_index());

  group.hold(3, Port::state_machine);
  group.resume(3, Port::disk);
  group.settle();

  REQUIRE(group.ports(3).restores.size() == 1);
  CHECK(*group.node(3).state_to_capture() == group.ports(3).restores.front());
  CHECK(group.node(3).state_to_capture()->last.index == last);
}

// --- waiting for an index

TEST_CASE("A wait ends when its index is applied, not when it is committed", "[driver]") {
  DriverGroup group({});
  group.elect(1);
  const Index applied = commit(group);
  CHECK(succeeded_at(wait(group, 2, applied - 1, 0), applied));
  const auto next = wait(group, 2, applied + 1);
  const auto later = wait(group, 2, applied + 2);

  group.hold(2, Port::state_machine);
  commit(group);
  CHECK(next->count == 0);
  group.resume(2, Port::state_machine);
  group.settle();

  CHECK(succeeded_at(next, applied + 1));
  CHECK(later->count == 0);
}

TEST_CASE("A wait ends when a restored snapshot has passed its index", "[driver]") {
  DriverGroup group({});
  const Index last = begin_installation(group);
  const auto answer = wait(group, 3, last - 5);

  group.hold(3, Port::state_machine);
  group.resume(3, Port::disk);
  group.settle();
  CHECK(answer->count == 0);
  group.resume(3, Port::state_machine);
  group.settle();

  CHECK(succeeded_at(answer, last));
}

TEST_CASE("Waits are bounded in number and in time", "[driver]") {
  DriverGroup group({.tune = [](driver::DriverOptions& own) { own.max_pending_reads = 1; }});
  CHECK(failed_with(wait(group, 1, Index{99}, 0), Errc::timed_out));
  const auto answer = wait(group, 1, Index{99}, 3);
  CHECK(failed_with(wait(group, 1, Index{99}), Errc::overloaded));

  group.tick(1, 3);
  CHECK(answer->count == 0);
  group.tick(1);

  CHECK(failed_with(answer, Errc::timed_out));
  CHECK(wait(group, 1, Index{99})->count == 0);
}

TEST_CASE("The end of a stop answers those who wait for an index or a snapshot", "[driver]") {
  DriverGroup group({});
  group.elect(1);
  const auto waiting = wait(group, 2, Index{99});
  const auto saving = snapshot(group, 2);

  group.node(2).end_stop();

  CHECK(failed_with(waiting, Errc::stopped));
  CHECK(failed_with(saving, Errc::stopped));
}

// --- proposals in a term

TEST_CASE("Only the leader of the given term takes a proposal for that term", "[driver]") {
  DriverGroup group({});
  group.elect(1);
  const Term term = group.node(1).term();

  CHECK(failed_with(propose_in(group, 2, term), Errc::not_leader));
  CHECK(failed_with(propose_in(group, 1, Term{term.value - 1}), Errc::not_leader));
  CHECK(failed_with(propose_in(group, 1, Term{term.value + 1}), Errc::not_leader));
  const auto answer = propose_in(group, 1, term);
  group.settle();

  CHECK(succeeded_at(answer, group.node(1).status().last));
  CHECK(group.applied(1) == Strings{"bound"});
}

TEST_CASE("A queued proposal for a term is not forwarded to the next leader", "[driver]") {
  DriverGroup group({});
  group.elect(1);
  group.transfer(1, NodeId{2});

  group.propose(1, "before");
  const auto answer = propose_in(group, 1, group.node(1).term());
  group.propose(1, "after");
  group.settle();
  group.tick(2);

  REQUIRE(group.node(2).soft_state().role == Role::leader);
  CHECK(failed_with(answer, Errc::not_leader));
  CHECK(group.applied(2) == Strings{"before", "after"});
}

TEST_CASE("A queued proposal for a term is appended if the leader stays", "[driver]") {
  DriverGroup group({});
  begin_stuck_transfer(group);
  const Term term = group.node(1).term();

  const auto answer = propose_in(group, 1, term);
  group.settle();
  CHECK(answer->count == 0);
  group.tick(1, 12);

  CHECK(group.node(1).term() == term);
  CHECK(succeeded_at(answer, group.node(1).status().last));
}

TEST_CASE("A queued proposal for a term fails when the leader steps down in it", "[driver]") {
  DriverGroup group(
      {.tune = [](driver::DriverOptions& own) { own.raft.max_uncommitted_bytes = 1; }});
  group.elect(1);
  const Term term = group.node(1).term();
  group.hold(1, Port::network);
  group.propose(1, "fills the limit");
  group.settle();

  const auto answer = propose_in(group, 1, term);
  group.tick(1, 25);

  CHECK(group.node(1).term() == term);
  CHECK(failed_with(answer, Errc::not_leader));
}

}  // namespace state_driver_test
