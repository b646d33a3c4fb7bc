// What raftkit-inspect reports about the data directory of a host.
#include <sstream>

#include "inspect/print.hpp"
#include "unit/launch_host/hosts.hpp"

namespace raftkit::launch_host_test {

namespace {

/// A stopped host with the groups 1 to 3, of which 2 has a snapshot, and the erased group 4.
class StoppedHost {
 public:
  StoppedHost() {
    hosts_.start(0);
    for (std::uint64_t group = 1; group <= 4; ++group) {
      hosts_.found(0, group);
      hosts_.propose(0, group, "in " + std::to_string(group));
    }
    hosts_.snapshot(0, 2);
    hosts_.erase(0, 4);
    hosts_.stop(0);
  }

  [[nodiscard]] Result<inspect::Report> report() const {
    return inspect::inspect(storage::posix_disk(), options);
  }
  [[nodiscard]] std::string text() const {
    std::ostringstream out;
    inspect::print_text(out, report().value());
    return out.str();
  }
  [[nodiscard]] std::string json() const {
    std::ostringstream out;
    inspect::print_json(out, report().value());
    return out.str();
  }
  [[nodiscard]] std::string path(const std::string& name) const {
    return hosts_.directory(0) + "/member/" + name;
  }

 private:
  Hosts hosts_{1};

 public:
  inspect::InspectOptions options{.directory = hosts_.directory(0)};
};

}  // namespace

TEST_CASE("The report on a host is a summary of its groups") {
  const StoppedHost host;

  const std::string text = host.text();

  CHECK_THAT(text, Catch::Contains("identity: host "));
  CHECK_THAT(text, Catch::Contains("groups: 3 (1 to 3)\n  erased replicas: 1 (in groups 4)\n"));
  CHECK_THAT(text, Catch::Contains("snapshots of all groups: 3 files"));
  CHECK_THAT(text, !Catch::Contains("group 2") && !Catch::Contains("DAMAGE"));
  CHECK_THAT(host.json(), Catch::Contains(R"("erased":[{"group":4,"member":")"));
}

TEST_CASE("The report on one group has its log, entries, records and snapshots, and no others") {
  StoppedHost host;
  host.options.group = GroupId{2};
  host.options.entries = {Index{1}, Index{100}};
  host.options.lists_records = true;

  const std::string text = host.text();

  CHECK_THAT(text, Catch::Contains("group 2: term") && Catch::Contains("in 2\""));
  CHECK_THAT(text, Catch::Contains("  snapshots: 1\n"));
  CHECK_THAT(text, Catch::Contains("begun       group 2 member "));
  CHECK_THAT(text, !Catch::Contains("group 1") && !Catch::Contains("group 3"));
}

TEST_CASE("The records of a host's log show where a replica was erased") {
  StoppedHost host;
  host.options.lists_records = true;

  CHECK_THAT(host.text(), Catch::Contains("erased      group 4 member "));
  CHECK_THAT(host.json(), Catch::Contains(R"("kind":"erased","group":4,"member":")"));
}

TEST_CASE("An inspection refuses a group that the host lacks, and entries without a group") {
  StoppedHost host;
  host.options.entries = {Index{1}, Index{2}};
  check_refused(host.report(), Errc::invalid_argument, "--entries needs --group");
  host.options.group = GroupId{4};
  check_refused(host.report(), Errc::not_found, "no group 4, because its replica was erased");
  host.options.group = GroupId{5};
  check_refused(host.report(), Errc::not_found, "no group 5:");
}

TEST_CASE("An inspection finds damage in groups that it does not show") {
  StoppedHost host;
  host.options.group = GENERATE(std::optional<GroupId>(), std::optional(GroupId{1}));
  const auto snapshot =
      std::filesystem::directory_iterator(host.path("groups/2/snapshots"))->path();

  std::filesystem::resize_file(snapshot, 10);
  CHECK_THAT(host.text(), Catch::Contains("DAMAGE: ") && Catch::Contains(snapshot.string()));

  std::filesystem::remove_all(host.path("groups/2"));
  CHECK_THAT(host.text(), Catch::Contains("groups/2/snapshots: the snapshot at index"));

  std::filesystem::remove_all(host.path("wal"));
  CHECK_THAT(host.text(), Catch::Contains("the log, wal/, is missing"));
}

TEST_CASE("The files of an erased group are reported as left over, not as damage") {
  const StoppedHost host;
  std::filesystem::create_directories(host.path("groups/4/state"));

  CHECK_THAT(host.text(),
             Catch::Contains("left over: " + host.path("groups/4")) && !Catch::Contains("DAMAGE"));
}

}  // namespace raftkit::launch_host_test
