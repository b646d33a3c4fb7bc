// The commands of raftkit-ctl that depend on the program. tests/control has the others.
#include "support/temporary_directory.hpp"
#include "unit/service/tool.hpp"

namespace raftkit::test::operated {

using Catch::Contains;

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
