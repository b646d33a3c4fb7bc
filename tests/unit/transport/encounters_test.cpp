// What follows when a caller has another history: rules H6 and H7 of docs/protocol.md.
#include "transport/http/encounters.hpp"

#include <memory>
#include <vector>

#include <catch2/catch.hpp>

namespace raftkit::transport::encounters_test {

namespace {

using Stage = base::Standing::Stage;
using Outcome = Encounters::Outcome;

/// One end of a handshake. Its cluster has the members 1, 2 and 3, whose store IDs end in theirs.
struct End final : base::StandingPort {
  End(std::uint64_t cluster, std::uint64_t id, std::uint64_t stores, base::Heritage heritage = {})
      : identity{ClusterId{cluster}, NodeId{id}, StoreId{stores + id}, {}},
        encounters(std::move(heritage)) {
    encounters.set_port(*this);
    for (const std::uint64_t each : {1U, 2U, 3U}) {
      members.voters.emplace_back(each);
      members.members.push_back({.id = NodeId{each},
                                 .peer_urls = {"url" + std::to_string(each)},
                                 .store = StoreId{stores + each}});
    }
  }

  [[nodiscard]] base::Standing standing() const override { return own; }
  [[nodiscard]] bool is_former_founder(NodeId /*peer*/) const override { return seeks_founder; }
  void contest(NodeId /*peer*/, const Error& /*why*/) override { ++verdicts; }

  [[nodiscard]] MembershipPtr shared() const { return std::make_shared<const Membership>(members); }
  /// The handshake goes through its text.
  [[nodiscard]] Hello hello_to(const End& callee) const {
    Hello hello = make_hello(identity, callee.identity.node, StreamKind::messages, {}, 1);
    if (own.origin != 0) hello.versions = kHostVersions;
    encounters.introduce(hello, shared());
    return read_hello(to_request(hello, "host")).value();
  }
  [[nodiscard]] Outcome calls(const End& callee) const {
    return callee.encounters.judge(hello_to(callee), callee.identity, callee.shared());
  }

  LocalIdentity identity;
  Membership members;
  Encounters encounters;
  base::Standing own = {Stage::serving};
  bool seeks_founder = false;
  int verdicts = 0;
};

base::Heritage successor_of(std::uint64_t cluster, std::vector<std::uint64_t> origins) {
  return base::Heritage{.origins = std::move(origins)}.bequeathed(ClusterId{cluster});
}

}  // namespace

TEST_CASE("A heritage survives its text, and unknown words do not harm it", "[encounters]") {
  base::Heritage heritage = successor_of(7, {11, 12});
  heritage.origins = {21};
  heritage.lone_founders = {{NodeId{1}, {"http://a:1", "http://[::1]:2"}}};

  CHECK(base::Heritage::parse("later=1/2 origin=x " + heritage.text() + "\r\n") == heritage);
  CHECK(base::Heritage::parse(heritage.text(1)).predecessors ==
        std::vector{heritage.predecessors.back()});
}

TEST_CASE("A replaced caller stops, and its successor does too if both have served",
          "[encounters]") {
  const auto [caller, callee, outcome] = GENERATE(table<Stage, Stage, Outcome>({
      {Stage::begun, Stage::serving, Outcome::stop_caller},
      {Stage::barred, Stage::serving, Outcome::stop_caller},
      {Stage::serving, Stage::founding, Outcome::stop_caller},
      {Stage::serving, Stage::begun, Outcome::stop_both},
      {Stage::serving, Stage::serving, Outcome::stop_both},
      {Stage::serving, Stage::barred, Outcome::none},
  }));
  CAPTURE(caller, callee);
  End old(7, 2, 10);
  End successor(8, 1, 20, successor_of(GENERATE(0U, 7U), {12}));
  old.own.stage = caller;
  successor.own.stage = callee;

  CHECK(old.calls(successor) == outcome);
  const auto admitted =
      successor.encounters.admit(old.hello_to(successor), successor.identity, successor.shared());
  CHECK((admitted.error() == Errc::history_mismatch) == (outcome != Outcome::none));
  CHECK(successor.verdicts == (outcome == Outcome::stop_both ? 1 : 0));
}

TEST_CASE("A successor knows a caller by any drawn name, and not by a cluster ID", "[encounters]") {
  End successor(8, 1, 20, successor_of(7, {11}));
  successor.own.stage = Stage::begun;

  CHECK(End(7, 2, 10).calls(successor) == Outcome::stop_both);  // It expects store 11 there.
  CHECK(End(7, 2, 30, {.origins = {11}}).calls(successor) == Outcome::stop_both);
  CHECK(End(7, 2, 30).calls(successor) == Outcome::none);
  CHECK(End(9, 2, 10).calls(successor) == Outcome::none);
}

TEST_CASE("Two successors of one history both stop while both serve", "[encounters]") {
  End one(8, 1, 20, successor_of(7, {11, 12}));
  const End other(9, 5, 30, successor_of(7, {12, 13}));

  CHECK(one.calls(other) == Outcome::stop_both);
  CHECK(one.calls(End(8, 2, 20, one.encounters.heritage())) == Outcome::none);
  CHECK(one.calls(End(9, 5, 30, successor_of(6, {41}))) == Outcome::none);
  CHECK(one.calls(End(7, 2, 10)) == Outcome::stop_both);  // It calls its own predecessor.
  one.own.stage = Stage::begun;
  CHECK(one.calls(other) == Outcome::none);
}

TEST_CASE("Two foundings of one cluster both stop if each has a quorum of other voters",
          "[encounters]") {
  End first(7, 2, 10);
  End second(7, 1, 20);
  CHECK(first.calls(second) == Outcome::none);

  first.members.voters.emplace_back(4);
  CHECK(first.calls(second) == Outcome::stop_both);

  second.members.members.at(1).store = {};
  CHECK(first.calls(second) == Outcome::none);

  second.identity.cluster = ClusterId{8};  // It has started from other data.
  CHECK(first.calls(second) == Outcome::stop_both);
}

TEST_CASE("Two restores of one placed backup both stop", "[encounters]") {
  End first(8, 2, 20, successor_of(0, {5}));
  End second(8, 1, 30, successor_of(0, {5}));
  first.own.origin = second.own.origin = 6;
  CHECK(first.calls(second) == Outcome::none);

  second.own.origin = 9;
  CHECK(first.calls(second) == Outcome::stop_both);
}

TEST_CASE("The call for a former founder never stops its caller", "[encounters]") {
  End cluster(7, 2, 10);
  cluster.seeks_founder = true;
  cluster.members.members.erase(cluster.members.members.begin());
  End again(7, 1, 20);
  CHECK(cluster.calls(again) == Outcome::ignore);

  again.members.members.resize(1);
  CHECK(cluster.calls(again) == Outcome::stop_callee);
  CHECK(cluster.calls(End(8, 1, 20, successor_of(0, {12}))) == Outcome::stop_callee);

  again.seeks_founder = true;  // It has moved, and its old URL still leads to it.
  CHECK(again.calls(again) == Outcome::ignore);

  cluster.own = {Stage::begun, 5};
  CHECK(cluster.calls(End(8, 1, 20, successor_of(0, {5}))) == Outcome::ignore);
}

TEST_CASE("A member calls a lone founder only while no member has its address", "[encounters]") {
  End member(7, 2, 10, {.lone_founders = {{NodeId{9}, {"url1"}}}});
  CHECK(member.encounters.absent_founders(NodeId{2}, member.shared()).empty());

  member.members.members.erase(member.members.members.begin());
  CHECK(member.encounters.absent_founders(NodeId{2}, member.shared()).size() == 1);
}

}  // namespace raftkit::transport::encounters_test
