// Whose data a directory holds, as tables of cases.
#include "placement/join_policy.hpp"

#include <catch2/catch.hpp>

#include "support/results.hpp"

namespace raftkit::test::join_policy {

using placement::Greeting;
using placement::JoinPolicy;
using placement::ServiceMark;
using Standing = JoinPolicy::Standing;

TEST_CASE("A new host with an http URL joins only while some listed host has one") {
  const std::string listed = GENERATE("http://b:1", "https://b:1");
  const std::string own = GENERATE("http://c:1", "https://c:1");
  const std::uint64_t origin = GENERATE(0U, 7U);
  placement::HostList list{.version = {}, .origin = 7};
  list.hosts[NodeId{1}].member.peer_urls = {"https://a:1"};
  list.hosts[NodeId{2}].member.peer_urls = {listed};
  JoinPolicy policy({.id = NodeId{3}, .peer_urls = {own}}, {});

  const bool joins = policy.on_list(list, {origin}).takes_list;

  CHECK(joins == (origin != 0 || listed == "http://b:1" || own == "https://c:1"));
  CHECK(joins == (policy.refusal().find(own) == std::string::npos));
}

TEST_CASE("A list decides whose data a directory holds") {
  constexpr NodeId host{1};
  constexpr std::uint64_t own = 10;
  static constexpr std::uint64_t other = 11;  // Otherwise g++ 16 takes it for unused.
  constexpr std::uint64_t origin = 7;
  struct Case {
    const char* name;
    JoinPolicy::Directory directory;
    std::optional<std::uint64_t> listed;
    Standing standing;
    JoinPolicy::Verdict verdict;
    bool is_former_founder = false;
    const char* program = "words";
  };
  const auto each = GENERATE_COPY(values<Case>({
      {"a new host", {}, {}, Standing::member, {true, true}},
      {"a founder that has never reported", {}, 0, Standing::member, {true, true}},
      {"a restart", {origin, true}, own, Standing::member, {true, false}},
      {"a host that was forgotten", {origin, true}, {}, Standing::member, {true, false}},
      {"a founder without its volume", {}, other, Standing::replaced, {true, true}},
      {"the volume that has returned", {origin, true}, other, Standing::replaced, {true, false}},
      {"a host of another cluster", {origin + 1, true}, own, Standing::member, {}},
      {"old data that the list has", {0, true}, own, Standing::member, {true, true}},
      {"old data that it lacks", {0, true}, {}, Standing::member, {true, false}},
      {"a second founding", {0, true}, other, Standing::twin, {}},
      {"the same, and forgotten", {0, true}, other, Standing::twin, {}, true},
      {"an empty former founder", {}, other, Standing::member, {true, true}, true},
      {"another service", {}, {}, Standing::stranger, {}, false, "billing"},
      {"a renamed member", {origin, false}, {}, Standing::member, {true, false}, false, "billing"},
      {"a renamed old host", {0, true}, {}, Standing::member, {true, false}, false, "billing"},
  }));
  INFO(each.name);
  placement::HostList list{.version = {}, .origin = origin, .service = {1, "words"}};
  if (each.listed) {
    const Member member{.id = host, .store = StoreId{*each.listed}};
    (each.is_former_founder ? list.former_founders[host] : list.hosts[host].member) = member;
  }
  JoinPolicy policy({.id = host, .store = StoreId{own}}, {1, each.program});

  CHECK(policy.on_list(list, each.directory) == each.verdict);

  CHECK(policy.standing() == each.standing);
  CHECK(policy.refusal().empty() == (each.standing == Standing::member));
  policy.on_listed(StoreId{own}, each.directory);
  const bool is_final = each.standing == Standing::twin || each.standing == Standing::stranger;
  CHECK(policy.standing() == (is_final ? each.standing : Standing::member));
}

TEST_CASE("The answers decide whether an empty host founds, joins or refuses") {
  struct Case {
    const char* name;
    std::vector<std::pair<std::uint64_t, const char*>> answers;  // the cluster and its greeting
    bool may_found;
    const char* outcome;
    std::uint64_t backup = 0;
  };
  const auto each = GENERATE(values<Case>({
      {"nobody answers", {}, true, "none"},
      {"the founders are empty", {{5, "empty 1 0 words"}}, true, "none"},
      {"a host cannot tell yet", {{5, "starting 0 0 "}}, false, "none"},
      {"a joiner meets empty founders", {{5, "empty 1 0 words"}}, false, "joins 5"},
      {"a founder meets its cluster",
       {{4, "empty 1 0 words"}, {5, "founded 1 0 words"}},
       true,
       "joins 5"},
      {"an earlier release answers", {{5, ""}}, true, "joins 5"},
      {"two clusters answer", {{5, ""}, {6, ""}}, true, "only the hosts of one cluster"},
      {"the token differs", {{5, "founded 2 0 words"}}, true, "--initial-cluster-token"},
      {"the program differs", {{5, "empty 1 0 my%20bills"}}, false, "my bills"},
      {"the cluster is from this backup",
       {{5, "founded 1 9 words"}, {5, "founded 0 0 "}},
       true,
       "joins 5",
       9},
      {"it is from another", {{5, "founded 1 8 words"}}, true, "remove --initial-backup", 9},
      {"it is from none", {{5, "founded 1 0 words"}}, false, "remove --initial-backup", 9},
      {"the host has no backup", {{5, "founded 1 8 words"}}, true, "joins 5"},
  }));
  INFO(each.name);
  std::vector<placement::FoundHost> answers;
  for (const auto& [cluster, text] : each.answers)
    answers.push_back({ClusterId{cluster}, {}, Greeting::parse(text)});

  const auto chosen =
      JoinPolicy::choose_cluster(answers, {1, "words", each.backup}, each.may_found);

  std::string outcome = message_of(chosen);
  if (chosen) outcome = *chosen ? "joins " + to_string(chosen->value()) : "none";
  CHECK_THAT(outcome, Catch::Contains(each.outcome));
}

TEST_CASE("A list of 0.7.0 without an origin fits every directory, and gives it none") {
  JoinPolicy policy({.id = NodeId{1}}, {});

  CHECK(policy.on_list({}, {GENERATE(0U, 7U)}) == JoinPolicy::Verdict{true, false});
}

TEST_CASE("A host that does not know its program's name joins a cluster that has one") {
  const placement::FoundHost answer{ClusterId{5}, {}, Greeting::parse("founded 1 0 words")};

  CHECK(must(JoinPolicy::choose_cluster({answer}, {1, ""}, false)) == ClusterId{5});
}

TEST_CASE("A greeting keeps any name of a program") {
  const ServiceMark mark{~std::uint64_t{0}, "a b\r\n%\xC3\xA4", 3};
  const std::string text = Greeting{Greeting::Stage::empty, mark}.text();

  CHECK(text.find_first_of("\r\n") == std::string::npos);
  CHECK(Greeting::parse(text).service == mark);
}

}  // namespace raftkit::test::join_policy
