// The choice of a call's host, as a table of cases.
#include "placement/host_chooser.hpp"

#include <string>
#include <vector>

#include <catch2/catch.hpp>

namespace raftkit::test::placement_way {

using placement::HostChooser;
using placement::Outcome;

/// Host 1 calls. Hosts 1 to 3 have the voters, and hosts 4 and 5 have no replica.
struct Case {
  const char* name;
  const char* turns;  ///< the hosts that are asked if each of them refuses
  bool is_current = false;
  std::uint64_t local_leader = 0;
  std::uint64_t last_leader = 0;  ///< that an answer has named
  std::string reachable = "2345";
  std::string voters = "123";
};

std::vector<NodeId> hosts_in(const std::string& digits) {
  std::vector<NodeId> hosts;
  for (const char each : digits)
    hosts.emplace_back(static_cast<std::uint64_t>(each - '0'));
  return hosts;
}

HostChooser::View view_of(const Case& given) {
  return {NodeId{1},
          given.is_current,
          NodeId{given.local_leader},
          hosts_in(given.voters),
          hosts_in(given.reachable)};
}

TEST_CASE("A call goes to the current local replica, the leader, and then the other voters") {
  const std::vector<Case> cases = {
      {"a current follower", "132132", true, 3},
      {"the leader itself", "123", true, 1},
      {"a leader that takes no calls", "123", false, 1},
      {"a follower that lags", "323", false, 3},
      {"its own knowledge before an old answer", "32", false, 3, 2},
      {"no replica, and an answer", "32", false, 0, 3},
      {"a leader that the list does not show yet", "523", false, 0, 5},
      {"a leader out of reach", "2", false, 3, 3, "245"},
      {"a list that may be out of date", "23235234235"},
      {"no voter within reach", "454", false, 0, 0, "45"},
      {"no list", "2345", false, 0, 0, "2345", ""},
      {"no host within reach", "11", false, 0, 0, ""},
  };
  for (const Case& each : cases) {
    INFO(each.name);
    HostChooser chooser;
    chooser.learn(NodeId{each.last_leader}, {});
    std::string turns;
    while (turns.size() < std::string(each.turns).size()) {
      const NodeId host = chooser.choose(view_of(each));
      turns += std::to_string(host.value);
      chooser.learn(host, {Errc::no_leader});
    }
    CHECK(turns == each.turns);
  }
}

TEST_CASE("Only a refusal sends the next call elsewhere, and a success ends that") {
  const HostChooser::View view = view_of({"", "", true, 3});
  HostChooser chooser;
  const Outcome harmless = GENERATE(Outcome{},
                                    Outcome{Errc::command_too_large},
                                    Outcome{Errc::invalid_argument},
                                    Outcome{.error = Errc::not_found, .is_final = true});

  chooser.learn(NodeId{1}, harmless);
  CHECK((chooser.is_direct() && chooser.choose(view) == NodeId{1}));
  chooser.learn(NodeId{1}, {Errc::overloaded});
  CHECK((!chooser.is_direct() && chooser.choose(view) == NodeId{3}));
  chooser.learn(NodeId{3}, {});
  CHECK((chooser.is_direct() && chooser.choose(view) == NodeId{1}));
}

TEST_CASE("An answer and a refusal both name the leader, and stale names cause no loop") {
  const HostChooser::View view = view_of({.name = "", .turns = "", .voters = "234"});
  HostChooser chooser;

  chooser.learn(NodeId{2}, {.leader = NodeId{4}});
  CHECK(chooser.choose(view) == NodeId{4});
  chooser.learn(NodeId{4}, {.error = Errc::no_leader, .leader = NodeId{3}});
  CHECK(chooser.choose(view) == NodeId{3});
  chooser.learn(NodeId{3}, {Errc::overloaded});
  CHECK(chooser.leader() == NodeId{3});
  chooser.learn(NodeId{3}, {.error = Errc::no_leader, .leader = NodeId{4}});
  CHECK(chooser.choose(view) == NodeId{2});
}

TEST_CASE("After a success, a host without a replica again waits for a whole round") {
  const HostChooser::View view = view_of({"", ""});
  HostChooser chooser;
  const auto refuse = [&](int times) {
    for (; times > 0; --times)
      chooser.learn(chooser.choose(view), {Errc::no_leader});
  };
  refuse(3);

  chooser.learn(NodeId{2}, {});
  refuse(2);

  CHECK(chooser.choose(view) == NodeId{2});
}

}  // namespace raftkit::test::placement_way
