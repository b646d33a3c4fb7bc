// The snapshot stores of a host's groups, in files and in memory.
#include "raftkit/group_stores.hpp"

#include <catch2/catch.hpp>

#include "raftkit/file_snapshot.hpp"
#include "raftkit/storage.hpp"
#include "raftkit/testing/snapshot_store_conformance.hpp"

#include "support/heap.hpp"
#include "support/snapshots.hpp"
#include "testing/disk/memory_disk.hpp"

namespace raftkit::group_stores_test {

namespace {

using Groups = std::vector<GroupId>;

SnapshotMeta meta_at(std::uint64_t index) {
  return {{Term{1}, Index{index}},
          std::make_shared<Membership>(Membership{.voters = {NodeId{1}},
                                                  .voters_outgoing = {},
                                                  .learners = {},
                                                  .learners_next = {},
                                                  .members = {{NodeId{1}}}})};
}

void save_in(GroupStores& stores, std::uint64_t group, const std::string& content) {
  REQUIRE(test::save(*stores.open(GroupId{group}).value(), meta_at(5), content));
}

std::string content_in(GroupStores& stores, std::uint64_t group) {
  const auto content = test::content_of(*stores.open(GroupId{group}).value(), meta_at(5).last);
  return content ? *content : "none";
}

void check_conformance(const testing::SnapshotStoreSubject& subject) {
  const testing::SnapshotStoreSuiteOptions few{.survivors = 3, .scripts = 1, .damages = 20};
  for (const auto& each : testing::check_snapshot_store(subject, few)) {
    CAPTURE(each.name, each.what);
    CHECK(each.passed);
  }
}

}  // namespace

TEST_CASE("The file store of a group passes the conformance suite") {
  std::vector<std::unique_ptr<GroupStores>> opened;
  const auto open = [&](storage::Disk& disk,
                        const std::string& directory) -> Result<std::unique_ptr<SnapshotStore>> {
    auto stores = storage::open_file_group_stores(disk, directory);
    if (!stores) return stores.error();
    return opened.emplace_back(*std::move(stores))->open(GroupId{3});
  };
  check_conformance({.open = open});
}

TEST_CASE("The memory store of a group passes the conformance suite") {
  std::vector<std::unique_ptr<GroupStores>> opened;
  const auto open = [&](storage::Disk& /*disk*/, const std::string& /*directory*/) {
    return opened.emplace_back(storage::make_memory_group_stores())->open(GroupId{3});
  };
  check_conformance(
      {.open = open, .is_durable = false, .uses_disk = false, .notices_damage = false});
}

TEST_CASE("Groups keep their snapshots apart until they are erased") {
  testing::MemoryDisk disk;
  const bool is_in_files = GENERATE(false, true);
  const auto stores = is_in_files ? storage::open_file_group_stores(disk, "/groups").value()
                                  : storage::make_memory_group_stores();
  save_in(*stores, 10, "ten");
  save_in(*stores, 9, "nine");
  CHECK(content_in(*stores, 8) == "none");
  CHECK(stores->list().value() == Groups{GroupId{9}, GroupId{10}});

  stores->erase(GroupId{9}).value();
  stores->erase(GroupId{8}).value();

  CHECK(stores->list().value() == Groups{GroupId{10}});
  CHECK(content_in(*stores, 9) == "none");
  CHECK(content_in(*stores, 10) == "ten");
}

TEST_CASE("Directories that are not named after a group are not listed") {
  testing::MemoryDisk disk;
  for (const char* name : {"lost+found", "007", "7x", "-1", "99999999999999999999999", "0"})
    disk.create_directories(std::string("/groups/") + name).value();

  CHECK(storage::open_file_group_stores(disk, "/groups").value()->list().value() ==
        Groups{GroupId{0}});
}

TEST_CASE("A store without a snapshot costs no directory, no sync and at most 200 bytes") {
  testing::MemoryDisk memory;
  storage::DiskCounters counters;
  const auto disk = storage::make_counting_disk(memory, counters);
  const auto stores = storage::open_file_group_stores(*disk, "/groups").value();
  const std::uint64_t syncs = counters.directory_syncs;
  std::vector<std::unique_ptr<SnapshotStore>> idle(1000);

  const std::size_t bytes = test::heap_growth([&] {
    for (std::size_t i = 0; i < idle.size(); ++i) {
      idle[i] = stores->open(GroupId{i}).value();
      idle[i]->remove(meta_at(5).last).value();
    }
  });

  CHECK(idle.front()->list().value().empty());
  CHECK(bytes <= 200 * idle.size());
  CHECK(counters.directory_syncs == syncs);
  CHECK(memory.list("/groups").value().empty());
}

TEST_CASE("Erasing a group survives a power loss at any step, and spares the other groups") {
  const auto survivors =
      GENERATE(testing::Survivors::none, testing::Survivors::any, testing::Survivors::all);
  bool is_erased = false;
  for (std::uint64_t step = 0; !is_erased; ++step) {
    testing::MemoryDisk disk;
    auto stores = storage::open_file_group_stores(disk, "/groups").value();
    save_in(*stores, 1, "one");
    save_in(*stores, 2, "two");
    disk.create_directories("/groups/1/state").value();
    storage::write_file_atomically(disk, "/groups/1/state/file", {}).value();

    disk.fail_after(step);
    is_erased = stores->erase(GroupId{1}).has_value();
    disk.lose_power(step, survivors);
    stores = storage::open_file_group_stores(disk, "/groups").value();
    if (!is_erased) stores->erase(GroupId{1}).value();

    CHECK(stores->list().value() == Groups{GroupId{2}});
    CHECK_FALSE(disk.exists("/groups/1/state/file"));
    CHECK(content_in(*stores, 2) == "two");
  }
}

TEST_CASE("A snapshot that a single member has stored in unpacked form stays readable") {
  testing::MemoryDisk disk;
  disk.create_directories("/db").value();
  const std::string rows = "rows";
  storage::write_file_atomically(disk, "/db/table", std::as_bytes(std::span(rows))).value();
  const std::string archive =
      test::drain(*storage::make_file_snapshot_source(disk, meta_at(5), "/db")).value();
  const std::string directory = "/groups/0/snapshots";
  auto index = storage::open_file_snapshot_store(disk, directory).value();
  REQUIRE(
      test::save(*storage::open_unpacking_snapshot_store(disk, directory, std::move(index)).value(),
                 meta_at(5),
                 archive));

  CHECK(content_in(*storage::open_file_group_stores(disk, "/groups").value(), 0) == archive);
}

TEST_CASE("A snapshot file of another group is damage, although it has the same name") {
  testing::MemoryDisk disk;
  const auto stores = storage::open_file_group_stores(disk, "/groups").value();
  save_in(*stores, 0, "zero");
  save_in(*stores, 7, "seven");
  const std::vector<std::string> files = disk.files();

  disk.set_content(files.at(1), disk.content(files.at(0)));

  const auto opened = stores->open(GroupId{7}).value()->open(meta_at(5).last);
  REQUIRE_FALSE(opened);
  CHECK(opened.error() == Errc::corrupt_data);
  CHECK_THAT(opened.error().message(), Catch::Contains("belongs to group 0"));
  CHECK(content_in(*stores, 0) == "zero");
}

}  // namespace raftkit::group_stores_test
