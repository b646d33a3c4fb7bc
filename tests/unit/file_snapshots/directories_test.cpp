// How FileSnapshots replaces a state that is a directory.
#include <catch2/catch.hpp>

#include "unit/file_snapshots/trees.hpp"

namespace raftkit::test::directories {

using storage::FileSnapshots;
using testing::Survivors;

bool replace(storage::Disk& disk, const std::string& archive) {
  auto snapshots = FileSnapshots::open_directory(disk, "/home");
  if (!snapshots) return false;
  const auto sink =
      snapshots->restore([&](const std::string& path) { return snapshots->make_current(path); });
  return sink->write(storage::bytes_of(archive)) && sink->commit();
}

Tree state_on(storage::Disk& disk) {
  return read_tree(disk, *FileSnapshots::open_directory(disk, "/home").value().current());
}

TEST_CASE("After a power cut at any step, the current directory is the old or the new one") {
  const Survivors survivors = GENERATE(
      Survivors::none, Survivors::oldest, Survivors::newest, Survivors::any, Survivors::all);
  const Tree old = {{"/", ""}, {"/table", "old"}};
  const Tree next = sample_tree();
  bool is_replaced = false;
  for (std::uint64_t changes = 0; !is_replaced || changes < 60; ++changes) {
    CAPTURE(survivors, changes);
    testing::MemoryDisk disk;
    REQUIRE(replace(disk, archive_of(old)));

    disk.fail_after(changes);
    is_replaced = replace(disk, archive_of(next));
    disk.lose_power(changes, survivors);

    const Tree found = state_on(disk);
    REQUIRE((found == next || (found == old && !is_replaced)));
    REQUIRE(disk.list("/home").value().size() == 2);  // the state and the staging directory
    disk.lose_power(changes, survivors);
    REQUIRE(state_on(disk) == found);
  }
}

TEST_CASE("The highest number holds the state, and other names are left alone") {
  testing::MemoryDisk disk;
  write_tree(disk, "/home", {{"/state-9/", ""}, {"/state-10/", ""}, {"/state-11.old/", ""}});

  CHECK(*FileSnapshots::open_directory(disk, "/home").value().current() == "/home/state-10");
  CHECK_FALSE(disk.exists("/home/state-9"));
  CHECK(disk.exists("/home/state-11.old"));
}

}  // namespace raftkit::test::directories
