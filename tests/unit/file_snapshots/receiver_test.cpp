// The way of a received file snapshot through the store and into a state machine.
#include <catch2/catch.hpp>

#include "raftkit/storage.hpp"

#include "driver/log/snapshot_steps.hpp"
#include "storage/disk/disk_wrapper.hpp"
#include "trees.hpp"

namespace raftkit::test::receiver {

using storage::Disk;
using testing::MemoryDisk;
using testing::Survivors;

const SnapshotMeta kReceived = testing::snapshot(2, 40);

/// Its state is the file /state/database, which is a link to the snapshot's file "database".
class FileMachine final : public StateMachine {
 public:
  FileMachine(Disk& disk, storage::FileSnapshots snapshots)
      : disk_(disk), snapshots_(std::move(snapshots)) {}

  void apply(std::span<const Command> /*commands*/,
             EntryId /*last*/,
             std::span<Bytes> /*results*/) override {}

  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& /*meta*/) override {
    return snapshots_.restore([this](const std::string& path) {
      installed = read_tree(disk_, path);
      // MemoryDisk cannot rename into another directory.
      auto done = disk_.remove_tree("/state/next");
      if (done) done = disk_.link(path + "/database", "/state/next");
      if (done) done = disk_.rename("/state/next", "/state/database");
      return done ? disk_.sync_directory("/state") : done;
    });
  }

  Tree installed;

 private:
  Disk& disk_;
  storage::FileSnapshots snapshots_;
};

std::unique_ptr<SnapshotStore> open_store(Disk& disk) {
  auto index = storage::open_file_snapshot_store(disk, "/snapshots").value();
  return storage::open_unpacking_snapshot_store(disk, "/snapshots", std::move(index)).value();
}

struct Receiver {
  explicit Receiver(Disk& disk)
      : store(open_store(disk)),
        machine(disk, storage::FileSnapshots::open(disk, "/state/staging").value()) {}

  [[nodiscard]] Result<void> receive(const Tree& tree) const {
    return testing::save(*store, kReceived, archive_of(tree), std::size_t{64} << 10);
  }
  Result<void> restore() {
    return driver::SnapshotSteps(machine, StateMachineKind::on_disk, *store).restore(kReceived);
  }

  std::unique_ptr<SnapshotStore> store;
  FileMachine machine;
};

Tree tree_with(const std::string& database) {
  Tree tree = sample_tree();
  tree["/database"] = database;
  return tree;
}

/// Refuses the second link, so that the sink has begun to link when it must start to copy.
class DiskThatRefusesALink final : public storage::DiskWrapper {
 public:
  using DiskWrapper::DiskWrapper;
  Result<void> link(const std::string& from, const std::string& to) override {
    if (++links_ == 2) return Errc::not_supported;
    return DiskWrapper::link(from, to);
  }

 private:
  int links_ = 0;
};

TEST_CASE("A member writes a received file snapshot once, and keeps nothing of it but its state") {
  const std::string database = testing::noise(std::size_t{5} << 20);
  MemoryDisk memory;
  storage::DiskCounters counters;
  const auto disk = storage::make_counting_disk(memory, counters);
  Receiver receiver(*disk);

  receiver.receive(tree_with(database)).value();
  receiver.restore().value();
  receiver.store->remove(kReceived.last).value();

  CHECK((receiver.machine.installed == tree_with(database)));
  CHECK(counters.written_bytes >= database.size());
  CHECK(counters.written_bytes < database.size() + 2000);
  CHECK(memory.files() == std::vector<std::string>{"/state/database"});
}

TEST_CASE("A sink copies the snapshot if the file system refuses a hard link") {
  MemoryDisk memory;
  DiskThatRefusesALink disk(memory);
  Receiver receiver(disk);
  receiver.receive(tree_with("new")).value();

  CHECK(receiver.restore());
  CHECK(receiver.machine.installed == tree_with("new"));
}

TEST_CASE("A sink never links the files of the application, which it might modify later") {
  MemoryDisk disk;
  write_tree(disk, "/existing", tree_with("new"));
  Receiver receiver(disk);

  const auto sink = receiver.machine.restore(kReceived).value();

  CHECK_FALSE(sink->take_over(*storage::make_file_snapshot_source(disk, {}, "/existing")).value());
}

TEST_CASE("A stored file snapshot whose files have changed is not restored") {
  MemoryDisk disk;
  Receiver receiver(disk);
  receiver.receive(tree_with("new")).value();

  SECTION("changed") {
    disk.set_content("/snapshots/1.files/database", "now");
  }
  SECTION("added") {
    write_tree(disk, "/snapshots/1.files/z", {{"", ""}});
  }
  SECTION("missing") {
    disk.remove_tree("/snapshots/1.files").value();
  }

  CHECK(code_of(receiver.restore()) == Errc::corrupt_data);
  CHECK(receiver.machine.installed.empty());
}

TEST_CASE("A stored file snapshot stays readable when it is replaced and removed") {
  MemoryDisk disk;
  const Receiver receiver(disk);
  receiver.receive(tree_with("first")).value();
  auto source = receiver.store->open(kReceived.last).value();

  receiver.receive(tree_with("second")).value();
  const auto replacement = testing::content_of(*receiver.store, kReceived.last);
  receiver.store->remove(kReceived.last).value();

  CHECK(replacement.value() == archive_of(tree_with("second")));
  CHECK(testing::drain(*source).value() == archive_of(tree_with("first")));
  source.reset();
  CHECK(disk.list("/snapshots")->empty());
}

TEST_CASE("The store keeps nothing of a file snapshot that is truncated") {
  MemoryDisk disk;
  const auto store = open_store(disk);

  const auto saved = testing::save(*store, kReceived, archive_of(sample_tree()).substr(0, 500));

  CHECK(code_of(saved) == Errc::corrupt_data);
  CHECK(disk.list("/snapshots")->empty());
}

TEST_CASE("A file snapshot that was stored before the store unpacked them is restored") {
  MemoryDisk disk;
  const auto plain = storage::open_file_snapshot_store(disk, "/snapshots").value();
  testing::save(*plain, kReceived, archive_of(tree_with("new"))).value();
  Receiver receiver(disk);

  CHECK(receiver.restore());
  CHECK(receiver.machine.installed == tree_with("new"));
}

/// Receives a snapshot twice, as when the leader repeats it, and then restores and removes it.
/// Returns how many of these four steps have succeeded.
int steps_before_failure(Receiver& receiver, const Tree& tree) {
  if (!receiver.receive(tree)) return 0;
  if (!receiver.receive(tree)) return 1;
  if (!receiver.restore()) return 2;
  return receiver.store->remove(kReceived.last) ? 4 : 3;
}

/// Does what a node does at its start. Returns what is wrong, or an empty string.
std::string recover(MemoryDisk& disk, const Tree& tree, int steps) {
  Receiver receiver(disk);
  const bool is_installed = disk.content("/state/database") == tree.at("/database");
  if (!is_installed && (steps >= 3 || disk.content("/state/database") != "old"))
    return "the state is lost";
  const bool is_stored = !receiver.store->list().value().empty();
  if (steps >= 1 && !is_installed && !is_stored) return "the acknowledged snapshot is lost";
  if (is_stored && (!receiver.restore() || receiver.machine.installed != tree))
    return "the stored snapshot cannot be restored";
  if (is_stored) receiver.store->remove(kReceived.last).value();
  const bool is_tidy = disk.list("/snapshots")->empty() && disk.list("/state/staging")->empty();
  return is_tidy ? "" : "files are left behind";
}

TEST_CASE("After a power cut at any step, a member has its old or its new state, and can go on") {
  const Survivors survivors = GENERATE(
      Survivors::none, Survivors::oldest, Survivors::newest, Survivors::any, Survivors::all);
  const Tree tree = tree_with(testing::noise(3000));
  int steps = 0;
  for (std::uint64_t changes = 0; steps < 4 || changes < 100; ++changes) {
    CAPTURE(survivors, changes);
    MemoryDisk disk;
    write_tree(disk, "/state/database", {{"", "old"}});
    {
      Receiver receiver(disk);
      disk.fail_after(changes);
      steps = steps_before_failure(receiver, tree);
    }
    disk.lose_power(changes, survivors);

    const std::string complaint = recover(disk, tree, steps);
    REQUIRE_THAT(complaint, Catch::Equals(""));
  }
}

}  // namespace raftkit::test::receiver
