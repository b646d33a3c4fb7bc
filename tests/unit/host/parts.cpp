#include "unit/host/parts.hpp"

namespace raftkit::test {

namespace {

/// Returns an object that is counted in `count` while it exists.
std::shared_ptr<void> counted_in(std::atomic<int>& count) {
  ++count;
  return {nullptr, [&count](void*) { --count; }};
}

class KeptSharedLog final : public LogStorage, public SharedLog {
 public:
  explicit KeptSharedLog(HostDisk& disk)
      : disk_(disk), shared_(dynamic_cast<SharedLog&>(*disk.log)) {}

  Result<std::optional<LoadedLog>> load(GroupId group) override { return disk_.log->load(group); }
  Result<void> write(std::span<const PersistBatch> batches) override {
    return disk_.log->write(batches);
  }
  Result<std::vector<Entry>> read(const LogRange& range) override { return disk_.log->read(range); }
  Result<void> compact(GroupId group, const SnapshotMeta& snapshot, Index keep_from) override {
    return disk_.log->compact(group, snapshot, keep_from);
  }

  LogCatalog catalog() override { return shared_.catalog(); }
  Result<void> begin(std::span<const NewReplica> replicas) override {
    ++disk_.begins;
    if (auto allowed = disk_.before_write(); !allowed) return allowed;
    return shared_.begin(replicas);
  }
  Result<std::vector<GroupId>> write_groups(std::span<const PersistBatch> batches) override {
    if (auto allowed = disk_.before_write(); !allowed) return allowed.error();
    return shared_.write_groups(batches);
  }
  Result<std::vector<GroupId>> compact_groups(std::span<const LogCompaction> all) override {
    return shared_.compact_groups(all);
  }
  Result<void> erase(std::span<const ReplicaId> replicas) override {
    if (auto allowed = disk_.before_write(); !allowed) return allowed;
    return shared_.erase(replicas);
  }
  Result<void> move(std::span<const GroupId> groups) override { return shared_.move(groups); }
  std::uint64_t used_bytes() override { return shared_.used_bytes(); }
  std::vector<LogHolder> oldest() override { return shared_.oldest(); }

 private:
  HostDisk& disk_;
  SharedLog& shared_;
};

class BlockingSink final : public SnapshotSink {
 public:
  BlockingSink(HostDisk& disk, std::unique_ptr<SnapshotSink> sink)
      : disk_(disk), counted_(counted_in(disk.open_sinks)), sink_(std::move(sink)) {}

  Result<void> write(std::span<const std::byte> bytes) override { return sink_->write(bytes); }
  Result<void> commit() override {
    disk_.snapshots.pass();
    return sink_->commit();
  }

 private:
  HostDisk& disk_;
  std::shared_ptr<void> counted_;
  std::unique_ptr<SnapshotSink> sink_;
};

class BlockingStore final : public SnapshotStore {
 public:
  BlockingStore(HostDisk& disk, std::unique_ptr<SnapshotStore> store)
      : disk_(disk), counted_(counted_in(disk.open_stores)), store_(std::move(store)) {}

  Result<std::vector<SnapshotMeta>> list() override { return store_->list(); }
  Result<std::unique_ptr<SnapshotSink>> create(const SnapshotMeta& meta) override {
    auto sink = store_->create(meta);
    if (!sink) return sink;
    return std::make_unique<BlockingSink>(disk_, *std::move(sink));
  }
  Result<std::unique_ptr<SnapshotSource>> open(EntryId last) override { return store_->open(last); }
  Result<void> remove(EntryId last) override { return store_->remove(last); }

 private:
  HostDisk& disk_;
  std::shared_ptr<void> counted_;
  std::unique_ptr<SnapshotStore> store_;
};

class KeptStores final : public GroupStores {
 public:
  explicit KeptStores(HostDisk& disk) : disk_(disk) {}

  Result<std::unique_ptr<SnapshotStore>> open(GroupId group) override {
    if (!disk_.can_open) return Errc::io_error;
    auto store = disk_.stores->open(group);
    if (!store) return store;
    return std::make_unique<BlockingStore>(disk_, *std::move(store));
  }
  Result<std::vector<GroupId>> list() override { return disk_.stores->list(); }
  Result<void> erase(GroupId group) override {
    return disk_.can_erase ? disk_.stores->erase(group) : Errc::io_error;
  }

 private:
  HostDisk& disk_;
};

}  // namespace

std::unique_ptr<LogStorage> open_log(HostDisk& disk) {
  return std::make_unique<KeptSharedLog>(disk);
}

std::unique_ptr<GroupStores> open_stores(HostDisk& disk) {
  return std::make_unique<KeptStores>(disk);
}

}  // namespace raftkit::test
