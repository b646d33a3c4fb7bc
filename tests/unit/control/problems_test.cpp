// The problems that follow from the hosts' reports, and what remains after a dangerous command.
#include "control/readiness.hpp"
#include "control/show.hpp"
#include "unit/control/members.hpp"

namespace raftkit::test::diagnosed {

TEST_CASE("A dead member is a problem with its age, and its unknown figures are not shown as 0") {
  Members members(3);
  CHECK(members.view().problems.empty());
  members.kill(kTwo);

  const ClusterView view = members.view();

  REQUIRE(view.problems.size() == 1);
  CHECK(view.problems[0].text == "m2 is unreachable from m1 (no route) and 1 more.");
  CHECK(view.problems[0].seconds == 7);
  CHECK(view.problems[0].remedy.command == "remove m2");
  CHECK_THAT(status_json(view), Contains(R"("state":"down","term":null,"last":null,"lag":null)"));
}

TEST_CASE("A member that another one reaches is not called dead, and no removal is advised") {
  Members members(3);
  members.kill(kTwo);
  members.reports.at(kThree)->details.links[kTwo] = {};

  const ClusterView view = members.view();

  CHECK(view.has(Code::link_down));
  CHECK_FALSE(view.has(Code::host_unreachable));
  CHECK_THAT(status_text(view), Contains("m1 cannot reach m2 (no route)") && !Contains("remove"));
}

TEST_CASE("A member that was not asked is unreachable if the link of another one to it is broken") {
  Members members(3);
  members.reports.erase(kThree);
  CHECK_FALSE(members.view().has(Code::host_unreachable));

  members.cut(kTwo, kThree);

  CHECK(members.view().has(Code::host_unreachable));
}

TEST_CASE("A host that the list lacks is no member, but only once the list has begun") {
  const bool is_begun = GENERATE(false, true);
  ClusterView view = Members(1).view();
  placement::HostList list;
  list.is_begun = is_begun;
  view.list = std::make_shared<const placement::HostList>(list);

  view.problems = diagnose(view);

  CHECK(view.has(Code::not_a_member) == is_begun);
}

TEST_CASE(
    "A list that has not begun is a problem, and a host that has yet to get the list is not") {
  const auto [is_begun, has_list] =
      GENERATE(table<bool, bool>({{false, true}, {true, true}, {false, false}}));
  ClusterView view = Members(1).view();
  view.groups[kHostListGroup] = view.groups.at({});
  view.placement.emplace();
  placement::HostList list;
  list.is_begun = is_begun;
  if (has_list) list.hosts[kOne] = {};
  view.list = std::make_shared<const placement::HostList>(list);

  view.problems = diagnose(view);

  CHECK(view.has(Code::not_begun) == (has_list && !is_begun));
}

TEST_CASE("The status promises to replace a host only if the planner would") {
  Members members(3);
  members.kill(kTwo);
  ClusterView view = members.view();
  view.groups[kHostListGroup] = view.groups.at({});
  view.placement.emplace();
  view.list = std::make_shared<const placement::HostList>();
  const auto remedy = [&view] {
    const std::vector<control::Problem> problems = diagnose(view);
    return std::ranges::find(problems, Code::host_unreachable, &control::Problem::code)->remedy;
  };
  CHECK(remedy().command.empty());

  view.forecast.emplace();
  CHECK(remedy().command == "retire m2");

  view.forecast->add({placement::Obstacle::Kind::no_machine, "", kTwo, {GroupId{0}}});
  CHECK(remedy().command.empty());
  CHECK_THAT(remedy().advice, Contains("another machine") && !Contains("replaces a host after"));
}

TEST_CASE("A redacted status keeps the codes, but no text of the program") {
  Members members(3);
  members.replica(kTwo).code = Code::replica_failed;
  members.replica(kTwo).problem = "the replica has failed: card 4111";
  members.reports.at(kThree)->details.findings.push_back({Code::host_failed, "card 4111"});
  members.reports.at(kOne)->events.push_back({1, LogLevel::error, "node_failed", "card 4111"});
  ClusterView view = members.view();
  CHECK_THAT(status_json(view), Contains("4111"));

  view.redact();

  CHECK_THAT(status_json(view),
             !Contains("4111") && Contains("replica_failed") && Contains("host_failed") &&
                 Contains("node_failed"));
}

TEST_CASE("A member that falls silent during the survey is not left out") {
  Members members(2);
  members.reports.at(kOne)->details.links[kTwo] = {};
  members.reports.at(kTwo) = Errc::peer_unreachable;

  CHECK(members.view().has(Code::host_unreachable));
}

TEST_CASE("A recovery is never advised, and accepted only if no handshake is refused") {
  const bool is_refused = GENERATE(false, true);
  Members members(3);
  members.kill(kTwo, is_refused);
  members.kill(kThree);
  members.lose_leader();

  const ClusterView view = members.view();

  CHECK(view.problems.at(0).code == Code::no_quorum);
  CHECK(view.problems.at(0).remedy.command.empty());
  CHECK_THAT(view.problems.at(0).remedy.advice,
             Catch::StartsWith("This host reaches no other one") &&
                 Contains("Recover from a lost quorum"));
  CHECK(check_survivor(view, {}, kOne).has_value() == !is_refused);
  CHECK_THAT(status_text(view), !Contains("remove"));
}

TEST_CASE("A voter that is heard in one direction is not dead, and forbids a recovery") {
  Members members(3);
  members.kill(kTwo);
  members.kill(kThree);
  members.lose_leader();
  members.reports.at(kOne)->details.links[kThree].shows_life = true;

  const ClusterView view = members.view();

  CHECK_THAT(message_of(check_survivor(view, {}, kOne)), Contains("m3 runs, but"));
  CHECK_THAT(message_of(check_restore(view, {})), Contains("m3 runs, but"));
  CHECK_THAT(status_text(view),
             Contains("m1 cannot reach m3") && Contains("m2 is unreachable") &&
                 !Contains("m3 is unreachable"));
}

TEST_CASE("A caller that no known group lists forbids a restore too") {
  Members members(1);
  members.reports.at(kOne)->details.links[kTwo] = {.error = "no route", .shows_life = true};

  CHECK_THAT(message_of(check_restore(members.view(), {})), Contains("2 runs, but"));
  CHECK(members.view().problems.empty());
}

TEST_CASE("A witness makes a quorum only with a member whose log is as new as its own") {
  const bool is_stale = GENERATE(false, true);
  Members members(3);
  members.kill(kTwo);
  members.lose_leader();
  for (const NodeId id : {kOne, kThree})
    members.replica(id).members.back().is_witness = true;
  members.replica(kThree).is_sound = false;
  if (is_stale) members.replica(kOne).last.index = Index{8};

  const ClusterView view = members.view();

  CHECK(view.problems.at(0).code == (is_stale ? Code::no_quorum : Code::no_leader));
  CHECK(check_survivor(view, {}, kOne).has_value() == is_stale);
  CHECK_THAT(status_text(view), !Contains("reaches no other one"));
}

TEST_CASE("A remedy has the program's own words in place of a command that it refuses") {
  Members members(3);
  members.kill(kTwo);
  ClusterView view = members.view();
  view.control.permit = [](std::string_view) { return Error(Errc::not_supported, "use ours"); };

  const control::Remedy remedy = diagnose(view).at(0).remedy;

  CHECK(remedy.command.empty());
  CHECK_THAT(remedy.advice,
             Contains("remove m2") && Contains("use ours") && !Contains("raftkit-ctl"));
}

TEST_CASE("The newest backup of any member counts, and only while all of them report") {
  constexpr std::uint64_t limit = std::uint64_t{26} * 3'600;
  Members members(3);
  CHECK(backup_gauge(members.view()).empty());
  members.reports.at(kOne)->details.backup_seconds = limit + 500;
  members.reports.at(kTwo)->details.backup_seconds = limit;
  CHECK(members.view().problems.empty());

  members.reports.at(kTwo)->details.backup_seconds = limit + 7;

  ClusterView view = members.view();
  CHECK(view.problems.at(0).code == Code::backup_old);
  CHECK(view.problems.at(0).seconds == 7);
  CHECK_THAT(backup_gauge(view), Contains("\nraftkit_last_backup_age_seconds 93607\n"));
  view.control.max_backup_age = {};
  CHECK(diagnose(view).empty());
  members.kill(kTwo);
  view = members.view();
  CHECK_FALSE(view.has(Code::backup_old));
  view.listed_backup_seconds = limit + 1;
  view.problems = diagnose(view);
  CHECK(view.has(Code::backup_old));
}

TEST_CASE("A member is ready only while it reaches its leader") {
  Members members(3);
  control::HostReport& own = *members.reports.at(kTwo);
  members.cut(kTwo, kThree);
  CHECK(still_serves(own));
  members.cut(kTwo, kOne);
  CHECK_FALSE(still_serves(own));

  own.replicas.clear();
  CHECK_FALSE(still_serves(own));
  own.details.links[kThree] = {};
  CHECK(still_serves(own));
  own.details.findings.push_back({Code::host_refused, ""});
  CHECK_FALSE(still_serves(own));
}

TEST_CASE("An obstacle of the placement is a problem, unless its host has one already") {
  using Kind = placement::Obstacle::Kind;
  const auto [kind, code] =
      GENERATE(table<Kind, Code>({{Kind::host_does_not_report, Code::host_silent},
                                  {Kind::host_avoided, Code::move_failed},
                                  {Kind::other_groups, Code::groups_not_placed},
                                  {Kind::files_set_aside, Code::files_set_aside},
                                  {Kind::no_host, Code::no_spare_host},
                                  {Kind::no_room, Code::no_spare_host}}));
  ClusterView view = Members(3).view();
  view.placement.emplace();
  view.overview.add({Kind::known, "the disk is low", kThree});
  view.overview.add({kind, "", kTwo});

  const std::vector<control::Problem> problems = diagnose(view);

  REQUIRE(problems.size() == 1);
  CHECK((problems[0].code == code && problems[0].host == kTwo));
  CHECK((problems[0].remedy.advice.find("free some disk space") != std::string::npos) ==
        (kind == Kind::no_room));
  view.hosts.at(kTwo).state = control::HostView::State::unknown;
  view.problems = diagnose(view);
  CHECK_FALSE(view.has(code));
}

TEST_CASE("A removed member with a newer log does not keep the survivor from its recovery") {
  Members members(4);
  members.kill(kThree);
  members.kill(NodeId{4});
  members.lose_leader();
  control::ReplicaReport& removed = members.replica(kTwo);
  std::erase_if(removed.members, [](const auto& each) { return each.host == kTwo; });
  removed.last.index = removed.commit = removed.applied = Index{10};

  CHECK_THAT(message_of(check_survivor(members.view(), {}, kTwo)), Contains("was removed"));
  CHECK(message_of(check_survivor(members.view(), {}, kOne)).empty());
}

TEST_CASE("A follower lags only if it lacks what its leader had applied at the earlier look") {
  Members members(3);
  members.replica(kThree).applied = Index{5};
  const ClusterView earlier = members.view();
  CHECK(members.view(&earlier).has(Code::replica_lags));

  members.replica(kOne).commit = members.replica(kOne).applied = Index{20};
  members.replica(kThree).applied = Index{9};

  CHECK(members.view(&earlier).problems.empty());
}

TEST_CASE("A backlog on all members is no problem") {
  Members members(3);
  members.replica(kOne).commit = Index{500};
  CHECK(members.view().problems.empty());
}

TEST_CASE("A move without progress is a problem with its last error") {
  ClusterView view = Members(3).view();
  view.placement.emplace().moves = {
      {.group = {}, .from = kOne, .to = kTwo, .last_error = Errc::already_exists}};
  CHECK(diagnose(view).empty());

  view.placement->moves[0].is_stuck = true;

  const control::Problem problem = diagnose(view).at(0);
  CHECK((problem.code == Code::move_stuck && problem.host == kTwo));
  CHECK_THAT(problem.text, Contains(make_error_code(Errc::already_exists).message()));
}

TEST_CASE("A witness on a host that nobody has reached does not count for the quorum") {
  Members members(3);
  const auto refusal = [&] {
    ClusterView view = members.view();
    view.has_hosts = true;
    return message_of(weigh(view, {}, Step::add_voter, {NodeId{4}}));
  };
  CHECK(refusal().empty());

  members.kill(kTwo);

  CHECK_THAT(refusal(), Contains("no working quorum"));
}

TEST_CASE("No step may end a working quorum") {
  Members members(3);
  CHECK(members.refusal(Step::stop, {kOne}).empty());
  CHECK_FALSE(members.refusal(Step::stop, {kOne, kThree}).empty());
  SECTION("a member is dead") {
    members.kill(kTwo);
    CHECK_THAT(members.refusal(Step::add_voter, {NodeId{4}}), Contains("no working quorum"));
  }
  SECTION("it lags") {
    members.replica(kTwo).applied = Index{5};
  }
  SECTION("its disk is full") {
    members.replica(kTwo).problem = "the disk is full";
    members.replica(kTwo).code = Code::disk_full;
  }

  for (const Step step : {Step::stop, Step::remove, Step::erase}) {
    CHECK_THAT(members.refusal(step, {kThree}), Contains("no working quorum"));
    CHECK(members.refusal(step, {kTwo}).empty());
  }
}

TEST_CASE("Voters that cannot reach each other are no quorum") {
  Members members(3);
  members.cut(kTwo, kThree);

  CHECK_THAT(members.refusal(Step::stop, {kOne}), Contains("links are down"));
  CHECK_THAT(members.refusal(Step::remove, {kOne}), Contains("links are down"));
  CHECK(members.refusal(Step::stop, {kTwo}).empty());
}

TEST_CASE("What a removed member reports about its links does not count") {
  Members members(3);
  members.replica(kOne).members.pop_back();
  members.cut(kThree, kTwo, true);

  CHECK_FALSE(members.view().has(Code::link_down));
}

TEST_CASE("A restore waits for a host that is connected but silent") {
  Members members(2);
  members.reports.at(kTwo) = Errc::timed_out;

  CHECK_THAT(message_of(check_restore(members.view(), {})), Contains("m2 is still connected"));
}

TEST_CASE("Without a quorum, the replica with the newest log may not be erased") {
  Members members(5);
  for (const NodeId id : {kThree, NodeId{4}, NodeId{5}})
    members.kill(id);
  members.lose_leader();
  members.replica(kTwo).last = {Term{1}, Index{12}};

  CHECK_THAT(members.refusal(Step::erase, {kOne}), Contains("lose the newest data"));
  CHECK(members.refusal(Step::erase, {kTwo}).empty());
  CHECK_THAT(members.refusal(Step::remove, {kThree}), Contains("has no quorum"));
  CHECK_THAT(message_of(check_restore(members.view(), {})), Contains("m2 has a healthy replica"));
}

TEST_CASE("A problem that another release reports is never taken for health") {
  Members members(3);
  members.replica(kTwo).problem = "something new";
  members.replica(kTwo).code = Code{200};

  CHECK_THAT(control::problems_gauge(members.view().problems),
             Contains(R"({code="other",severity="degraded"} 1)"));
}

}  // namespace raftkit::test::diagnosed
