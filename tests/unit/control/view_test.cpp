// The view of a cluster that follows from the hosts' reports, and its tables.
#include "control/readiness.hpp"
#include "control/show.hpp"
#include "unit/control/members.hpp"

namespace raftkit::test::diagnosed {

/// Returns "CODE HOST;" for each problem.
std::string codes_of(const ClusterView& view) {
  std::string text;
  for (const control::Problem& each : view.problems)
    text += std::string(kind_of(each.code).name) + " " + view.name_of(each.host) + ";";
  return text;
}

TEST_CASE("A host is named by its name, its ID or its URL, unless that is ambiguous") {
  Members members(3);
  members.reports.at(kTwo)->hosts[kTwo].peer_urls = {"http://b:1"};
  members.reports.at(kThree)->hosts[kThree].name = "-m 3";
  ClusterView view = members.view();

  for (const char* word : {"m2", "2", "0x2", "http://b:1/"})
    CHECK(must(view.find_host(word)).id == kTwo);
  CHECK(must(view.find_host("9=http://c:1")).peer_urls.at(0) == "http://c:1");
  CHECK_THAT(message_of(view.find_host("9")), Contains("is none of m1") && !Contains("ID="));
  CHECK(view.word_for(kTwo) == "m2");
  CHECK(view.word_for(kThree) == to_string(kThree));
  view.hosts.at(kThree).member.name = "m_3.a-b";
  CHECK(view.word_for(kThree) == "m_3.a-b");
  view.hosts.at(kThree).member.name = "m2";
  CHECK_THAT(message_of(view.find_host("m2")), Contains("is ambiguous"));
  CHECK(view.word_for(kTwo) == to_string(kTwo));
}

TEST_CASE("A member is named by its own ID or by its host") {
  Members members(2);
  members.replica(kOne).members.at(1).id = NodeId{7};
  const ClusterView view = members.view();

  CHECK(must(view.find_member({}, "7")).host == kTwo);
  CHECK(must(view.find_member({}, "m2")).id == NodeId{7});
  CHECK_THAT(message_of(view.find_member(GroupId{4}, "m2")), Contains("no member of group 4"));
  CHECK(view.groups.at({}).report_of(must(view.find_member({}, "7"))) == nullptr);
}

TEST_CASE("Groups are described by the first one, and the list of hosts by its name") {
  CHECK(control::describe({kHostListGroup}) == "the list of hosts");
  CHECK(control::describe({GroupId{3}}) == "group 3");
  CHECK(control::describe({GroupId{3}, kHostListGroup, GroupId{4}}) ==
        "the list of hosts, group 3 and 1 more");
}

TEST_CASE("Each state of a member gives one problem") {
  struct Case {
    void (*arrange)(Members&);
    const char* problems;
  };
  const std::vector<Case> cases = {
      {[](Members&) {}, ""},
      {[](Members& all) { all.kill(kThree); }, "host_unreachable m3;"},
      {[](Members& all) { all.reports.at(kThree) = Errc::timed_out; }, "host_silent m3;"},
      {[](Members& all) { all.cut(kTwo, kThree); }, "link_down m3;"},
      {[](Members& all) { all.lose_leader(); }, "no_leader ;"},
      {[](Members& all) { all.replica(kTwo).applied = Index{3}; }, "replica_lags m2;"},
      {[](Members& all) { all.replica(kTwo).is_ready = false; }, "replica_lags m2;"},
      {[](Members& all) { all.replica(kOne).members.at(1).is_connected = false; },
       "replica_lags m2;"},
      {[](Members& all) { all.replica(kOne).members.at(1).problem = Errc::io_error; }, "other m2;"},
      {[](Members& all) { all.reports.at(kTwo)->replicas.clear(); }, "replica_missing m2;"},
      {[](Members& all) { all.replica(kOne).members.pop_back(); }, "not_a_member m3;"},
      {[](Members& all) {
         all.replica(kOne).members.at(1).is_voter = false;
         all.replica(kTwo).applied = Index{3};
       },
       ""},
      {[](Members& all) {
         all.replica(kTwo).applied = Index{3};
         all.replica(kTwo).code = Code::disk_full;
         all.replica(kTwo).problem = "full";
       },
       "disk_full m2;"},
      {[](Members& all) {
         all.reports.at(kThree) = Errc::not_supported;
         all.replica(kOne).members.at(2).match = Index{9};
       },
       ""},
      {[](Members& all) { all.reports.at(kThree) = Errc::not_supported; }, "replica_lags m3;"},
      {[](Members& all) {
         all.lose_leader();
         all.replica(kTwo).applied = Index{3};
       },
       "no_leader ;"},
      {[](Members& all) { all.reports.at(kTwo)->details.findings = {{Code::log_held, "held"}}; },
       "log_held m2;"},
  };
  for (const Case& each : cases) {
    INFO("case " << &each - cases.data());
    Members members(3);
    each.arrange(members);
    CHECK(codes_of(members.view()) == each.problems);
  }
}

TEST_CASE("A dead member's problem names the asking member's link, and counts the others") {
  Members members(5);
  members.kill(kThree);
  members.reports.at(kTwo)->details.links[kThree].seconds = 4;

  const ClusterView view = members.view();

  REQUIRE(view.problems.size() == 1);
  CHECK(view.problems.front().text == "m3 is unreachable from m1 (no route) and 3 more.");
  CHECK(view.problems.front().seconds == 4U);
  CHECK(view.problems.front().groups.size() == 1);
  CHECK_THAT(message_of(view.find_host("x")), Contains("unreachable)"));
  CHECK_FALSE(view.is_alone());
}

TEST_CASE("A member is alone if it has peers, and reaches none") {
  Members members(2);
  members.kill(kTwo);

  CHECK(members.view().is_alone());
  CHECK_THAT(status_text(members.view()), Contains("It serves no call."));
  CHECK(members.view().problems.front().code == Code::no_quorum);
  CHECK_FALSE(Members(1).view().is_alone());
}

TEST_CASE("The tables show each member's role, figures and lag") {
  Members members(3);
  members.replica(kOne).first = Index{5};
  members.replica(kOne).members.at(1).is_witness = true;
  members.replica(kOne).members.at(2) = {kThree, kThree, false, false, true, Index{6}};
  members.replica(kTwo).applied = Index{8};
  members.reports.at(kOne)->details.free_bytes = 3 << 20;
  members.reports.at(kThree) = Errc::not_supported;
  const ClusterView view = members.view();
  const auto row_of = [](const control::Table& table, std::size_t row) {
    std::string text;
    for (const control::Cell& each : table.rows.at(row))
      text += control::text_of(each) + "|";
    return text;
  };
  const control::Table table = members_table(view, {});

  CHECK_THAT(row_of(table, 0), Contains("|leader|up|2|9|0|5||3|-||"));
  CHECK_THAT(row_of(table, 1), Contains("|witness|up|2|9|1|10||-|-||"));
  CHECK_THAT(row_of(table, 2), Contains("|learner|unknown|-|6|3|-|"));
  CHECK(row_of(groups_table(view), 0) == "0|m1|m1,m2|m3|2|9|3|5|0|m2: replica_lags|");
  CHECK(view.hosts.at(kOne).leaders == 1);
  CHECK(view.hosts.at(kTwo).leaders == 0);
  CHECK(view.hosts.at(kTwo).replicas == 1);
}

TEST_CASE("A table aligns its columns, and leaves out those that are blank") {
  const control::Table table{{"a", "none", "b"},
                             {{"\xc3\xa4\xc3\xa4", "", "x"}, {"y", std::nullopt, "z"}}};

  CHECK(table.text() == "A   B\n\xc3\xa4\xc3\xa4  x\ny   z\n");
}

TEST_CASE("The events of all members are listed by their time") {
  Members members(2);
  control::LoggedEvent event{};
  event.unix_milliseconds = 2'005;
  members.reports.at(kOne)->events = {event};
  event.unix_milliseconds = 1'000;
  members.reports.at(kTwo)->events = {event};

  const control::Table table = events_table(members.view());

  REQUIRE(table.rows.size() == 2);
  CHECK(control::text_of(table.rows[0][1]) == "m2");
  CHECK(control::text_of(table.rows[1][0]) == "1970-01-01T00:00:02.005Z");
}

TEST_CASE("Learners do not count for a quorum, and neither does a member that is removed") {
  Members members(3);
  SECTION("a learner") {
    members.replica(kOne).members.at(2).is_voter = false;
    CHECK_THAT(members.refusal(Step::stop, {kTwo}), Contains("quorum"));
  }
  SECTION("a removal") {
    members.replica(kOne).members.pop_back();
    CHECK(weigh(members.view(), {}, Step::remove, {kTwo}));
  }
}

TEST_CASE("The list says how many voters a group wants, and where a silent group lies") {
  placement::HostList list{.version = {}, .is_begun = true};
  list.groups[GroupId{1}].hosts = {kTwo};
  ClusterView view{kOne, true};
  view.list = std::make_shared<const placement::HostList>(list);
  view.options.replicas = 5;
  view.groups.try_emplace(GroupId{1});
  control::HostReport own;
  own.replicas[GroupId{2}] = {};

  view.take(ClusterView::Reports{{kOne, own}});

  CHECK(view.groups.at(GroupId{1}).newest.members.at(0).host == kTwo);
  CHECK(view.groups.at(GroupId{2}).newest.members.empty());
  CHECK(view.wanted_voters(GroupId{1}) == 5);
  CHECK(view.wanted_voters(GroupId{2}) == 0);
}

TEST_CASE("A dead member's only broken link is named, whoever has it") {
  Members members(3);
  members.reports.at(kThree) = Errc::not_supported;
  members.cut(kTwo, kThree);
  members.reports.at(kTwo)->details.links[kThree].shows_life = true;

  CHECK(members.view().one_way.empty());  // It has answered, although without a report.
  members.reports.erase(kThree);
  members.reports.at(kTwo)->details.links[kThree].shows_life = false;
  CHECK(members.view().problems.at(0).text == "m3 is unreachable from m2 (no route).");
}

TEST_CASE("Only a healthy replica elsewhere forbids a restore") {
  Members members(2);
  CHECK_THAT(message_of(check_restore(members.view(), {})), Contains("has a healthy replica"));

  members.replica(kTwo).is_sound = false;

  CHECK(check_restore(members.view(), {}));
}

TEST_CASE("A host that the cluster has given up is no problem") {
  ClusterView view{kOne, true};
  view.placement = ClusterStatus{
      .hosts = {{.member = {kOne}, .zone = ""}, {.member = {kTwo}, .zone = "", .is_dead = true}}};

  view.take(ClusterView::Reports{{kOne, control::HostReport()}, {kTwo, Errc::peer_unreachable}});

  CHECK_FALSE(view.has(Code::host_unreachable));
}

TEST_CASE("A host without replicas serves while it reaches another, unless it is refused") {
  control::HostReport own;
  CHECK(still_serves(own));
  own.details.links[kTwo] = {"no route"};
  CHECK_FALSE(still_serves(own));
  own.details.links[kThree] = {};
  CHECK(still_serves(own));
  own.details.findings = {{Code::host_refused, "refused"}};
  CHECK_FALSE(still_serves(own));
}

}  // namespace raftkit::test::diagnosed
