// The commands of raftkit-ctl that depend on the program. tests/control has the others.
#include <unistd.h>

#include "base/records.hpp"
#include "control/local_socket.hpp"
#include "control/protocol.hpp"
#include "control/stakes.hpp"
#include "support/temporary_directory.hpp"
#include "unit/service/services.hpp"

namespace raftkit::test::operated {

using Catch::Contains;

/// Sends a command for group 0, and returns all bytes of the replies.
std::string ctl(const Services& services,
                std::size_t member,
                const std::vector<std::string>& words,
                bool discards_data = false,
                bool is_confirmed = true) {
  const auto socket = control::connect_locally(services.member(member).member.data_dir);
  if (!socket) return socket.error().message();
  const std::string frame =
      control::frame_of(base::encode_record(control::Request{.words = words,
                                                             .group = GroupId{0},
                                                             .is_confirmed = is_confirmed,
                                                             .discards_data = discards_data}));
  CHECK(::write(*socket, frame.data(), frame.size()) > 0);
  std::string replies;
  for (char next = 0; ::read(*socket, &next, 1) == 1;)
    replies += next;
  ::close(*socket);
  return replies;
}

TEST_CASE("A program refuses single commands, also from another member, or turns the tool off") {
  Services services(3);
  LaunchOptions strict = services.member(0);
  strict.control.permit = [](std::string_view command) {
    return command == "move-leader" ? Error(Errc::not_supported, "not today") : Result<void>();
  };
  std::atomic<int> requests = 0;
  strict.answer = [&](NodeId, const Bytes&, const auto&) { ++requests; };
  LaunchOptions closed = services.member(2);
  closed.control.is_enabled = false;
  services.start(0, strict);
  services.start(1);
  services.start(2, closed);
  wait_until([&] { return services[0].request_leadership().has_value(); });

  CHECK_THAT(ctl(services, 1, {"wait"}), Contains("All is well") && Contains("unknown"));
  CHECK_THAT(ctl(services, 1, {"move-leader"}), Contains("not today"));
  CHECK_THAT(ctl(services, 2, {"status"}), Contains("no member answers"));
  CHECK_THAT(ctl(services, 0, {"repair"}), Contains("is healthy"));
  CHECK(requests == 0);
  for (std::size_t each = 0; each < 3; ++each)
    services.stop(each);
}

/// Hosts 1 and 2 are what is left of five voters, or of three. Returns why host 1 must not recover.
std::string obstacle_to_recovery(std::uint64_t voters,
                                 const std::array<control::ReplicaReport, 2>& left) {
  control::ClusterView::Reports reports;
  for (NodeId host{1}; host.value <= voters; ++host.value) {
    if (host.value > left.size()) {
      reports.emplace(host, Errc::peer_unreachable);
      continue;
    }
    control::HostReport report;
    control::ReplicaReport& own = report.replicas[{}] = left.at(host.value - 1);
    own.id = host;
    for (NodeId each{1}; each.value <= voters; ++each.value)
      own.members.push_back({each, each, true});
    reports.emplace(host, std::move(report));
  }
  control::ClusterView view{NodeId{1}, true};
  view.take(std::move(reports));
  return message_of(check_survivor(view, {}, view.self));
}

TEST_CASE("Only the sound survivor with the newest log may recover a group without a quorum") {
  const auto ending = [](std::uint64_t term, std::uint64_t index) {
    return control::ReplicaReport{
        .id = {}, .problem = {}, .is_sound = true, .last = {Term{term}, Index{index}}};
  };
  control::ReplicaReport damaged = ending(3, 9);
  damaged.is_sound = false;
  control::ReplicaReport left_behind = ending(2, 5);
  left_behind.is_left_behind = true;

  CHECK(obstacle_to_recovery(5, {ending(3, 5), ending(2, 9)}).empty());
  CHECK_THAT(obstacle_to_recovery(5, {ending(2, 9), ending(3, 5)}), Contains("has a newer log"));
  CHECK_THAT(obstacle_to_recovery(5, {ending(2, 5), ending(2, 6)}), Contains("has a newer log"));
  CHECK(obstacle_to_recovery(5, {ending(2, 5), damaged}).empty());
  CHECK_THAT(obstacle_to_recovery(5, {damaged, ending(2, 5)}), Contains("no healthy copy"));
  CHECK_THAT(obstacle_to_recovery(3, {ending(2, 5), ending(2, 5)}), Contains("needs no recovery"));
  CHECK(obstacle_to_recovery(3, {left_behind, left_behind}).empty());
}

TEST_CASE("The list is founded again only if no host can still have a replica of it") {
  control::HostReport own;
  own.replicas[{}].id = NodeId{1};
  Result<control::HostReport> other = Errc::peer_unreachable;
  std::string obstacle;
  SECTION("the other host is down") {}
  SECTION("it is silent") {
    other = Errc::timed_out;
    obstacle = "still connected";
  }
  SECTION("it has a replica") {
    other = control::HostReport{{}, {{kHostListGroup, {}}}, {}, {}};
    obstacle = "another survivor";
  }
  control::ClusterView view{NodeId{1}, true};
  view.placement = ClusterStatus{.hosts = {{{.id = NodeId{2}}, ""}}};

  view.take({{NodeId{1}, own}, {NodeId{2}, other}});

  const Result<void> verdict = check_survivor(view, kHostListGroup, view.self);
  CHECK(verdict.has_value() == obstacle.empty());
  CHECK_THAT(message_of(verdict), Contains(obstacle));
}

TEST_CASE("Two leaders of one group are a problem, unless one is only late") {
  const bool shares_member = GENERATE(false, true);
  control::ClusterView::Reports reports;
  for (const NodeId host : {NodeId{1}, NodeId{2}}) {
    control::HostReport report;
    report.replicas[{}] = {.id = host,
                           .problem = {},
                           .leader = host,
                           .term = Term{host.value},
                           .members = {{host, host, true}}};
    if (shares_member && host == NodeId{1})
      report.replicas[{}].members.push_back({NodeId{2}, NodeId{2}, true});
    reports.emplace(host, std::move(report));
  }
  control::ClusterView view{NodeId{1}, true};

  view.take(std::move(reports));

  CHECK(view.has(control::Code::two_histories) == !shares_member);
}

TEST_CASE("The question of a restore names the refusal that --discard-data overrides") {
  const TemporaryDirectory root;
  Services services(1);
  Service& first = services.start(0, services.host(0));
  Service& second = services.start(1, services.host(1));
  const std::vector<Member> founders = {first.self(), second.self()};
  // Group 1 keeps the hosts connected.
  for (const GroupId group : {GroupId{0}, GroupId{1}}) {
    must(first.start_replica(group, {founders}));
    must(second.start_replica(group, {founders}));
  }
  CHECK(ask(first, "a") == "1");
  CHECK(ask(second, "a") == "2");
  REQUIRE_THAT(ctl(services, 0, {"erase"}, true), Contains("is erased"));
  const std::vector<std::string> restore = {"restore", root / "saved", "1", first.self().name};

  CHECK_THAT(ctl(services, 0, restore), Contains("has a healthy replica"));
  CHECK_THAT(ctl(services, 0, restore, true, false),
             Contains("All later writes are lost") && Contains("has a healthy replica"));
}

TEST_CASE("The tool restores, restarts and moves a group on hosts without placement") {
  const TemporaryDirectory root;
  Services services(1);
  Service& first = services.start(0, services.host(0));
  must(first.start_replica({}, {first.founding_hosts()}));
  CHECK(ask(first, "a") == "1");
  const std::string name = first.self().name;

  CHECK_THAT(ctl(services, 0, {"backup", root / "saved"}), Contains("has the state"));
  CHECK_THAT(ctl(services, 0, {"erase"}), Contains("would lose the newest data"));
  CHECK_THAT(ctl(services, 0, {"erase"}, true), Contains("is erased"));
  CHECK_THAT(ctl(services, 0, {"restore", root / "saved", "1", name}), Contains("is restored"));
  must(first.stop());
  CHECK_THAT(ctl(services, 0, {"restart"}), Contains("runs."));
  CHECK(ask(first, "a") == "2");

  const auto add_host = [&](std::size_t number) {
    return to_string(services.start(number, services.host(number)).self().id) + "=" +
           services.places.url(number);
  };
  CHECK_THAT(ctl(services, 0, {"add-replica", add_host(1)}), Contains("has a voter"));
  CHECK_THAT(ctl(services, 1, {"drain", name, add_host(2)}), Contains("any more"));
  CHECK(ask(services[2], "a") == "3");
}

}  // namespace raftkit::test::operated
