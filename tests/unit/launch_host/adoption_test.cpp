// The adoption of a single member's data directory as group 0 of a host.
#include "testing/disk/faulty_disk.hpp"
#include "unit/launch_host/hosts.hpp"

namespace raftkit::launch_host_test {

namespace {

/// Leaves a stopped single member with "a" in its snapshot or state, and "b" after that.
void run_single_member(Hosts& hosts) {
  hosts.start_single(0);
  hosts.propose(0, 0, "a");
  hosts.snapshot(0, 0);
  hosts.propose(0, 0, "b");
  hosts.stop(0);
}

void check_single_member_is_intact(Hosts& hosts) {
  hosts.start_single(0);
  CHECK(hosts.read(0, 0) == Commands{"a", "b"});
  hosts.stop(0);
}

void check_adopted(Hosts& hosts) {
  hosts.start(0);
  hosts.resume(0, 0);
  CHECK(hosts.read(0, 0) == Commands{"a", "b"});
  hosts.stop(0);
  CHECK_FALSE(std::filesystem::exists(hosts.directory(0) + "/member/snapshots"));
  CHECK_FALSE(std::filesystem::exists(hosts.directory(0) + "/member/state"));
}

}  // namespace

TEST_CASE("A host adopts a single member as group 0, and launch() then refuses the directory") {
  Hosts hosts(1);
  hosts.kind = GENERATE(StateMachineKind::in_memory, StateMachineKind::on_disk);
  run_single_member(hosts);

  check_adopted(hosts);

  check_refused(hosts.try_start_single(0, hosts.options(0).member),
                Errc::invalid_option,
                "belongs to a host of many groups");
  check_adopted(hosts);
}

TEST_CASE("An adoption that is interrupted at any step is completed by the next start") {
  Hosts hosts(1);
  hosts.kind = GENERATE(StateMachineKind::in_memory, StateMachineKind::on_disk);
  run_single_member(hosts);
  const std::string member = hosts.directory(0) + "/member";
  const std::string identity = hosts.root / "identity";
  std::filesystem::copy_file(member + "/identity", identity);
  const auto undo_adoption = [&] {
    for (const char* part : {"/snapshots", "/state"}) {
      if (std::filesystem::exists(member + "/groups/0" + part))
        std::filesystem::rename(member + "/groups/0" + part, member + part);
    }
    std::filesystem::remove_all(member + "/groups");
    std::filesystem::copy_file(
        identity, member + "/identity", std::filesystem::copy_options::overwrite_existing);
  };

  const auto unsynced = storage::make_unsynced_disk(storage::posix_disk());
  testing::FaultyDisk disk(*unsynced);
  HostLaunchOptions options = hosts.options(0);
  options.member.unsafe_no_fsync = false;
  options.disk = &disk;
  std::uint64_t step = 1;
  for (;; ++step) {
    CAPTURE(step);
    disk.set({.nth = step, .lasts = true});
    if (hosts.try_start(0, options)) break;
    check_adopted(hosts);
    undo_adoption();
  }
  hosts.stop(0);
  CHECK(step > 10);
}

TEST_CASE("A cluster that is upgraded member by member keeps serving, and then gets more groups") {
  Hosts hosts(3);
  for (std::size_t i = 0; i < 3; ++i)
    hosts.start_single(i);
  Commands written;
  for (std::size_t i = 0; i < 3; ++i) {
    CHECK(hosts.read(i, 0) == written);
    hosts.stop(i);
    hosts.start(i);
    hosts.resume(i, 0);
    written.push_back("after " + std::to_string(i));
    hosts.propose(i, 0, written.back());
  }

  for (std::size_t i = 0; i < 3; ++i)
    hosts.found(i, 1);
  hosts.propose(0, 1, "new");

  CHECK(hosts.read(0, 0) == written);
  CHECK(hosts.read(2, 1) == Commands{"new"});
}

TEST_CASE("An adopted member has no founding hosts if the flags describe another cluster") {
  Hosts hosts(1);
  run_single_member(hosts);
  HostLaunchOptions options = hosts.options(0);
  options.member.initial_cluster_token = "another";

  require_done(hosts.try_start(0, options));

  CHECK(hosts.instance(0).founding_hosts().empty());
}

TEST_CASE("A host refuses a member with a LevelDB log, which still starts as a single member") {
  Hosts hosts(1);
  config::MemberOptions member = hosts.options(0).member;
  member.log_storage = config::LogStorageKind::leveldb;
  require_done(hosts.try_start_single(0, member));
  hosts.stop(0);
  run_single_member(hosts);

  check_refused(hosts.try_start(0, hosts.options(0)), Errc::not_supported, "a LevelDB log");

  check_single_member_is_intact(hosts);
}

TEST_CASE("A host with invalid settings does not adopt the member") {
  Hosts hosts(1);
  run_single_member(hosts);
  HostLaunchOptions options = hosts.options(0);

  options.tune = [](HostOptions& host) { host.self.id = NodeId{5}; };
  check_refused(hosts.try_start(0, options), Errc::invalid_option, "must not change");
  options.tune = [](HostOptions& host) { host.apply_threads = 0; };
  check_refused(hosts.try_start(0, options), Errc::invalid_option, "apply_threads");

  check_single_member_is_intact(hosts);
}

TEST_CASE("A host does not adopt a member that has lost its state") {
  Hosts hosts(1);
  hosts.kind = StateMachineKind::on_disk;
  run_single_member(hosts);
  std::filesystem::remove_all(hosts.directory(0) + "/member/state");

  check_refused(hosts.try_start(0, hosts.options(0)), Errc::corrupt_data, "state is missing");
}

}  // namespace raftkit::launch_host_test
