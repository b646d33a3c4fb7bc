// The snapshot stores of a host's groups, in memory.
#include <map>
#include <mutex>
#include <utility>

#include "raftkit/group_stores.hpp"
#include "raftkit/storage.hpp"

namespace raftkit::storage {

namespace {

/// Gives access to a store that keeps its snapshots when this object is destroyed. Thread-safe.
class KeptSnapshotStore final : public SnapshotStore {
 public:
  explicit KeptSnapshotStore(std::shared_ptr<SnapshotStore> kept) : kept_(std::move(kept)) {}

  Result<std::vector<SnapshotMeta>> list() override { return kept_->list(); }
  Result<std::unique_ptr<SnapshotSink>> create(const SnapshotMeta& meta) override {
    return kept_->create(meta);
  }
  Result<std::unique_ptr<SnapshotSource>> open(EntryId last) override { return kept_->open(last); }
  Result<void> remove(EntryId last) override { return kept_->remove(last); }

 private:
  std::shared_ptr<SnapshotStore> kept_;
};

class MemoryGroupStores final : public GroupStores {
 public:
  Result<std::unique_ptr<SnapshotStore>> open(GroupId group) override {
    const std::lock_guard lock(mutex_);
    std::shared_ptr<SnapshotStore>& store = stores_[group];
    if (store == nullptr) store = make_memory_snapshot_store();
    return std::make_unique<KeptSnapshotStore>(store);
  }

  Result<std::vector<GroupId>> list() override {
    const std::lock_guard lock(mutex_);
    std::vector<GroupId> groups;
    for (const auto& [group, store] : stores_) {
      const auto snapshots = store->list();
      if (!snapshots) return snapshots.error();
      if (!snapshots->empty()) groups.push_back(group);
    }
    return groups;
  }

  Result<void> erase(GroupId group) override {
    const std::lock_guard lock(mutex_);
    stores_.erase(group);
    return {};
  }

 private:
  std::mutex mutex_;  // guards stores_
  std::map<GroupId, std::shared_ptr<SnapshotStore>> stores_;
};

}  // namespace

std::unique_ptr<GroupStores> make_memory_group_stores() {
  return std::make_unique<MemoryGroupStores>();
}

}  // namespace raftkit::storage
