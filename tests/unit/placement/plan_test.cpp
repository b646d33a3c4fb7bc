// The placement's decisions, as a table of situations.
#include "placement/plan.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include "raftkit/host_types.hpp"

#include "placement/disk_watch.hpp"
#include "placement/sweeper.hpp"

namespace raftkit::test::placement_plan {

namespace {

using Numbers = std::vector<std::uint64_t>;

constexpr std::uint64_t kSteadyTicks = 10;
constexpr std::uint64_t kGraceTicks = 100;
constexpr std::uint64_t kOrigin = 7;
constexpr std::uint64_t kKeptBytes = 15;

/// Hosts are numbered from 1, and so are groups. The first voter of a group leads it.
struct Situation {
  std::uint64_t hosts = 4;
  std::vector<Numbers> voters = {{1, 2, 3}};
  std::uint64_t learner = 0;  ///< of group 1, in place of its last voter
  std::set<std::uint64_t> silent = {};
  std::set<std::uint64_t> retired = {};
  std::set<std::uint64_t> full = {};
  std::set<std::uint64_t> hung = {};     ///< They report, but their replicas do not work.
  std::set<std::uint64_t> lagging = {};  ///< Their replicas make progress, but are not current.
  std::set<std::uint64_t> slow = {};     ///< Their disks are.
  std::uint64_t set_aside = 0;           ///< has 3 MiB of files that were set aside
  Numbers free = {};                     ///< bytes of each host, of which it keeps kKeptBytes
  Numbers sizes = {};                    ///< of the groups
  std::uint64_t most_kept = kKeptBytes;
  std::size_t max_moves = 1;
  std::uint64_t stale = 0;            ///< still stores a removed replica of each group
  std::uint64_t avoided = 0;          ///< A move of group 2 to it has just been called off.
  std::uint64_t dissenter = 0;        ///< It has another number of replicas.
  std::uint64_t emptied = 0;          ///< It reports, but stores no replica.
  std::uint64_t namesake = 0;         ///< It has the name of host 3.
  Numbers list = {};                  ///< the voters of the list of hosts, if its leader reports
  std::string zones = {};             ///< a letter for each host
  std::uint64_t ticks = kGraceTicks;  ///< for which all this has lasted
  bool is_paused = false;
  Numbers cordoned = {};
};

struct Case {
  const char* name;
  Situation situation;
  const char* orders;
  const char* waiting = "";  ///< a part of the reasons
};

placement::HostList list_of(const Situation& given) {
  placement::HostList list{.version = {},
                           .is_paused = given.is_paused,
                           .is_begun = true,
                           .most_replicas = 4,
                           .origin = kOrigin};
  for (std::uint64_t host = 1; host <= given.hosts; ++host) {
    list.hosts[NodeId{host}] = {{.id = NodeId{host}},
                                given.zones.empty() ? "" : given.zones.substr(host - 1, 1),
                                std::to_string(host),
                                given.retired.contains(host)};
  }
  for (const std::uint64_t host : given.cordoned)
    list.cordons.push_back({{NodeId{host}}});
  if (given.namesake != 0) {
    for (const std::uint64_t host : {std::uint64_t{3}, given.namesake})
      list.hosts.at(NodeId{host}).member.name = "third";
  }
  for (const Numbers& voters : given.voters) {
    placement::ListedGroup group{placement::Stage::placed};
    for (const std::uint64_t host : voters)
      group.hosts.push_back(NodeId{host});
    list.groups.emplace(GroupId{list.groups.size() + 1}, std::move(group));
  }
  for (const std::uint64_t host : given.list) {
    list.groups[kHostListGroup].stage = placement::Stage::placed;
    list.groups[kHostListGroup].hosts.push_back(NodeId{host});
  }
  return list;
}

placement::Survey::Round round_of(const Situation& given,
                                  const placement::HostList& list,
                                  std::uint64_t now) {
  placement::Survey::Round round{now, {}, {}};
  for (const auto& [id, host] : list.hosts) {
    round.reports[id] = {host, list.version, !given.full.contains(id.value)};
    round.reports[id].replicas = id.value == given.dissenter ? 4 : 3;
  }
  for (const auto& [id, group] : list.groups) {
    if (group.hosts.empty()) continue;
    placement::LedGroup& led = round.reports[group.hosts.front()].led[id];
    led.term = Term{1};
    const auto add = [&, group_id = id](NodeId host, NodeId replaces) {
      const bool works = !given.silent.contains(host.value) && host.value != given.emptied;
      const bool keeps_up = works && !given.hung.contains(host.value);
      led.members.push_back({host, replaces == NodeId{0}, false, keeps_up, !works, true, replaces});
      led.members.back().lags = given.lagging.contains(host.value);
      led.members.back().is_poor_successor = given.slow.contains(host.value);
      if (host.value != given.emptied) round.reports[host].stored.push_back(group_id);
    };
    for (const NodeId host : group.hosts)
      add(host, {});
    if (id == GroupId{1} && given.learner != 0) add(NodeId{given.learner}, group.hosts.back());
  }
  const std::size_t stale_replicas = given.voters.size() * std::min<std::size_t>(given.stale, 1);
  for (std::size_t each = 1; each <= stale_replicas; ++each)
    round.reports[NodeId{given.stale}].stored.emplace_back(each);
  for (auto& [host, report] : round.reports) {
    if (given.free.empty()) break;
    placement::DiskUse& disk = report.disk.emplace(
        placement::DiskUse{given.free.at(host.value - 1), kKeptBytes, given.most_kept});
    if (host.value == given.set_aside) disk.set_aside_bytes = 3 << 20;
    for (const GroupId group : report.stored)
      disk.sizes.push_back(given.sizes.at(group.value - 1));
  }
  for (const std::uint64_t host : given.silent)
    round.reports.erase(NodeId{host});
  return round;
}

placement::Rules rules() {
  return {.first_groups = {}, .grace_ticks = kGraceTicks, .steady_ticks = kSteadyTicks};
}

placement::Plan plan_for(const Situation& given) {
  placement::HostList list = list_of(given);
  placement::Survey survey;
  for (const std::uint64_t now : {std::uint64_t{0}, given.ticks})
    survey.take(list, round_of(given, list, now), rules());
  if (given.avoided != 0) survey.hosts.at(NodeId{given.avoided}).failed_at[GroupId{2}] = survey.now;
  if (given.namesake != 0) list.apply({.dead = make_plan(list, survey, rules()).change.dead});
  placement::Rules own = rules();
  own.max_moves = given.max_moves;
  return make_plan(list, survey, own);
}

/// "KIND GROUP FROM>TO;" for each order.
std::string text_of(const placement::Plan& plan) {
  constexpr std::array kinds = {"found", "move", "remove", "lead"};
  std::string text;
  for (const auto& [host, orders] : plan.orders) {
    for (const placement::Order& each : orders) {
      text += kinds.at(static_cast<std::size_t>(each.kind));
      text += " " + (each.group == kHostListGroup ? "list" : std::to_string(each.group.value)) +
              " " + std::to_string(each.from.value) + ">" + std::to_string(each.to.value) + ";";
    }
  }
  return text;
}

}  // namespace

TEST_CASE("The placement orders what each situation needs", "[placement]") {
  const std::vector<Case> cases = {
      {"an even cluster", {}, ""},
      {"a host within its grace", {.silent = {3}, .ticks = kGraceTicks - 1}, "", "is unreachable"},
      {"a host after its grace", {.silent = {3}}, "move 1 3>4;"},
      {"a pause", {.silent = {3}, .is_paused = true}, "", "paused"},
      {"no spare host", {.hosts = 3, .silent = {3}}, "", "add a host"},
      {"a spare host that is full", {.silent = {3}, .full = {4}}, "", "is full"},
      {"a spare host that is retired", {.silent = {3}, .retired = {4}}, "", "add a host"},
      {"a spare host with an old replica", {.silent = {3}, .stale = 4}, "", "yet to be erased"},
      {"an empty host with old replicas",
       {.voters = {{1, 2, 3}, {2, 1, 3}}, .stale = 4},
       "",
       "yet to be erased"},
      {"host 4 after a failed move",
       {.hosts = 5, .silent = {3}, .avoided = 4},
       "move 1 3>5;",
       "is avoided"},
      {"host 5 after a failed move", {.hosts = 5, .silent = {3}, .avoided = 5}, "move 1 3>4;"},
      {"only an avoided host", {.silent = {3}, .avoided = 4}, "move 1 3>4;"},
      {"only the host at which this group has failed",
       {.voters = {{1, 2, 4}, {2, 1, 3}}, .silent = {3}, .avoided = 4},
       "",
       "add a host"},
      {"many missing hosts",
       {.hosts = 6, .voters = {{1, 2, 3}, {1, 2, 4}}, .silent = {3, 4}},
       "",
       "2 of 6 hosts are missing"},
      {"two groups to heal, with one move at a time",
       {.voters = {{1, 2, 3}, {2, 1, 3}}, .silent = {3}},
       "move 1 3>4;"},
      {"a replica that its host has lost", {.emptied = 3, .ticks = kSteadyTicks}, "move 1 3>4;"},
      {"a lost replica without a spare host",
       {.hosts = 3, .emptied = 3, .ticks = kSteadyTicks},
       "remove 1 3>0;"},
      {"a replica that a report has just missed", {.emptied = 3, .ticks = kSteadyTicks - 1}, ""},
      {"a new host with the name of an absent one",
       {.silent = {3}, .namesake = 4, .ticks = kSteadyTicks},
       "move 1 3>4;"},
      {"a namesake of a host that has just left",
       {.silent = {3}, .namesake = 4, .ticks = kSteadyTicks - 1},
       ""},
      {"two hosts that have always shared a name",
       {.silent = {3}, .namesake = 2, .ticks = kSteadyTicks},
       ""},
      {"a retired host", {.retired = {2}, .ticks = 1}, "move 1 2>4;"},
      {"too few voters", {.hosts = 3, .voters = {{1, 2}}}, "move 1 0>3;"},
      {"a retired voter too many", {.voters = {{1, 2, 3, 4}}, .retired = {4}}, "remove 1 4>0;"},
      {"a lowered number of replicas",
       {.voters = {{1, 2, 3, 4}}, .zones = "abcb"},
       "remove 1 2>0;"},
      {"a host with the higher number", {.voters = {{1, 2, 3, 4}}, .dissenter = 4}, ""},
      {"a voter too many, and one away",
       {.voters = {{1, 2, 3, 4}}, .silent = {4}, .ticks = kGraceTicks - 1},
       ""},
      {"more voters than the cluster has ever wanted",
       {.hosts = 5, .voters = {{1, 2, 3, 4, 5}}},
       ""},
      {"a list on four hosts",
       {.voters = {}, .list = {1, 2, 3, 4}, .zones = "bcaa"},
       "remove list 3>0;"},
      {"a list on five hosts",
       {.hosts = 5, .voters = {}, .list = {1, 2, 3, 4, 5}, .zones = "bcaab"},
       ""},
      {"a list with three of five voters in one zone",
       {.hosts = 5, .voters = {}, .list = {1, 2, 3, 4, 5}, .zones = "bcaaa"},
       "remove list 3>0;"},
      {"a list that has lost a voter",
       {.hosts = 3, .voters = {}, .silent = {3}, .list = {1, 2, 3}},
       "",
       "add a host"},
      {"two voters in one zone, and room only in another that is taken",
       {.hosts = 5, .full = {5}, .zones = "aabbc"},
       ""},
      {"a move that was interrupted", {.learner = 4}, "move 1 3>4;"},
      {"a move whose target has just failed",
       {.learner = 4, .silent = {4}, .ticks = kSteadyTicks},
       "move 1 3>4;"},
      {"a move whose target stays away",
       {.learner = 4, .silent = {4}, .ticks = 3 * kSteadyTicks},
       "remove 1 4>0;"},
      {"a move whose target is retired", {.learner = 4, .retired = {4}}, "remove 1 4>0;"},
      {"a replacement in the free zone",
       {.hosts = 5, .silent = {3}, .zones = "abcac"},
       "move 1 3>5;"},
      {"an empty host that is not steady yet",
       {.voters = {{1, 2, 3}, {2, 1, 3}}, .ticks = kSteadyTicks - 1},
       "",
       "reporting for a while"},
      {"two leaders on one host", {.hosts = 3, .voters = {{1, 2, 3}, {1, 2, 3}}}, "lead 1 1>2;"},
      {"and a slow disk",
       {.hosts = 3, .voters = {{1, 2, 3}, {1, 2, 3}}, .slow = {2}},
       "lead 1 1>3;"},
      {"and two slow disks", {.hosts = 3, .voters = {{1, 2, 3}, {1, 2, 3}}, .slow = {2, 3}}, ""},
      {"and a host that is retired, and one that is full",
       {.hosts = 3, .voters = {{1, 2, 3}, {1, 2, 3}}, .retired = {2}, .full = {3}},
       "",
       "add a host"},
      {"and a replica that hangs",
       {.hosts = 3, .voters = {{1, 2, 3}, {1, 2, 3}}, .hung = {2}, .ticks = kSteadyTicks},
       "lead 1 1>3;"},
      {"and hosts that have just begun to report",
       {.hosts = 3, .voters = {{1, 2, 3}, {1, 2, 3}}, .ticks = kSteadyTicks - 1},
       ""},
      {"a replica that catches up for long", {.lagging = {3}}, "", "lags"},
      {"an empty host beside it", {.voters = {{1, 2, 3}, {2, 1, 3}}, .lagging = {3}}, "", "lags"},
      {"a retired voter that a lagging one cannot replace",
       {.voters = {{1, 2, 3, 4}}, .retired = {4}, .lagging = {3}},
       "",
       "add a host"},
      {"a target that catches up for long", {.learner = 4, .lagging = {4}}, "move 1 3>4;"},
  };
  for (const Case& each : cases) {
    INFO(each.name);
    const placement::Plan plan = plan_for(each.situation);
    CHECK(text_of(plan) == each.orders);
    const bool has_failed = text_of(plan) == "remove 1 4>0;" && each.situation.silent.contains(4);
    CHECK(plan.failed_targets.size() == (has_failed ? 1 : 0));
    CHECK_THAT(Catch::Detail::stringify(plan.overview.waiting), Catch::Contains(each.waiting));
  }
}

TEST_CASE("The placement moves only what fits, and relieves a host above its limit",
          "[placement]") {
  const std::vector<Numbers> three = {{1, 2, 3}, {2, 1, 3}, {3, 2, 1}};
  const std::uint64_t unsteady = kSteadyTicks - 1;  // Nothing is evened out yet.
  const std::vector<Case> cases = {
      {"a replacement that just fits",
       {.silent = {3}, .free = {50, 50, 50, 25}, .sizes = {10}},
       "move 1 3>4;"},
      {"one that does not",
       {.silent = {3}, .free = {50, 50, 50, 24}, .sizes = {10}},
       "",
       "no host has room for a replica; add a host"},
      {"one that files in member/set-aside keep out",
       {.silent = {3}, .set_aside = 4, .free = {50, 50, 50, 24}, .sizes = {10}},
       "",
       "has 3 MiB of old replicas in member/set-aside"},
      {"a host above its limit with such files",
       {.set_aside = 3, .free = {50, 50, 5, 29}, .sizes = {10}},
       "",
       "member/set-aside"},
      {"a second spare host with room",
       {.hosts = 5, .silent = {3}, .free = {50, 50, 50, 24, 25}, .sizes = {10}},
       "move 1 3>5;"},
      {"two replacements, of which one fits",
       {.voters = {{1, 2, 3}, {2, 1, 3}},
        .silent = {3},
        .free = {50, 50, 50, 34},
        .sizes = {10, 10},
        .max_moves = 8},
       "move 1 3>4;",
       "other moves must end first"},
      {"a small group behind one that does not fit",
       {.voters = {{1, 2, 3}, {2, 1, 3}},
        .silent = {3},
        .free = {50, 50, 50, 34},
        .sizes = {30, 10}},
       "move 2 3>4;"},
      {"a target whose limit rises with the replica",
       {.silent = {3}, .free = {50, 50, 50, 34}, .sizes = {10}, .most_kept = 30},
       "",
       "no host has room"},
      {"a host at its limit", {.free = {50, 50, 15, 90}, .sizes = {10}}, ""},
      {"a host above it, which gives up the smallest replica that suffices",
       {.voters = three,
        .free = {50, 50, 5, 90},
        .sizes = {2, 30, 12},
        .max_moves = 8,
        .ticks = unsteady},
       "move 3 3>4;"},
      {"one that must give up two",
       {.voters = three,
        .free = {50, 50, 5, 90},
        .sizes = {2, 6, 5},
        .max_moves = 8,
        .ticks = unsteady},
       "move 2 3>4;move 3 3>4;"},
      {"a target that would come close to its own limit",
       {.free = {50, 50, 5, 29}, .sizes = {10}},
       "",
       "is low on disk space, and no host has room; free some, or add a host"},
      {"a target in the wrong zone",
       {.free = {50, 50, 5, 90}, .sizes = {10}, .zones = "abca"},
       "",
       "add a host in the zone c"},
      {"an empty host without room",
       {.voters = three, .free = {50, 50, 50, 29}, .sizes = {10, 10, 10}},
       ""},
      {"a crowded zone, and no room in the other",
       {.free = {50, 50, 50, 29}, .sizes = {10}, .zones = "aabc"},
       ""},
      {"a hung replica within its grace",
       {.hung = {3}, .ticks = kGraceTicks - 1},
       "",
       "does not work"},
      {"a hung replica after its grace", {.hung = {3}}, "move 1 3>4;"},
      {"replicas that are all busy", {.hung = {1, 2, 3}}, "", "does not work"},
      {"a target that hangs", {.learner = 4, .hung = {4}}, "remove 1 4>0;"},
  };
  for (const Case& each : cases) {
    INFO(each.name);
    const placement::Plan plan = plan_for(each.situation);
    CHECK(text_of(plan) == each.orders);
    CHECK_THAT(Catch::Detail::stringify(plan.overview.waiting), Catch::Contains(each.waiting));
  }
}

TEST_CASE("A cordoned host keeps its replicas, and counts as down", "[placement]") {
  const std::vector<Case> cases = {
      {"a follower", {.cordoned = {2}}, ""},
      {"a leader", {.lagging = {2}, .cordoned = {1}}, "lead 1 1>3;", "its leader"},
      {"a leader in a pause",
       {.slow = {2}, .is_paused = true, .cordoned = {1}},
       "lead 1 1>3;",
       "its leader"},
      {"only slow successors", {.slow = {2, 3}, .cordoned = {1}}, "lead 1 1>2;", "its leader"},
      {"a host that is down for long", {.silent = {3}, .cordoned = {3}}, ""},
      {"one that is retired too", {.silent = {3}, .retired = {3}, .cordoned = {3}}, "move 1 3>4;"},
      {"another host that has died",
       {.silent = {3}, .cordoned = {2}},
       "move 1 3>4;",
       "no working quorum"},
      {"a death beside a stopped host",
       {.hosts = 5, .voters = {{1, 2, 3}, {1, 2, 5}}, .silent = {3, 5}, .cordoned = {5}},
       "move 1 3>4;lead 2 1>2;"},
      {"the only spare host", {.silent = {3}, .cordoned = {4}}, ""},
      {"the target of a move", {.learner = 4, .cordoned = {4}}, "remove 1 4>0;", "must end first"},
      {"the same in a pause",
       {.learner = 4, .is_paused = true, .cordoned = {4}},
       "remove 1 4>0;",
       "must end first"},
      {"another group's trouble",
       {.hosts = 5, .lagging = {2}, .cordoned = {3, 5}},
       "",
       "no working quorum"},
      {"two voters during a move",
       {.hosts = 5, .learner = 4, .max_moves = 2, .cordoned = {2, 3}},
       "move 1 3>4;",
       "no working quorum"},
      {"two voters of one group", {.cordoned = {3, 2}}, "move 1 2>4;", "no working quorum"},
      {"a voter that stays beside a retired one",
       {.hosts = 5, .voters = {{1, 2, 3, 4}}, .retired = {4}, .cordoned = {3}},
       "move 1 4>5;"},
      {"uneven loads", {.voters = {{1, 2, 3}, {2, 1, 3}, {1, 3, 2}}, .cordoned = {3}}, ""},
      {"uneven leaders",
       {.hosts = 3, .voters = {{1, 2, 3}, {1, 2, 3}}, .cordoned = {2}},
       "lead 1 1>3;"},
  };
  for (const Case& each : cases) {
    CAPTURE(each.name);
    const placement::Plan plan = plan_for(each.situation);
    const auto& needed = plan.overview.needed;
    CHECK(text_of(plan) == each.orders);
    CHECK(needed.empty() == std::string(each.waiting).empty());
    CHECK(plan.overview.may_stop.size() + needed.size() == each.situation.cordoned.size());
    CHECK_FALSE(needed.contains(NodeId{5}));
    CHECK_THAT(needed.empty() ? "" : needed.begin()->second, Catch::Contains(each.waiting));
  }
}

TEST_CASE("The list admits only cordons that leave each group a quorum", "[placement]") {
  placement::HostList list = list_of({.hosts = 6, .voters = {{1, 2, 3}, {3, 4, 5}}});
  const auto cordon_of = [](const Numbers& hosts) {
    return placement::Cordon{std::vector<NodeId>(hosts.begin(), hosts.end())};
  };
  const auto cordoned_after = [&](const Numbers& hosts) {
    list.apply({.cordoned = {cordon_of(hosts)}});
    return list.cordoned().size();
  };

  CHECK(cordoned_after({1, 2, 6}) == 0);
  CHECK(cordoned_after({7}) == 0);
  CHECK(cordoned_after({1}) == 1);
  CHECK(cordoned_after({2}) == 1);
  CHECK(list.objection_to_cordon(cordon_of({2})) ==
        "group 1 would have no quorum without 1 (cordoned),2");
  CHECK(cordoned_after({1, 6}) == 2);
  list.apply({.dead = {{NodeId{5}, true}}});
  CHECK(cordoned_after({4}) == 2);

  // The end of one cordon leaves the other, even if it is applied twice.
  const placement::ListChange end = list.ending(cordon_of({1}));
  list.apply(end);
  list.apply(end);
  CHECK(cordoned_after({2}) == 2);
  list.apply(list.ending(cordon_of({1})));
  CHECK(list.cordons == std::vector{cordon_of({6})});
  list.apply({.forgotten = {NodeId{6}}});
  CHECK(list.cordons.empty());
}

TEST_CASE("A host that a namesake has succeeded does not count as missing", "[placement]") {
  Situation given{
      .hosts = 5, .voters = {{1, 2, 3}, {2, 1, 5}}, .silent = {3, 5}, .ticks = kSteadyTicks};
  CHECK(text_of(plan_for(given)).empty());
  given.namesake = 4;
  CHECK(text_of(plan_for(given)) == "move 1 3>4;");
}

TEST_CASE("A group with a witness gives up no voter", "[placement]") {
  const bool has_witness = GENERATE(false, true);
  const Situation given{.voters = {{1, 2, 3, 4}}};
  const placement::HostList list = list_of(given);
  placement::Survey survey;
  for (const std::uint64_t now : {std::uint64_t{0}, kGraceTicks})
    survey.take(list, round_of(given, list, now), rules());
  survey.groups.at(GroupId{1}).led.members.back().is_witness = has_witness;

  CHECK(make_plan(list, survey, rules()).orders.empty() == has_witness);
}

TEST_CASE("A forecast names a lack of room beside the moves that fit", "[placement]") {
  const Situation given{
      .voters = {{1, 2, 3}, {2, 1, 3}}, .retired = {3}, .free = {99, 99, 99, 30}, .sizes = {5, 50}};
  const placement::HostList list = list_of(given);
  placement::Survey survey;
  survey.take(list, round_of(given, list, 0), rules());
  placement::Rules own = rules();
  own.max_moves = 2;
  own.is_forecast = GENERATE(false, true);

  CHECK(make_plan(list, survey, own).overview.obstacles.size() == (own.is_forecast ? 1 : 0));
}

TEST_CASE("An empty host with a full disk does not keep another from its share", "[placement]") {
  const std::uint64_t small = GENERATE(4U, 5U);
  Situation situation{.hosts = 5,
                      .voters = {{1, 2, 3}, {2, 1, 3}},
                      .free = {50, 50, 50, 50, 50},
                      .sizes = {10, 10}};
  situation.free.at(small - 1) = kKeptBytes;

  CHECK(plan_for(situation).overview.moves.at(0).to == NodeId{9 - small});
}

TEST_CASE("A move that has just ended counts until its target has measured it", "[placement]") {
  const Situation situation{.voters = {{1, 2, 4}, {2, 1, 3}},
                            .retired = {3},
                            .free = {50, 50, 50, 34},
                            .sizes = {10, 10}};
  const placement::HostList list = list_of(situation);
  placement::Survey survey;
  survey.take(list, round_of(situation, list, 0), rules());
  survey.note_moves({{{placement::Order::Kind::move, GroupId{1}, NodeId{3}, NodeId{4}}}});

  survey.take(list, round_of(situation, list, kSteadyTicks), rules());
  CHECK(text_of(make_plan(list, survey, rules())).empty());

  survey.take(list, round_of(situation, list, kSteadyTicks + 1), rules());
  CHECK(text_of(make_plan(list, survey, rules())) == "move 2 3>4;");
}

TEST_CASE("A move counts against max_moves while its group elects a leader", "[placement]") {
  const Situation situation{.voters = {{1, 2, 3}, {2, 1, 3}}, .retired = {3}};
  const placement::HostList list = list_of(situation);
  placement::Survey survey;
  const auto orders_at = [&](std::uint64_t now) {
    placement::Survey::Round round = round_of(situation, list, now);
    round.reports.at(NodeId{1}).led.clear();
    survey.take(list, round, rules());
    return text_of(make_plan(list, survey, rules()));
  };
  survey.take(list, round_of(situation, list, 0), rules());
  survey.note_moves({{{placement::Order::Kind::move, GroupId{1}, NodeId{3}, NodeId{4}}}});

  CHECK(orders_at(kSteadyTicks - 1).empty());
  CHECK(orders_at(kSteadyTicks) == "move 2 3>4;");
}

TEST_CASE("A host above its limit is named until it has erased an old replica", "[placement]") {
  const placement::Plan plan = plan_for({.free = {50, 50, 50, 10}, .sizes = {10}, .stale = 4});

  CHECK(text_of(plan).empty());
  CHECK_THAT(Catch::Detail::stringify(plan.overview.waiting),
             Catch::Contains("until it has erased the replicas that leave it"));
}

TEST_CASE("A host in a crash loop is replaced, and one that recovers in between is not",
          "[placement]") {
  const std::uint64_t working_ticks = GENERATE(kSteadyTicks / 2, kSteadyTicks);
  const placement::HostList list = list_of({});
  placement::Survey survey;
  std::string orders;
  for (std::uint64_t now = 0; now < 2 * kGraceTicks && orders.empty(); ++now) {
    const bool is_up = now % 40 < working_ticks;
    survey.take(list, round_of(is_up ? Situation() : Situation{.silent = {3}}, list, now), rules());
    orders = text_of(make_plan(list, survey, rules()));
  }

  CHECK(orders == (working_ticks < kSteadyTicks ? "move 1 3>4;" : ""));
}

TEST_CASE("Files that were set aside are not named while nothing lacks room", "[placement]") {
  CHECK(
      plan_for({.set_aside = 4, .free = {50, 50, 50, 50}, .sizes = {10}}).overview.waiting.empty());
}

namespace {

/// Plans round after round, as a coordinator does.
struct Rounds {
  /// `change` may alter what host 1 reports as the leader of group 1.
  std::string run(const Situation& given,
                  std::uint64_t ticks,
                  const std::function<void(placement::HostReport&)>& change = {}) {
    const placement::HostList list = list_of(given);
    placement::Rules own = rules();
    own.max_moves = given.max_moves;
    for (const std::uint64_t end = now + ticks; now < end; ++now) {
      placement::Survey::Round round = round_of(given, list, now);
      if (change) change(round.reports.at(NodeId{1}));
      survey.take(list, round, rules());
      plan = make_plan(list, survey, own);
      survey.note_moves(plan.overview.moves);
      for (const auto& [group, host] : plan.failed_targets)
        survey.note_called_off(group, host);
    }
    return text_of(plan);
  }

  std::uint64_t now = 0;
  placement::Survey survey;
  placement::Plan plan;
};

}  // namespace

TEST_CASE("A move without progress frees its slot, and shows what is left", "[placement]") {
  const Situation given{
      .hosts = 5, .voters = {{1, 2, 3}, {2, 1, 3}}, .learner = 4, .retired = {3}, .hung = {4}};
  const Errc own_error = GENERATE(Errc{}, Errc::timed_out);
  const auto with_gap = [own_error](placement::HostReport& report) {
    report.led.at(GroupId{1}).members.back().gap = {7, 9, own_error};
    report.led.at(GroupId{1}).move_error = Errc::not_caught_up;
  };
  Rounds rounds;

  CHECK(rounds.run(given, 3 * kSteadyTicks, with_gap) == "move 1 3>4;");
  CHECK_FALSE(rounds.plan.overview.moves.at(0).is_stuck);
  CHECK(rounds.run(given, 1, with_gap) == "move 1 3>4;move 2 3>5;");

  const placement::ShownMove& shown = rounds.plan.overview.moves.at(0);
  CHECK((shown.is_stuck && shown.age_ticks == 3 * kSteadyTicks));
  CHECK((shown.gap.entries == 7 && shown.gap.snapshot_bytes == 9));
  CHECK(shown.gap.error == (own_error == Errc{} ? Errc::not_caught_up : own_error));
}

TEST_CASE("A new replica is called off when the group has enough voters", "[placement]") {
  const auto replaces_nobody = [](placement::HostReport& report) {
    report.led.at(GroupId{1}).members.back().replaces = {};
  };

  CHECK(Rounds().run({.learner = 4}, 1, replaces_nobody) == "remove 1 4>0;");
  CHECK(Rounds().run({.voters = {{1, 2}}, .learner = 4}, 1, replaces_nobody) == "move 1 0>4;");
}

TEST_CASE("A move of the list does not count as a host's load", "[placement]") {
  const Situation given{.voters = {{1, 2, 3}, {2, 1, 3}}, .max_moves = 2, .list = {1, 2, 3}};
  const auto moves_list = [](placement::HostReport& report) {
    report.working = {{placement::Order::Kind::move, kHostListGroup, NodeId{3}, NodeId{4}}};
  };

  CHECK_THAT(Rounds().run(given, 2 * kSteadyTicks, moves_list), Catch::Contains(">4;"));
}

TEST_CASE("A move is not stuck for the time in which its group has no leader", "[placement]") {
  const auto keeps_failing = [](placement::HostReport& report) {
    report.working = {{placement::Order::Kind::move, GroupId{1}, NodeId{3}, NodeId{4}}};
  };
  Rounds rounds;
  rounds.run({.retired = {3}}, 2, keeps_failing);

  rounds.run({.retired = {3}}, 4 * kSteadyTicks, [](auto& report) { report.led.clear(); });

  CHECK(rounds.survey.trouble_of(GroupId{1}, NodeId{4}).ticks < kSteadyTicks);
}

TEST_CASE("The founders stay listed until each has run", "[placement]") {
  const Situation situation{};
  const bool has_run = GENERATE(false, true);
  placement::HostList list = list_of(situation);
  list.groups.at(GroupId{1}).founders = {{.id = NodeId{1}}, {.id = NodeId{2}}, {.id = NodeId{3}}};
  placement::Survey::Round round = round_of(situation, list, 0);
  round.reports.at(NodeId{1}).led.at(GroupId{1}).members.back().has_run = has_run;
  placement::Survey survey;
  survey.take(list, round, rules());

  list.apply(make_plan(list, survey, rules()).change);

  CHECK(list.groups.at(GroupId{1}).founders.empty() == has_run);
}

TEST_CASE("A silent host is the only reason that the status gives", "[placement]") {
  CHECK(plan_for({.silent = {4}, .ticks = 1}).overview.waiting.size() == 1);
}

TEST_CASE("A move that never gets its learner is stuck, and then fails", "[placement]") {
  const auto keeps_failing = [](placement::HostReport& report) {
    report.working = {{placement::Order::Kind::move, GroupId{1}, NodeId{3}, NodeId{4}}};
  };
  Rounds rounds;

  CHECK(rounds.run({.retired = {3}}, kGraceTicks, keeps_failing).empty());
  CHECK((rounds.plan.overview.moves.at(0).is_stuck && rounds.plan.failed_targets.empty()));
  CHECK(rounds.run({.retired = {3}}, 2, keeps_failing).empty());
  CHECK(rounds.plan.failed_targets.size() == 1);
}

TEST_CASE("Each further target that hangs gets twice the time, until a move succeeds",
          "[placement]") {
  Rounds rounds;
  const auto expect_patience = [&](std::uint64_t target, std::uint64_t ticks) {
    const Situation given{.hosts = 7, .learner = target, .hung = {target}};
    CHECK(rounds.run(given, ticks) == "move 1 3>" + std::to_string(target) + ";");
    // The order is repeated until the learner is gone.
    CHECK(rounds.run(given, 3) == "remove 1 " + std::to_string(target) + ">0;");
  };

  expect_patience(4, kGraceTicks);
  expect_patience(5, 2 * kGraceTicks);
  rounds.run({.hosts = 7, .learner = 6}, 1);
  rounds.run({.hosts = 7, .voters = {{1, 2, 6}}}, 1);
  expect_patience(7, kGraceTicks);
}

TEST_CASE("A target that advances in long steps is not given up", "[placement]") {
  Rounds rounds;
  for (int step = 0; step < 10; ++step) {
    CHECK(rounds.run({.learner = 4, .hung = {4}}, kGraceTicks / 2) == "move 1 3>4;");
    CHECK(rounds.run({.learner = 4, .silent = {4}}, 1) == "move 1 3>4;");
    rounds.run({.learner = 4, .lagging = {4}}, 1);
    CHECK_FALSE(rounds.plan.overview.moves.at(0).is_stuck);
  }
}

TEST_CASE("A learner that has never run and makes no progress is removed", "[placement]") {
  Rounds rounds;

  const std::string orders =
      rounds.run({.learner = 4, .hung = {4}}, 2 * kGraceTicks, [](placement::HostReport& report) {
        placement::SeenMember& learner = report.led.at(GroupId{1}).members.back();
        learner.has_run = false;
        learner.gap.emplace();
      });

  CHECK(orders == "remove 1 4>0;");
}

TEST_CASE("A host keeps its share of the disk free, but no more than its data need",
          "[placement]") {
  constexpr std::uint64_t gigabyte = 1'000'000'000;
  const placement::DiskSpace disk{100 * gigabyte, 900 * gigabyte, 32};

  CHECK(bytes_to_keep(disk, 900 * gigabyte, 85) == 150 * gigabyte);
  CHECK(bytes_to_keep(disk, 20 * gigabyte, 85) == 20 * gigabyte);
  CHECK(bytes_to_keep(disk, 0, 85) == std::uint64_t{1} << 30);
  CHECK(bytes_to_keep(disk, 900 * gigabyte, 100) == 48);
}

TEST_CASE("The placement evens out replicas, and separates those of one zone", "[placement]") {
  const Situation situation = GENERATE(Situation{.voters = {{1, 2, 3}, {2, 1, 3}}},  //
                                       Situation{.zones = "aabc"});

  const std::vector<placement::ShownMove> moves = plan_for(situation).overview.moves;

  REQUIRE(moves.size() == 1);
  CHECK(moves.front().to == NodeId{4});
  CHECK((situation.zones.empty() || moves.front().from != NodeId{3}));
}

TEST_CASE("An empty host takes its first replica from the fullest hosts", "[placement]") {
  const Numbers fuller{1, 2, 3};
  const Numbers emptier{4, 5, 6};

  const placement::Plan plan =
      plan_for({.hosts = 7, .voters = {emptier, fuller, fuller, fuller, emptier}});

  REQUIRE(plan.overview.moves.size() == 1);
  CHECK(plan.overview.moves.front().from.value <= 3);
}

TEST_CASE("The list of hosts asks for no host merely because it has few voters", "[placement]") {
  const placement::Plan plan = plan_for({.hosts = 3, .voters = {}, .full = {3}, .list = {1, 2}});

  CHECK_THAT(Catch::Detail::stringify(plan.overview.waiting), !Catch::Contains("add a host"));
}

TEST_CASE("Groups that are founded in one round are spread evenly", "[placement]") {
  const Situation situation{.hosts = 6, .voters = {}};
  placement::HostList list = list_of(situation);
  for (std::uint64_t group = 1; group <= 20; ++group)
    list.groups[GroupId{group}].stage = placement::Stage::wanted;
  placement::Survey survey;
  survey.take(list, round_of(situation, list, 0), rules());

  std::map<NodeId, int> load;
  for (const auto& [id, group] : make_plan(list, survey, rules()).change.placed) {
    for (const NodeId host : group.hosts)
      ++load[host];
  }

  REQUIRE(load.size() == 6);
  for (const auto& [host, replicas] : load)
    CHECK(replicas == 10);
}

TEST_CASE("Only a new cluster waits for a founder that is silent", "[placement]") {
  const Situation situation{.voters = {}, .silent = {3}};
  const bool has_history = GENERATE(false, true);
  placement::HostList list = list_of(situation);
  list.is_begun = false;
  placement::Survey::Round round = round_of(situation, list, 0);
  round.reports.at(NodeId{2}).has_history = has_history;
  placement::Survey survey;
  survey.take(list, round, rules());

  list.apply(make_plan(list, survey, rules()).change);

  CHECK(list.is_begun == has_history);
}

TEST_CASE("A cluster that had groups before its list founds none of them again", "[placement]") {
  const Situation situation{.voters = {}};
  const bool has_history = GENERATE(false, true);
  const placement::Rules first{.first_groups = {{GroupId{1}, {}}}};
  placement::HostList list = list_of(situation);
  list.is_begun = false;
  placement::Survey survey;

  for (std::uint64_t now = 0; now < 2; ++now) {
    placement::Survey::Round round = round_of(situation, list, now);
    round.reports.at(NodeId{2}).has_history = has_history;
    survey.take(list, round, rules());
    list.apply(make_plan(list, survey, first).change);
  }

  CHECK(list.groups.at(GroupId{1}).founders.size() == (has_history ? 0 : 3));
}

TEST_CASE("A host with another directory of this cluster is listed anew", "[placement]") {
  const Situation situation{.emptied = 3};
  placement::HostList list = list_of(situation);
  list.hosts.at(NodeId{3}).member.store = StoreId{1};
  std::uint64_t origin = kOrigin;
  std::uint64_t ticks = kSteadyTicks;
  bool is_forgotten = false;
  SECTION("as a rule") {
    is_forgotten = true;
  }
  SECTION("but not at once") {
    --ticks;
  }
  SECTION("and not if its data may be another cluster's") {
    origin = 0;
    list.origin = GENERATE(std::uint64_t{0}, kOrigin);
  }
  SECTION("or while it could be told to found a group again") {
    list.groups.at(GroupId{1}).founders = {{.id = NodeId{3}}};
  }
  placement::Survey survey;
  for (const std::uint64_t now : {std::uint64_t{0}, ticks}) {
    placement::Survey::Round round = round_of(situation, list, now);
    round.reports.at(NodeId{3}).self.member.store = StoreId{2};
    round.reports.at(NodeId{3}).origin = origin;
    survey.take(list, round, rules());
  }

  const placement::Plan plan = make_plan(list, survey, rules());

  CHECK(plan.change.forgotten.size() == (is_forgotten ? 1 : 0));
  CHECK(text_of(plan).empty());
  CHECK(plan.change.retired.empty());
  list.hosts.at(NodeId{3}).is_retired = true;
  CHECK(make_plan(list, survey, rules()).change.retired.size() == plan.change.forgotten.size());
}

TEST_CASE("Neither a late plan nor a host's options bring a removed group back", "[placement]") {
  const Situation situation;
  placement::HostList list = list_of(situation);
  const placement::ListedGroup before = list.groups.at(GroupId{1});
  placement::Survey survey;
  survey.take(list, round_of(situation, list, 0), rules());

  list.apply({.removed = {GroupId{1}}});
  list.apply({.added = {{GroupId{1}, {}}}, .placed = {{GroupId{1}, before}}});

  CHECK(list.is_removed(GroupId{1}));
  CHECK(make_plan(list, survey, rules()).change.placed.empty());
}

TEST_CASE("Only the cluster's own list makes a host erase a removed group", "[placement]") {
  placement::HostList list = list_of({.voters = {{1}, {2}}});
  list.apply({.removed = {GroupId{1}}});

  CHECK(placement::JoinPolicy::may_erase(list, GroupId{1}, kOrigin));
  CHECK_FALSE(placement::JoinPolicy::may_erase(list, GroupId{2}, kOrigin));
  CHECK_FALSE(placement::JoinPolicy::may_erase(list, GroupId{3}, kOrigin));
  CHECK_FALSE(placement::JoinPolicy::may_erase(list, GroupId{1}, kOrigin + 1));
  list.origin = 0;
  CHECK_FALSE(placement::JoinPolicy::may_erase(list, GroupId{1}, 0));
}

TEST_CASE("An old replica is set aside only while its group runs on other hosts", "[placement]") {
  const placement::ListedGroup group{.hosts = {NodeId{1}, NodeId{2}}};

  CHECK(has_successor(group, NodeId{3}, {NodeId{2}}));
  CHECK_FALSE(has_successor(group, NodeId{3}, {NodeId{3}, NodeId{4}}));
  CHECK_FALSE(has_successor(group, NodeId{1}, {NodeId{2}}));
}

TEST_CASE("A list draws an origin only when no host can have one", "[placement]") {
  const Situation situation;
  placement::HostList list = list_of(situation);
  list.origin = 0;
  placement::Survey::Round round = round_of(situation, list, 0);
  bool draws = false;
  std::optional<std::uint64_t> taken;
  SECTION("all hosts are upgraded") {
    draws = true;
  }
  SECTION("a host runs 0.6.0") {
    round.reports.at(NodeId{2}).replicas = 0;
  }
  SECTION("a host is away, or dead") {
    round.reports.erase(NodeId{2});
    draws = list.hosts.at(NodeId{2}).is_dead = GENERATE(false, true);
  }
  SECTION("a host has one from before a rollback") {
    taken = round.reports.at(NodeId{2}).origin = 9;
  }
  placement::Survey survey;
  survey.take(list, round, rules());

  const placement::Plan plan = make_plan(list, survey, rules());

  CHECK(plan.needs_origin == draws);
  CHECK(plan.change.origin == taken);
}

TEST_CASE("A host that returns after it was forgotten is retired if it was", "[placement]") {
  placement::HostList list = list_of({.retired = {4}});
  const std::vector<placement::ListedHost> hosts = {{{NodeId{3}}}, {{NodeId{4}}}};

  list.apply({.forgotten = {NodeId{3}, NodeId{4}}});
  list.apply({.described = hosts});

  CHECK_FALSE(list.hosts.at(NodeId{3}).is_retired);
  CHECK(list.hosts.at(NodeId{4}).is_retired);
  list.apply({.retired = {{NodeId{4}, false}}});
  list.apply({.described = hosts});
  CHECK_FALSE(list.hosts.at(NodeId{4}).is_retired);
}

TEST_CASE("A host that joins 30 others gets its share of 1,000 groups in few moves",
          "[placement]") {
  Situation situation{.hosts = 31, .voters = {}};
  const std::uint64_t zones = GENERATE(as<std::uint64_t>(), 3, 31);
  for (std::uint64_t host = 0; host < situation.hosts; ++host)
    situation.zones += static_cast<char>('A' + host % zones);
  for (std::uint64_t group = 0; group < 1'000; ++group)
    situation.voters.push_back({1 + group % 30, 1 + (group + 1) % 30, 1 + (group + 2) % 30});

  std::size_t moves = 0;
  for (bool is_moving = true; is_moving && moves < 200;) {
    const std::vector<placement::ShownMove> orders = plan_for(situation).overview.moves;
    for (const placement::Order& each : orders)
      std::ranges::replace(
          situation.voters.at(each.group.value - 1), each.from.value, each.to.value);
    moves += orders.size();
    is_moving = !orders.empty();
  }

  const auto share = static_cast<std::size_t>(std::ranges::count_if(
      situation.voters, [](const Numbers& each) { return std::ranges::count(each, 31) > 0; }));
  CHECK(share >= 90);
  CHECK(2 * moves <= 3 * share);
}

}  // namespace raftkit::test::placement_plan
