// The commands of raftkit-ctl for one group or one replica, and what a replica reports.
#include "control/explain.hpp"
#include "unit/control/operated.hpp"

namespace raftkit::test::operations {

constexpr GroupId kFirst{0};

/// The placement leaves the replicas to the operator, and host 0 leads the first group.
struct Paused : Operated {
  Paused() {
    must_run(0, {"pause"});
    (*this)[0].take_leadership(kFirst);
    pass(seconds(1));
  }
};

TEST_CASE_METHOD(Paused, "The leadership moves to the named member, or to any other") {
  CHECK(must_run(0, {"move-leader", "host2"}, kFirst) == "host2 leads.\n");
  CHECK((*this)[2].leads(kFirst));
  CHECK_THAT(refusal(2, {"move-leader", "nobody"}, kFirst), Contains("nobody"));

  must_run(2, {"move-leader"}, kFirst);

  CHECK_FALSE((*this)[2].leads(kFirst));
}

TEST_CASE_METHOD(Paused, "A replica is added, moved and removed") {
  serve((*this)[3].start());
  pass(seconds(5));
  const auto voters = [this] {
    pass(seconds(3));
    return (*this)[0].locate(kFirst);
  };

  must_run(0, {"add-replica", "host3"}, kFirst);
  CHECK(voters().size() == 4);
  const control::Reply question = run(0, {.words = {"remove", "host1"}, .group = kFirst});
  CHECK(question.kind == Kind::question);
  CHECK_THAT(question.text, Contains("host1 can never rejoin"));
  CHECK(run(0, {.words = {"remove", "host1"}, .group = kFirst, .is_confirmed = true, .shown = "?"})
            .kind == Kind::question);
  must_run(0, {"remove", "host1"}, kFirst);
  pass(seconds(10));
  must_run(0, {"move-replica", "host2", "host1"}, kFirst);

  CHECK(voters().size() == 3);
  CHECK(std::ranges::count(voters(), (*this)[2].id()) == 0);
}

TEST_CASE_METHOD(Paused, "No command takes the quorum away, or adds a dead host") {
  (*this)[2].kill();
  pass(seconds(10));

  CHECK_THAT(refusal(0, {"remove", "host1"}, kFirst), Contains("quorum"));
  CHECK_THAT(refusal(0, {"add-replica", "host2"}, kFirst), Contains("start it first"));
  CHECK_THAT(refusal(0, {"erase"}, kFirst), Contains("--discard-data"));
}

TEST_CASE_METHOD(Paused, "A wrong argument is refused with its cause") {
  const std::vector<std::pair<std::vector<std::string>, const char*>> cases = {
      {{"hold-level", "x"}, "is not a level"},
      {{"hold-level", "4294967296"}, "is not a level"},
      {{"repair"}, "is healthy"},
      {{"repair", "host0"}, "cannot be the source"},
      {{"drain", "host0", "host1"}, "use retire"},
      {{"restore", "file", "x", "host0"}, "is not a generation"},
      {{"restore", "group-1-5.backup", "2", "host0", "host1"}, "another group"},
      {{"add-learner", "nobody"}, "nobody"},
      {{"promote", "nobody"}, "nobody"},
      {{"retire", "9=http://w:1"}, "has no host"},
      {{"backup", "/member/file"}, "own files"},
      {{"backup", "/"}, "is a directory"},
      {{"status", "now"}, "status"},
      {{"frobnicate"}, "frobnicate"},
  };
  for (const auto& [words, cause] : cases)
    CHECK_THAT(refusal(0, words, kFirst), Contains(cause));
  for (const char* verb : {"restart", "erase", "snapshot", "add-group", "remove-group", "compare"})
    CHECK_THAT(refusal(0, {verb}), Contains("name the group"));
  CHECK_THAT(refusal(0, {"remove-group"}, kHostListGroup), Contains("needs its list"));
  CHECK_THAT(refusal(0, {"erase"}, GroupId{9}), Contains("stores no replica"));
  CHECK_THAT(refusal(0, {"restore", "f", "2", "host0"}, GroupId{9}), Contains("has no group 9"));
}

TEST_CASE_METHOD(Paused, "A change is logged with its outcome, and a view is not") {
  must_run(1, {"groups"});
  CHECK_FALSE((*this)[1].log->has("control_command"));

  CHECK_THAT(must_run(1, {"snapshot"}, kFirst), Contains("covers the entries up to"));
  refusal(1, {"repair"}, kFirst);

  CHECK_THAT(must_run(0, {"events"}),
             Contains("snapshot --group 0") && Contains("has succeeded") &&
                 Contains("control_failed") && Contains("an operator has sent"));
}

TEST_CASE_METHOD(Paused, "A backup is refused without a quorum, unless it may be stale") {
  (*this)[1].kill();
  (*this)[2].kill();
  pass(seconds(10));

  CHECK_THAT(refusal(0, {"backup", "/none/file"}, kFirst), Contains("add --stale"));
  CHECK_THAT(run(0, {.words = {"backup", "/none/all"}, .may_be_stale = true}).text,
             Contains("group 0 has no quorum"));
  CHECK_THAT(refusal(0, {"status"}), Contains("Groups that serve no call: 2."));
}

TEST_CASE_METHOD(Paused, "A backup that fails gives its own error") {
  CHECK_THAT(refusal(0, {"backup", "/none/file"}, kFirst), Contains("/none"));
}

TEST_CASE_METHOD(Paused, "One replica holds the level until it is released") {
  must_run(1, {"hold-level", "1"}, kFirst);
  CHECK(report_of(1).details.held_level == 1U);
  CHECK_FALSE(report_of(0).details.held_level);

  must_run(1, {"release-level"}, kFirst);

  pass(seconds(1));
  CHECK_FALSE(report_of(1).details.held_level);
}

TEST_CASE_METHOD(Paused, "A witness is ready, but has no state that could be used") {
  serve((*this)[3].start());
  pass(seconds(5));

  must_run(0, {"add-witness", "host3"}, kFirst);

  pass(seconds(5));
  CHECK(report_of(3).replicas.at(kFirst).is_ready);
  CHECK_FALSE(report_of(3).replicas.at(kFirst).is_sound);
  CHECK_THAT(refusal(0, {"repair", "host3"}, kFirst), Contains("cannot be the source"));
}

TEST_CASE("A host is not ready while its groups lack replicas, but does not wait for ever") {
  Operated cluster;
  cluster.placement->replicas = 4;
  for (std::size_t each = 0; each < 3; ++each) {
    cluster[each].stop();
    cluster.serve(cluster[each].start());
  }
  cluster.pass(seconds(10));
  CHECK_THAT(cluster.refusal(0, {"status"}), Contains("only 3 of the 4 wanted"));
  cluster[3].fill_disk();
  cluster.serve(cluster[3].start());

  cluster.pass(seconds(15));
  CHECK_FALSE(cluster.is_ready(3));
  cluster.await([&] { return cluster.is_ready(3); });
}

TEST_CASE_METHOD(Paused, "A retired host is no spare one") {
  serve((*this)[3].start());
  must_run(0, {"resume"});
  settle();
  must_run(0, {"retire", "host3"});

  (*this)[2].kill();
  pass(seconds(10));

  CHECK_THAT(refusal(0, {"status"}), Contains("No other host can replace it"));
}

TEST_CASE_METHOD(Paused, "A replica that hangs is reported by its host") {
  (*this)[2].troubles.is_stuck = true;
  (*this)[0].ask(kFirst);
  pass(seconds(40));

  const control::ReplicaReport own = report_of(2).replicas.at(kFirst);

  CHECK(own.code == control::Code::replica_stalled);
  CHECK(own.behind_seconds > 10U);
  CHECK(report_of(1).replicas.at(kFirst).behind_seconds == 0U);
  CHECK(report_of(1).replicas.at(kFirst).problem.empty());
}

TEST_CASE_METHOD(Paused, "A host reports its links, and a leader its followers' connections") {
  (*this)[2].kill();
  pass(seconds(10));

  const control::HostReport own = report_of(0);

  CHECK(own.details.links.at((*this)[1].id()).error.empty());
  CHECK(own.details.links.at((*this)[2].id()).seconds >= 8);
  CHECK_FALSE(own.details.links.at((*this)[2].id()).is_refused);
  CHECK(own.details.owns_replicas);
  CHECK(own.log_bytes > 0);
  CHECK(own.hosts.at((*this)[2].id()).name == "host2");
  CHECK(std::ranges::count(
            own.replicas.at(kFirst).members, false, &control::MemberReport::is_connected) == 1);
}

TEST_CASE_METHOD(Paused, "An error names what the replica knows about its cause") {
  const auto explained = [this](Errc code) {
    const auto node = (*this)[0].replica(GroupId{1})->borrow();
    return control::explain(code, node.get()).message();
  };

  CHECK_THAT(explained(Errc::not_leader), Contains("group 1: ") && Contains("leads in term"));
  CHECK_THAT(explained(Errc::peer_not_found), Contains("the members are"));
  CHECK_THAT(explained(Errc::already_exists), Contains("the members are"));
  CHECK_THAT(explained(Errc::overloaded), Contains("fewer concurrent calls"));
  (*this)[1].kill();
  (*this)[2].kill();
  pass(seconds(10));
  CHECK_THAT(explained(Errc::timed_out), Contains("needs a majority"));
  CHECK_THAT(explained(Errc::stopped), !Contains("needs a majority"));
}

}  // namespace raftkit::test::operations
