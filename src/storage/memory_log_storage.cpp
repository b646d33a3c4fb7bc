#include <map>
#include <mutex>
#include <set>

#include "raftkit/shared_log.hpp"
#include "raftkit/storage.hpp"

#include "storage/log_changes.hpp"
#include "storage/memory_log.hpp"

namespace raftkit::storage {

namespace {

/// Thread-safe: one lock around everything.
class MemoryLogStorage final : public LogStorage, public SharedLog {
 public:
  Result<std::optional<LoadedLog>> load(GroupId group) override {
    const std::lock_guard lock(mutex_);
    skipped_.remove(group);
    const auto found = groups_.find(group);
    if (found == groups_.end()) return std::optional<LoadedLog>();
    return std::optional<LoadedLog>(found->second.held.log);
  }

  Result<void> write(std::span<const PersistBatch> batches) override {
    const std::lock_guard lock(mutex_);
    LogChanges changes = no_changes();  // first, because a refused call must change nothing
    for (const PersistBatch& batch : batches) {
      if (is_empty(batch)) continue;
      if (auto added = changes.add(batch); !added) return added;
    }
    for (const PersistBatch& batch : batches) {
      if (!is_empty(batch)) groups_[batch.group].held.take(batch);
    }
    adopt(changes);
    return {};
  }

  Result<std::vector<Entry>> read(const LogRange& range) override {
    const std::lock_guard lock(mutex_);
    const auto found = groups_.find(range.group);
    if (found == groups_.end())
      return Error(Errc::unavailable, "group " + to_hex(range.group.value) + " was never written");
    return found->second.held.read(range);
  }

  Result<void> compact(GroupId group, const SnapshotMeta& snapshot, Index keep_from) override {
    const std::lock_guard lock(mutex_);
    const auto found = groups_.find(group);
    MemoryLog nothing;
    return (found == groups_.end() ? nothing : found->second.held).compact(snapshot, keep_from);
  }

  LogCatalog catalog() override {
    const std::lock_guard lock(mutex_);
    LogCatalog all{{}, {erased_.begin(), erased_.end()}};
    for (const auto& [group, replica] : groups_)
      all.stored.push_back({group, replica.member});
    return all;
  }

  Result<void> begin(std::span<const NewReplica> replicas) override {
    const std::lock_guard lock(mutex_);
    LogChanges changes = no_changes();
    for (const NewReplica& replica : replicas) {
      if (auto begun = changes.begin(replica); !begun) return begun;
    }
    for (const NewReplica& replica : replicas) {
      Replica& stored = groups_[replica.first.group];
      stored.member = replica.member;
      stored.held.take(replica.first);
      skipped_.remove(replica.first.group);
    }
    adopt(changes);
    return {};
  }

  Result<std::vector<GroupId>> write_groups(std::span<const PersistBatch> batches) override {
    const std::lock_guard lock(mutex_);
    LogChanges changes = no_changes();
    auto skipped = skipped_.select(batches, [&](const PersistBatch& batch) {
      auto added = changes.add(batch);
      if (added) groups_[batch.group].held.take(batch);
      return added;
    });
    adopt(changes);
    skipped_.add(skipped);
    return skipped;
  }

  Result<std::vector<GroupId>> compact_groups(std::span<const LogCompaction> compactions) override {
    const std::lock_guard lock(mutex_);
    std::set<GroupId> invalid;
    for (const auto& [group, snapshot, keep_from] : compactions) {
      const auto found = groups_.find(group);
      if (found == groups_.end() || !found->second.held.compact(snapshot, keep_from))
        invalid.insert(group);
    }
    return std::vector<GroupId>(invalid.begin(), invalid.end());
  }

  Result<void> erase(std::span<const ReplicaId> replicas) override {
    const std::lock_guard lock(mutex_);
    for (const ReplicaId& replica : replicas) {
      erased_.insert(replica);
      const auto found = groups_.find(replica.group);
      if (found != groups_.end() && erases(replica, found->second.member)) groups_.erase(found);
    }
    return {};
  }

  // Memory is freed entry by entry, so no group holds on to the space of another.
  Result<void> move(std::span<const GroupId> /*groups*/) override { return {}; }
  std::uint64_t used_bytes() override { return 0; }
  std::vector<LogHolder> oldest() override { return {}; }

 private:
  struct Replica {
    NodeId member;
    MemoryLog held;
  };

  LogChanges no_changes() {
    const auto find = [this](GroupId group) {
      const auto found = groups_.find(group);
      return found == groups_.end() ? nullptr : &found->second.held.log;
    };
    return {find, erased_};
  }

  void adopt(LogChanges& changes) {
    for (auto& [group, log] : changes.logs())
      groups_[group].held.log = std::move(log);
  }

  SkippedGroups skipped_;
  std::mutex mutex_;  // guards groups_ and erased_
  std::map<GroupId, Replica> groups_;
  Tombstones erased_;
};

}  // namespace

std::unique_ptr<LogStorage> make_memory_log_storage() {
  return std::make_unique<MemoryLogStorage>();
}

}  // namespace raftkit::storage
