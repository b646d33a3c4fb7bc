// Groups with a witness on hubs: sleep, the choice of leaders, and conversion.
#include <algorithm>

#include <catch2/catch.hpp>

#include "support/printing.hpp"
#include "unit/hub/hubs.hpp"
#include "unit/witness/shapes.hpp"

namespace raftkit::test::witness::hub_test {

bool relies(const Hubs& hubs, std::uint64_t host) {
  return hubs.raft(host, 1).relies_on_witness;
}

/// Gives host 3 the highest rank, and host 2 the next.
void rank_in_reverse(hub::HubOptions& options) {
  options.rank = [](GroupId, NodeId host) { return host.value; };
  options.balance_leaders = true;
  options.balance_after_timeouts = 1;
}

TEST_CASE("A group with a witness sleeps once the witness has the whole log", "[witness][hub]") {
  const Shape shape = GENERATE(from_range(all_shapes()));
  Hubs hubs({.hosts = shape.size(), .founders = shape.founders()});

  REQUIRE(hubs.succeeds(hubs.propose(1, 1, "a")));
  REQUIRE(hubs.rest());
  hubs.messages.clear();
  hubs.tick(5 * kTimeout);

  CHECK(hubs.raft(shape.witness(), 1).applied == hubs.raft(1, 1).last);
  CHECK(hubs.at(shape.witness(), 1).applied.empty());
  CHECK(hubs.messages.empty());
}

TEST_CASE("A sleeping leader stops relying on the witness when the other site returns",
          "[witness][hub]") {
  Hubs hubs({.founders = Shape{}.founders()});
  hubs.kill(2);
  if (GENERATE(true, false)) hubs.propose(1, 1, "a");
  REQUIRE(hubs.rest());
  REQUIRE(relies(hubs, 1));

  hubs.restart(2);

  CHECK(hubs.within(kTimeout, [&] { return !relies(hubs, 1); }));
  CHECK(hubs.rest());
  CHECK(hubs.at(2, 1).applied == hubs.at(1, 1).applied);
}

TEST_CASE("A sleeping leader stops relying on the witness when a frozen site thaws",
          "[witness][hub]") {
  Hubs hubs({.founders = Shape{}.founders()});
  hubs.freeze(2);
  REQUIRE(hubs.succeeds(hubs.propose(1, 1, "a")));
  REQUIRE(hubs.rest());
  REQUIRE(relies(hubs, 1));

  hubs.thaw(2);

  CHECK(hubs.within(2 * kTimeout, [&] { return !relies(hubs, 1); }));
  CHECK(hubs.rest());
}

TEST_CASE("A sleeping group elects the other data member when the leader's site is lost",
          "[witness][hub]") {
  Hubs hubs({.tune_hub = rank_in_reverse, .founders = Shape{}.founders()});
  REQUIRE(hubs.succeeds(hubs.propose(2, 1, "a")));
  REQUIRE(hubs.rest());

  hubs.freeze(2);

  CHECK(hubs.within(2 * kTimeout, [&] { return hubs.leads(1, 1); }));
  CHECK(hubs.succeeds(hubs.propose(1, 1, "b")));
  CHECK(hubs.at(1, 1).applied == Strings{"a", "b"});
}

TEST_CASE("Leadership moves to the data member with the highest rank, not to the witness",
          "[witness][hub]") {
  Hubs hubs({.tune_hub = rank_in_reverse, .founders = Shape{}.founders()});
  REQUIRE(hubs.leads(2, 1));
  hubs.kill(2);
  REQUIRE(hubs.within(3 * kTimeout, [&] { return hubs.leads(1, 1); }));

  hubs.restart(2);
  hubs.tick(10 * kTimeout);

  CHECK(hubs.leads(2, 1));
  CHECK(std::ranges::none_of(hubs.notices, [](const hub::Notice& notice) {
    return notice.kind == hub::NoticeKind::claim && notice.from == NodeId{3};
  }));
}

TEST_CASE("A host with a full disk hands its groups to the other data member", "[witness][hub]") {
  Hubs hubs({.groups = 3, .founders = Shape{}.founders()});
  hubs.host(1).write_outcome = Errc::out_of_space;

  hubs.propose(1, 1, "a");

  CHECK(hubs.within(3 * kTimeout, [&] { return hubs.status(2).leaders == 3; }));
  CHECK(hubs.succeeds(hubs.propose(2, 1, "b")));
  CHECK(hubs.succeeds(hubs.propose(2, 3, "c")));
}

TEST_CASE("A witness that joins a host's group as a learner has itself converted",
          "[witness][hub]") {
  const auto tune = [](driver::DriverOptions& options) {
    options.self.is_witness = options.raft.id == NodeId{33};
  };
  Hubs hubs({.tune_group = tune, .founders = Shape{2, 0}.founders()});
  REQUIRE(hubs.succeeds(
      hubs.change(1, MemberOperation::make_learner, {.id = NodeId{33}, .host = NodeId{3}})));

  hubs.join(3, 1, 33);

  CHECK(hubs.within(kTimeout, [&] { return hubs.raft(3, 1).membership->is_witness(NodeId{33}); }));
  CHECK(hubs.rest());
}

}  // namespace raftkit::test::witness::hub_test
