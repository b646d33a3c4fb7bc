// What a leader sends to a witness, and when: the rules W3 to W9 of docs/protocol.md.
#include <algorithm>

#include <catch2/catch.hpp>

#include "support/core_group.hpp"
#include "support/printing.hpp"
#include "unit/witness/cores.hpp"

namespace raftkit::test::witness::replication_test {

bool are_hollow(const std::vector<Entry>& entries) {
  return !entries.empty() && std::ranges::all_of(entries, [](const Entry& entry) {
    return entry.type == EntryType::hollow && entry.payload.empty();
  });
}

/// Proposes a command to member 1, and returns whether it is committed without a tick.
bool commits_at_once(Cores& cores) {
  const Index index = cores.propose("command");
  return cores.status(1).commit >= index;
}

// --- hollow entries

TEST_CASE("A witness gets only the IDs of commands, with both sites and with one",
          "[witness][W3]") {
  const Shape shape = GENERATE(from_range(all_shapes()));
  Cores cores(shape);

  cores.propose("a");
  cores.tick();
  cores.disconnect(shape.other_site());
  const Index last = cores.propose("b");
  cores.mend(shape.other_site());
  cores.tick(2);

  CHECK(are_hollow(cores.entries_sent_to(shape.witness())));
  CHECK(cores.core(shape.size()).disk.at(last).id == cores.core(1).disk.at(last).id);
  CHECK(cores.status(shape.size()).applied == last);
  CHECK(cores.stored(shape.data, EntryType::hollow) == 0);
  CHECK(commands(cores.core(shape.data).applied) == Strings{"a", "b"});
}

TEST_CASE("A witness gets membership entries whole", "[witness][W3]") {
  Cores cores({2, 1});
  const Member published{.id = NodeId{2}, .name = "two", .store = StoreId{102}};

  REQUIRE(cores.core(1).node.propose({{EntryType::member_update, encode(published)}}));
  cores.propose("a");
  REQUIRE_FALSE(cores.change(MemberOperation::make_learner, 4));
  cores.tick();

  CHECK(*cores.status(3).membership == *cores.status(1).membership);
  CHECK(cores.status(3).membership->find(NodeId{2})->name == "two");
  CHECK(cores.stored(3, EntryType::normal) == 0);
}

TEST_CASE("A leader refuses the proposal of a hollow entry", "[witness][W3]") {
  Cores cores({2, 1});

  CHECK(code_of(cores.core(1).node.propose({{EntryType::hollow, {}}})) == Errc::not_supported);
}

/// Member 1 commits commands without the witness, and keeps them only on its disk.
void leave_witness_behind(Cores& cores) {
  cores.lose({3});
  for (int count = 0; count < 20; ++count)
    cores.propose("command");
  cores.core(1).node.release_memory();
}

TEST_CASE("A witness that lacks only commands costs the leader no read from the disk",
          "[witness][W3]") {
  Cores cores({2, 1}, [](RaftOptions& options) { options.max_append_bytes = 100; });
  leave_witness_behind(cores);

  cores.mend({3});
  cores.tick();

  CHECK(cores.status(3).last == cores.status(1).last);
  CHECK(cores.core(1).fetches.empty());
  CHECK(are_hollow(cores.entries_sent_to(3)));
  CHECK(cores.messages<AppendRequest>(1, 3).front().entries.size() < 20);
}

TEST_CASE("A leader reads a membership entry from the disk for a witness, and drops the commands",
          "[witness][W3]") {
  Cores cores({2, 1});
  leave_witness_behind(cores);
  REQUIRE_FALSE(cores.change(MemberOperation::make_learner, 4));
  leave_witness_behind(cores);

  cores.mend({3});
  cores.tick();

  CHECK(cores.core(1).fetches.size() == 1);
  CHECK(cores.status(3).last == cores.status(1).last);
  CHECK(cores.status(3).membership->is_learner(NodeId{4}));
  CHECK(commands(cores.entries_sent_to(3)).empty());
}

// --- with both sites

TEST_CASE("A witness gets the committed entries once per tick", "[witness][W4]") {
  const Shape shape = GENERATE(from_range(redundant_shapes()));
  Cores cores(shape);

  cores.propose("a");
  cores.propose("b");
  REQUIRE(commits_at_once(cores));
  CHECK(cores.messages<AppendRequest>(1, shape.witness()).empty());

  cores.tick();
  CHECK(cores.messages<AppendRequest>(1, shape.witness()).at(0).entries.size() == 3);
  CHECK(cores.entries_sent_to(shape.witness()).size() == 3);
}

TEST_CASE("A witness gets no entry that a data quorum has not stored", "[witness][W4]") {
  const Shape shape = GENERATE(from_range(redundant_shapes()));
  Cores cores(shape);
  cores.hang(shape.other_site());

  const Index index = cores.propose("a");
  cores.tick(kTimeout - 1);

  CHECK(cores.entries_sent_to(shape.witness()).empty());
  CHECK(cores.status(1).commit < index);
  CHECK_FALSE(cores.relies());
}

TEST_CASE("No commit waits for a lost witness", "[witness][W4]") {
  const Shape shape = GENERATE(from_range(redundant_shapes()));
  Cores cores(shape);

  cores.disconnect({shape.witness()});
  CHECK(commits_at_once(cores));
  CHECK_FALSE(cores.within(3 * kTimeout, [&] { return cores.relies(); }));
}

// --- leaning

TEST_CASE("A leader leans after the other site has been silent for a timeout", "[witness][W5]") {
  const Shape shape = GENERATE(from_range(redundant_shapes()));
  Cores cores(shape);
  cores.lose(shape.other_site());

  cores.tick(kTimeout - 1);
  CHECK_FALSE(cores.relies());
  cores.tick();

  CHECK(cores.relies());
  CHECK(commits_at_once(cores));
}

TEST_CASE("A leader leans after an entry has waited a timeout for members that answer",
          "[witness][W5]") {
  const Shape shape = GENERATE(from_range(redundant_shapes()));
  Cores cores(shape);
  cores.hang(shape.other_site());

  const Index index = cores.propose("a");
  cores.tick(kTimeout + 1);

  CHECK(cores.relies());
  CHECK(cores.status(1).commit == index);
}

TEST_CASE("A leader leans at once when the connections to the other site break", "[witness][W5]") {
  const Shape shape = GENERATE(from_range(redundant_shapes()));
  Cores cores(shape);
  cores.lose(shape.other_site());
  const Index waiting = cores.propose("a");

  cores.disconnect(shape.other_site());

  CHECK(cores.relies());
  CHECK(cores.status(1).commit == waiting);
}

TEST_CASE("A leader does not lean while three of four data members answer", "[witness][W5]") {
  Cores cores({4, 1});

  cores.disconnect({4});

  CHECK(commits_at_once(cores));
  CHECK_FALSE(cores.within(3 * kTimeout, [&] { return cores.relies(); }));
}

TEST_CASE("A new leader leans after a third of the timeout", "[witness][W5]") {
  Cores cores({2, 1});
  cores.lose({1});
  REQUIRE(cores.within(2 * kTimeout, [&] { return cores.leads(2); }));

  cores.tick(kTimeout / 3 - 1);
  CHECK(cores.status(2).commit < cores.status(2).last);
  cores.tick();

  CHECK(cores.relies(2));
  CHECK(cores.status(2).commit == cores.status(2).last);
}

TEST_CASE("A single data member relies on its witness until that is removed", "[witness][W5]") {
  Cores cores({1, 1});

  CHECK_FALSE(cores.within(3 * kTimeout, [&] { return !cores.relies(); }));
  CHECK(commits_at_once(cores));

  REQUIRE_FALSE(cores.change(MemberOperation::remove, 2));
  CHECK_FALSE(cores.relies());
}

TEST_CASE("A leaning leader sends nothing that the remaining site could still lose",
          "[witness][W6]") {
  const Shape shape = GENERATE(from_range(all_shapes()));
  Cores cores(shape);
  cores.disconnect(shape.other_site());
  cores.hang({1});

  cores.propose("not synced");
  cores.tick(2 * kTimeout);
  CHECK(cores.entries_sent_to(shape.witness()).empty());

  cores.restart(1);
  REQUIRE(cores.within(3 * kTimeout, [&] { return cores.relies(cores.leader() == 2 ? 2 : 1); }));
}

TEST_CASE("A leaning leader sends nothing that only the lost site has synced", "[witness][W6]") {
  Cores cores({2, 1});
  cores.hang({1});
  const Index index = cores.propose("synced by member 2 only");
  REQUIRE(cores.core(2).disk.contains(index));

  cores.disconnect({2});
  cores.tick(2);
  REQUIRE(cores.relies());
  CHECK(cores.status(3).last < index);

  cores.mend({1});
  CHECK(cores.status(1).commit == index);
}

TEST_CASE("A leaning leader waits for all data members of a quorum", "[witness][W6]") {
  Cores cores({4, 1});
  cores.disconnect({3, 4});
  cores.hang({2});

  const Index index = cores.propose("a");
  cores.tick(2 * kTimeout);
  CHECK(cores.entries_sent_to(5).empty());

  cores.mend({2});
  CHECK(cores.status(1).commit == index);
}

TEST_CASE("A leaning leader sends an older term's entry only together with one of its own",
          "[witness][W6]") {
  Cores cores({2, 1});
  cores.loses = [](const Envelope& envelope) { return envelope.to == NodeId{1}; };
  const Index old = cores.propose("not committed");
  cores.lose({1});
  cores.hang({2});
  REQUIRE(cores.within(3 * kTimeout, [&] { return cores.relies(2); }));

  cores.tick(2);
  CHECK(cores.status(3).last < old);

  cores.mend({2});
  CHECK(cores.status(2).commit == old + 1);
}

TEST_CASE("The only data member that holds the log cannot leave", "[witness][W7]") {
  Cores cores({2, 1});
  cores.disconnect({2});

  REQUIRE_FALSE(cores.change(MemberOperation::remove, 1));
  cores.tick(3 * kTimeout);
  CHECK(cores.entries_sent_to(3).empty());
  CHECK(cores.status(1).membership->is_voter(NodeId{1}));

  cores.mend({2});
  CHECK(cores.within(2, [&] { return !cores.status(1).membership->contains(NodeId{1}); }));
}

TEST_CASE("A new leader does not commit its own removal with only the witness", "[witness][W7]") {
  Cores cores({2, 1});
  cores.disconnect({2});
  REQUIRE_FALSE(cores.change(MemberOperation::remove, 1));

  cores.restart(1);
  REQUIRE(cores.within(3 * kTimeout, [&] { return cores.relies(); }));
  cores.tick(kTimeout);

  CHECK(cores.status(1).membership->is_voter(NodeId{1}));
}

TEST_CASE("A new leader that only waits for its own removal makes way for the others",
          "[witness][W7]") {
  Cores cores({2, 1});
  cores.disconnect({2});
  REQUIRE_FALSE(cores.change(MemberOperation::remove, 1));
  cores.restart(1);
  REQUIRE(cores.within(3 * kTimeout, [&] { return cores.relies(); }));

  CHECK(cores.within(kTimeout, [&] { return !cores.leads(1); }));
  CHECK_FALSE(cores.within(3 * kTimeout, [&] { return cores.leads(1); }));
}

TEST_CASE("A leaning leader can remove the members of the lost site", "[witness][W7]") {
  const Shape shape = GENERATE(Shape{2, 1}, Shape{4, 1});
  Cores cores(shape);
  cores.disconnect(shape.other_site());

  for (const std::uint64_t id : shape.other_site())
    cores.change(MemberOperation::remove, id);
  cores.tick(kTimeout);

  CHECK(cores.status(1).membership->voters.size() == shape.data / 2 + 1);
  CHECK(commits_at_once(cores));
  CHECK(cores.relies() == (shape.data == 2));
}

TEST_CASE("A joint phase ends only once a new data voter holds the log", "[witness][W7]") {
  Cores cores({2, 1});
  cores.disconnect({2});

  REQUIRE(cores.core(1).node.propose_membership_change(
      {.steps = {step(MemberOperation::remove, 1), step(MemberOperation::make_voter, 4)}}));
  cores.tick(kTimeout / 2);
  CHECK(cores.status(1).membership->is_voter(NodeId{1}));

  cores.start(4, Cores::As::data_member);
  cores.mend({2});
  CHECK(cores.within(kTimeout, [&] { return !cores.status(1).membership->contains(NodeId{1}); }));
}

// --- the return

TEST_CASE("Members that answer but store nothing do not end the leaning", "[witness][W8]") {
  const Shape shape = GENERATE(from_range(redundant_shapes()));
  Cores cores(shape);
  cores.disconnect(shape.other_site());
  cores.propose("a");
  cores.tick(kTimeout);

  cores.mend(shape.other_site());
  cores.hang(shape.other_site());

  CHECK_FALSE(cores.within(3 * kTimeout, [&] { return !commits_at_once(cores); }));
}

TEST_CASE("A site that always lags by a tick still ends the leaning", "[witness][W8]") {
  const Shape shape = GENERATE(from_range(redundant_shapes()));
  Cores cores(shape);
  cores.disconnect(shape.other_site());
  cores.propose("a");
  cores.tick(kTimeout);

  for (int tick = 0; tick < kTimeout; ++tick) {
    cores.mend(shape.other_site());
    cores.hang(shape.other_site());
    cores.propose("command");
    cores.tick();
  }

  CHECK_FALSE(cores.relies());
  CHECK_FALSE(commits_at_once(cores));
}

TEST_CASE("A leader that has stopped leaning relies on the witness until the site has caught up",
          "[witness][W9]") {
  const Shape shape = GENERATE(from_range(redundant_shapes()));
  Cores cores(shape);
  cores.disconnect(shape.other_site());
  REQUIRE(commits_at_once(cores));

  cores.mend(shape.other_site());
  cores.hang(shape.other_site());
  cores.tick(3);
  CHECK_FALSE(commits_at_once(cores));
  CHECK(cores.relies());

  cores.mend(shape.other_site());
  cores.tick();
  CHECK_FALSE(cores.relies());
}

TEST_CASE("A leader that has stepped down does not rely on a witness", "[witness][W9]") {
  Cores cores({2, 1});
  cores.disconnect({2});
  REQUIRE(cores.core(1).node.relies_on_witness());

  cores.lose({3});
  REQUIRE(cores.within(2 * kTimeout, [&] { return !cores.leads(1); }));

  CHECK_FALSE(cores.core(1).node.relies_on_witness());
}

TEST_CASE("A leader that hears no one does not strand the other site", "[witness][W6]") {
  Cores cores({2, 1}, [](RaftOptions& options) { options.max_inflight_messages = 2; });
  cores.loses = [](const Envelope& envelope) { return envelope.to == NodeId{1}; };

  for (int tick = 0; tick < 2 * kTimeout && cores.leads(1); ++tick) {
    cores.propose("never acknowledged");
    cores.tick();
  }

  CHECK(cores.status(3).last <= cores.status(2).last);
  CHECK(cores.within(5 * kTimeout, [&] { return cores.leads(2); }));
}

TEST_CASE("Without pre-vote, the site with all writes learns the witness's term",
          "[witness][W10]") {
  Cores cores({2, 1}, [](RaftOptions& options) { options.pre_vote = false; });
  cores.loses = [](const Envelope& envelope) {
    return envelope.from != NodeId{3} && envelope.to != NodeId{3};
  };
  cores.propose("a");
  cores.tick(50 * kTimeout);
  cores.lose({1});
  cores.tick(4 * kTimeout);

  cores.restart(1);
  cores.mend({1});

  CHECK(cores.within(10 * kTimeout, [&] { return cores.leads(1); }));
}

TEST_CASE("Under reads, a follower behind a thin link is sent what it lacks about once",
          "[witness][replication]") {
  constexpr std::size_t missing = 60;
  constexpr int reads_per_append = 20;
  Cores cores(GENERATE(Shape{3, 0}, Shape{2, 1}),
              [](RaftOptions& options) { options.max_append_bytes = 100'000; });
  cores.disconnect({2});
  for (std::size_t count = 0; count < missing; ++count)
    cores.propose(std::string(10'000, 'x'));
  std::deque<Envelope> link;  // Heartbeats overtake the appends in it.
  cores.loses = [&](const Envelope& envelope) {
    const bool is_slow =
        envelope.to == NodeId{2} && std::holds_alternative<AppendRequest>(envelope.message);
    if (is_slow) link.push_back(envelope);
    return is_slow;
  };
  cores.sent.clear();
  cores.mend({2});

  for (std::uint64_t read = 1; read <= 1'000; ++read) {
    REQUIRE(cores.core(1).node.read_index(ReadId{read}));
    cores.settle();
    for (bool is_free = read % reads_per_append == 0; is_free && !link.empty(); link.pop_front()) {
      is_free = std::get<AppendRequest>(link.front().message).entries.empty();
      REQUIRE(cores.core(2).node.step(std::move(link.front())));
    }
  }

  CHECK(cores.status(2).last == cores.status(1).last);
  CHECK(cores.entries_sent_to(2).size() <= missing * 3 / 2);
}

}  // namespace raftkit::test::witness::replication_test
