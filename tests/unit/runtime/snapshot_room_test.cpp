#include "runtime/snapshot_room.hpp"

#include <vector>

#include <catch2/catch.hpp>

#include "raftkit/storage.hpp"

namespace raftkit::test::snapshot_room {

/// A store whose free space the test sets.
class SmallStore final : public SnapshotStore {
 public:
  std::uint64_t free = 0;

  Result<std::vector<SnapshotMeta>> list() override { return inner_->list(); }
  Result<std::unique_ptr<SnapshotSink>> create(const SnapshotMeta& meta) override {
    return inner_->create(meta);
  }
  Result<std::unique_ptr<SnapshotSource>> open(EntryId last) override { return inner_->open(last); }
  Result<void> remove(EntryId last) override { return inner_->remove(last); }
  Result<std::uint64_t> free_bytes() override { return free; }

 private:
  std::unique_ptr<SnapshotStore> inner_ = storage::make_memory_snapshot_store();
};

TEST_CASE("A snapshot of unknown size is stored only if its restore fits too", "[runtime]") {
  const bool is_copied = GENERATE(false, true);
  SmallStore store;
  store.free = 10'000;
  int complaints = 0;
  const SnapshotRequest request = {{{Term{1}, Index{5}}, std::make_shared<const Membership>()}};
  const auto sink =
      runtime::create_if_room(store, request, is_copied, [&](const Error&) { ++complaints; });
  REQUIRE(sink);
  REQUIRE((*sink)->write(std::vector<std::byte>(1000)));

  store.free = 1500;

  CHECK((*sink)->commit().has_value() == !is_copied);
  CHECK(store.list()->empty() == is_copied);
  CHECK(complaints == (is_copied ? 1 : 0));
}

}  // namespace raftkit::test::snapshot_room
