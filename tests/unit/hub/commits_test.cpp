// What one commit of a sleeping group costs, and how its followers hear of it.
#include <string>
#include <variant>
#include <vector>

#include <catch2/catch.hpp>

#include "support/printing.hpp"
#include "unit/hub/hubs.hpp"

namespace raftkit::test::commits_test {

using hub::NoticeKind;

/// The members of group 1 have confirmed each other's reports, and sleep.
struct Rested : Hubs {
  Rested() : Hubs({.tune_group = [](auto& options) { options.frequent_writes_per_tick = 10; }}) {
    commit("first");
    REQUIRE(rest());
    messages.clear();
    notices.clear();
  }

  void commit(const std::string& command) {
    propose(1, 1, command);
    settle();
  }
  [[nodiscard]] bool has_applied(std::uint64_t id, const std::string& command) const {
    return at(id, 1).applied.back() == command;
  }
};

TEST_CASE("A commit in a sleeping group takes four messages, and no follower waits for a tick",
          "[hub][sleep]") {
  Rested hubs;
  for (std::size_t round = 1; round <= 20; ++round) {
    hubs.commit(std::to_string(round));
    CHECK(hubs.has_applied(2, std::to_string(round)));
    CHECK(hubs.has_applied(3, std::to_string(round)));

    hubs.tick();

    CHECK(hubs.state(3, 1) == Hubs::State::asleep);
    REQUIRE(hubs.messages.size() == 4 * round);
  }
}

TEST_CASE("A leader that only gets single commands still ticks now and then", "[hub][sleep]") {
  Rested hubs;
  const std::uint64_t before = hubs.at(1, 1).replica->driver().now();
  for (int round = 0; round < 32; ++round) {
    hubs.commit("a");
    hubs.tick();
  }
  CHECK(hubs.at(1, 1).replica->driver().now() > before);
}

TEST_CASE("A leader with more to do does not sleep at its first tick", "[hub][sleep]") {
  Rested hubs;
  hubs.commit("a");
  SECTION("it has had many commands") {
    hubs.commit("b");
    hubs.commit("c");
  }
  SECTION("it awaits the confirmation of a report") {
    hubs.at(1, 1).replica->input().reports().renew();
  }
  hubs.tick();
  CHECK(hubs.sent(NoticeKind::sleep) == 0);
}

TEST_CASE("A follower catches up if the notice of a commit, or its entry, is lost", "[hub]") {
  Rested hubs;
  bool is_lossy = true;
  if (GENERATE(false, true)) {
    hubs.loses = [&](const hub::Notice& sent) {
      return is_lossy && sent.kind == NoticeKind::commit;
    };
  } else {
    hubs.loses_message = [&](const Envelope& sent) { return is_lossy && sent.to == NodeId{3}; };
  }
  hubs.commit("a");
  REQUIRE_FALSE(hubs.has_applied(3, "a"));
  is_lossy = false;

  CHECK(hubs.within(3, [&] { return hubs.has_applied(3, "a"); }));
}

TEST_CASE("The notice of a commit counts for the entry that it has overtaken", "[hub]") {
  Rested hubs;
  Envelope late;
  hubs.loses_message = [&](const Envelope& sent) {
    if (sent.to == NodeId{3}) late = sent;
    return sent.to == NodeId{3};
  };
  hubs.commit("a");
  hubs.freeze(1);

  hubs.host(3).hub->receive(std::move(late), hubs.host(1).store);
  hubs.settle();

  CHECK(hubs.has_applied(3, "a"));
}

TEST_CASE("A follower believes the notice of a commit only from its leader", "[hub]") {
  Rested hubs;
  hubs.loses = [](const hub::Notice& sent) { return sent.kind == NoticeKind::commit; };
  hubs.commit("a");
  driver::Driver& follower = hubs.at(3, 1).replica->input();
  const EntryId last{follower.term(), follower.status().last};

  follower.on_committed(NodeId{2}, hubs.host(2).store, last);
  follower.on_committed(NodeId{1}, hubs.host(2).store, last);
  follower.on_committed(NodeId{1}, hubs.host(1).store, {Term{1}, last.index});
  CHECK(follower.heard_commit() < last.index);

  const bool has_other_history = GENERATE(false, true);
  if (has_other_history) follower.reports().on_proof_of_loss(NodeId{1}, "it differs");
  follower.on_committed(NodeId{1}, hubs.host(1).store, last);
  CHECK((follower.status().commit == last.index) == !has_other_history);
}

}  // namespace raftkit::test::commits_test
