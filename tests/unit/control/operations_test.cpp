// The commands of raftkit-ctl, carried out by hosts in virtual time. tests/control runs the tool.
#include "unit/control/operated.hpp"

namespace raftkit::test::operations {

TEST_CASE("The status names a dead host, and no further host may stop") {
  Operated cluster;
  CHECK_THAT(cluster.must_run(0, {"status"}), Contains("All is well"));
  CHECK_THAT(cluster.must_run(0, {"may-stop"}), Contains("Yes"));

  cluster[2].kill();
  cluster.pass(seconds(10));

  CHECK_THAT(cluster.refusal(0, {"status"}), Contains("host2 is unreachable"));
  CHECK_THAT(cluster.refusal(0, {"may-stop"}), Contains("would have no working quorum"));
  CHECK_THAT(cluster.must_run(0, {"may-stop", "host2"}), Contains("Yes"));
  cluster.serve(cluster[2].start());
  CHECK_THAT(cluster.must_run(0, {"wait"}), Contains("All is well"));
}

TEST_CASE("A host is ready when it has caught up, and while it reaches a leader") {
  Operated cluster;
  CHECK(cluster.is_ready(2));
  cluster[2].kill();
  cluster.serve(cluster[2].start());
  CHECK_FALSE(cluster.is_ready(2));

  cluster.pass(seconds(10));

  CHECK(cluster.is_ready(2));
  cluster[0].kill();
  cluster[1].kill();
  cluster.pass(seconds(10));
  CHECK_FALSE(cluster.is_ready(2));
  CHECK_FALSE(cluster.report_of(2).start);
}

TEST_CASE("A leader reports how far each follower has come") {
  Operated cluster;
  cluster[0].take_leadership(GroupId{0});

  const control::ReplicaReport own = cluster.report_of(0).replicas.at(GroupId{0});

  REQUIRE(own.members.size() == 3);
  for (const control::MemberReport& each : own.members)
    CHECK((each.id == own.id || each.match > Index{1}));
}

TEST_CASE("The tables list the groups and the members, and a wrong group is refused") {
  Operated cluster;

  CHECK_THAT(cluster.must_run(0, {"groups"}), Contains("GROUP") && Contains("host1"));
  CHECK_THAT(cluster.must_run(0, {"members"}, GroupId{1}), Contains("host2") && Contains("leader"));
  CHECK_THAT(cluster.run(0, {.words = {"status"}, .is_json = true}).text, Catch::StartsWith("{"));
  CHECK_THAT(cluster.refusal(0, {"members"}), Contains("name the group with --group"));
  CHECK_THAT(cluster.refusal(0, {"members"}, GroupId{9}), Contains("no host that answers has"));
}

TEST_CASE("An operator pauses the placement, and adds and removes a group") {
  Operated cluster;

  cluster.must_run(0, {"pause"});
  CHECK(cluster[0].status().is_paused);
  CHECK_THAT(cluster.must_run(0, {"wait"}),
             Contains("warning paused") && Contains("`raftkit-ctl resume`"));
  cluster.must_run(1, {"resume"});
  CHECK_FALSE(cluster[1].status().is_paused);
  cluster.must_run(0, {"add-group"}, GroupId{7});
  CHECK(cluster[0].ask(GroupId{7}) == "1");
  CHECK(cluster.run(0, {.words = {"remove-group"}, .group = GroupId{7}}).kind == Kind::question);
  CHECK(cluster[0].ask(GroupId{7}) == "2");
  cluster.must_run(0, {"remove-group"}, GroupId{7});
  CHECK(error_of(cluster[0].query(GroupId{7})) == Errc::not_found);
}

TEST_CASE("The retirement of a host ends when it is empty") {
  Operated cluster;
  cluster.serve(cluster[3].start());
  cluster.settle();

  cluster.must_run(0, {"retire", "host1"});

  CHECK(cluster[0].status().hosts.at(1).is_empty);
  cluster.must_run(0, {"unretire", "host1"});
  CHECK_FALSE(cluster[0].status().hosts.at(1).is_retired);
  CHECK_THAT(cluster.refusal(0, {"retire", "nobody"}), Contains("nobody"));
}

TEST_CASE("The status advises a retirement only if another host can take the replicas") {
  Operated cluster;
  cluster[2].kill();
  cluster.pass(seconds(10));
  CHECK_THAT(cluster.refusal(0, {"status"}),
             Contains("No other host can replace it") && !Contains("retire"));

  cluster.serve(cluster[3].start());
  cluster.pass(seconds(10));

  CHECK_THAT(cluster.refusal(0, {"status"}),
             Contains("replaces a host after") && Contains("`raftkit-ctl retire host2`"));
  cluster.must_run(0, {"pause"});
  CHECK_THAT(cluster.refusal(0, {"status"}),
             Contains("or resume the placement") && !Contains("retire"));
  cluster.must_run(0, {"resume"});
  cluster.must_run(0, {"retire", "host2"});
  CHECK_THAT(cluster.must_run(0, {"wait"}), Contains("All is well"));
}

TEST_CASE("A retirement that cannot end is a warning, for which no script waits") {
  Operated cluster;
  cluster[0].placement().change({.retired = {{cluster[2].id(), true}}},
                                {[](const Result<void>&) {}, cluster[0].placement().executor()});
  cluster.pass(seconds(10));

  CHECK_THAT(cluster.must_run(0, {"wait"}),
             Contains("has 1 problem") && Contains("warning no_spare_host") &&
                 Contains("`raftkit-ctl unretire host2`"));

  cluster.must_run(0, {"unretire", "host2"});
  CHECK_THAT(cluster.must_run(0, {"wait"}), Contains("All is well"));
}

TEST_CASE("A recovery is refused beside a quorum, and lets the last host serve") {
  Operated cluster;
  cluster.refusal(0, {"recover"});
  cluster.refusal(0, {"recover"}, GroupId{0});
  cluster[1].kill();
  cluster[2].kill();
  cluster.pass(seconds(10));
  CHECK_THAT(cluster.refusal(0, {"status"}),
             Contains("Recover groups that") && !Contains("raftkit-ctl recover"));

  cluster.must_run(0, {"recover"});

  CHECK(cluster[0].ask(GroupId{0}) == "2");
  CHECK(cluster[0].ask(GroupId{1}) == "2");
}

TEST_CASE("A host that has just started releases the cluster's hold") {
  Operated cluster;
  cluster.must_run(0, {"hold-level", "1"});
  for (std::size_t each = 0; each < 3; ++each)
    cluster[each].kill();
  for (std::size_t each = 0; each < 3; ++each)
    cluster.serve(cluster[each].start());

  CHECK(cluster.must_run(2, {"release-level"}) == "The cluster lets the level rise.\n");

  cluster.pass(seconds(5));
  CHECK_FALSE(cluster[0].placement().list()->held_level());
}

TEST_CASE("A held level reaches every host, and needs no number") {
  Operated cluster;

  CHECK_THAT(cluster.must_run(0, {"hold-level"}), Contains("holds the level at 1"));
  CHECK(cluster[2].placement().list()->held_level() == 0U);
  cluster.must_run(0, {"hold-level", "1"});
  CHECK(cluster[2].placement().list()->held_level() == 1U);
  cluster.must_run(1, {"release-level"});
  CHECK_FALSE(cluster[1].placement().list()->held_level());
}

}  // namespace raftkit::test::operations
