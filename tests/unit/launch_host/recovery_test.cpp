// The backup, the restore and the forced recovery of one group of launched hosts.
#include "unit/launch_host/hosts.hpp"

namespace raftkit::launch_host_test {

namespace {

std::string back_up(Hosts& hosts, std::uint64_t group, const std::string& name) {
  std::string path = hosts.root / name;
  std::promise<Result<BackupInfo>> done;
  const auto task = async_backup(hosts.node(0, group), path, {}, [&](Result<BackupInfo> written) {
    done.set_value(std::move(written));
  });
  require_done(test::get(done.get_future()));
  return path;
}

GroupOptions restoring(Hosts& hosts, std::size_t self, const std::string& backup) {
  GroupOptions options = hosts.founding(self);
  options.seed = seed_from_backup(backup);
  return options;
}

void found_on_three(Hosts& hosts, std::initializer_list<std::uint64_t> groups) {
  for (std::size_t i = 0; i < 3; ++i) {
    hosts.start(i);
    for (const std::uint64_t group : groups)
      hosts.found(i, group);
  }
}

}  // namespace

TEST_CASE("One group is restored from its backup while the others keep their data") {
  Hosts hosts(3);
  hosts.kind = GENERATE(StateMachineKind::in_memory, StateMachineKind::on_disk);
  found_on_three(hosts, {1, 2});
  hosts.propose(0, 1, "saved");
  const std::string backup = back_up(hosts, 1, "backup");
  hosts.propose(0, 1, "lost");
  hosts.propose(0, 2, "other");

  for (std::size_t i = 0; i < 3; ++i)
    hosts.erase(i, 1);
  for (std::size_t i = 0; i < 3; ++i)
    require_done(hosts.try_start_group(i, 1, restoring(hosts, i, backup)));
  hosts.propose(1, 1, "new");
  hosts.stop(2);
  hosts.start(2);
  hosts.resume(2, 1);
  hosts.resume(2, 2);

  CHECK(hosts.read(2, 1) == Commands{"saved", "new"});
  CHECK(hosts.read(2, 2) == Commands{"other"});
}

TEST_CASE("A founder with another backup is no member of the group that the others form") {
  Hosts hosts(3);
  found_on_three(hosts, {1, 2});
  hosts.propose(0, 1, "a");
  hosts.propose(0, 2, "b");
  const std::string right = back_up(hosts, 1, "right");
  const std::string wrong = back_up(hosts, 2, "wrong");

  for (std::size_t i = 0; i < 3; ++i)
    require_done(hosts.try_start_group(i, 9, restoring(hosts, i, i == 2 ? wrong : right)));
  hosts.propose(0, 9, "c");

  CHECK(hosts.read(1, 9) == Commands{"a", "c"});
  const NodeStatus stranger = hosts.node(2, 9).status();
  CHECK_FALSE(hosts.node(0, 9).status().membership->contains(stranger.id));
  CHECK_FALSE(stranger.leader);
}

TEST_CASE("An erased group can be founded again only with a new generation") {
  Hosts hosts(1);
  hosts.start(0);
  hosts.found(0, 1);
  hosts.propose(0, 1, "old");
  hosts.erase(0, 1);
  GroupOptions options = hosts.founding(0);

  check_refused(hosts.try_start_group(0, 1, options), Errc::removed, "erased");
  options.generation = 1;
  require_done(hosts.try_start_group(0, 1, options));
  hosts.propose(0, 1, "new");

  CHECK(hosts.read(0, 1) == Commands{"new"});
}

TEST_CASE("A group is not stored if its backup cannot be read") {
  Hosts hosts(1);
  hosts.start(0);

  check_refused(hosts.try_start_group(0, 1, restoring(hosts, 0, hosts.root / "absent")),
                Errc::not_found,
                "absent");

  CHECK(hosts.instance(0).host().stored_groups().empty());
}

TEST_CASE("Forced recovery makes a replica the only member of its group, and of no other") {
  Hosts hosts(3);
  found_on_three(hosts, {1, 2});
  hosts.propose(0, 1, "a");
  hosts.propose(0, 2, "b");
  for (std::size_t i = 0; i < 3; ++i)
    hosts.stop(i);

  hosts.start(0);
  GroupOptions options = hosts.instance(0).group_options();
  options.force_new_group = true;
  require_done(hosts.try_start_group(0, 1, options));
  hosts.resume(0, 2);
  hosts.propose(0, 1, "c");
  hosts.stop_group(0, 1);
  hosts.resume(0, 1);

  CHECK(hosts.read(0, 1) == Commands{"a", "c"});
  CHECK(hosts.node(0, 1).status().membership->voters.size() == 1);
  CHECK(hosts.node(0, 2).status().membership->voters.size() == 3);
}

}  // namespace raftkit::launch_host_test
