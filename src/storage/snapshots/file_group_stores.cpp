// The snapshot stores of a host's groups, in directories that are created on first use.
#include <algorithm>
#include <mutex>
#include <utility>

#include "raftkit/detail/text.hpp"
#include "raftkit/file_snapshot.hpp"
#include "raftkit/group_stores.hpp"

#include "storage/snapshots/file_snapshot_store.hpp"
#include "storage/snapshots/group_directory.hpp"
#include "storage/snapshots/unpacking_store.hpp"

namespace raftkit::storage {

namespace {

enum class SnapshotForm : bool { stream, unpacked };

struct GroupsRoot {
  Disk& disk;
  std::string directory;

  [[nodiscard]] std::string snapshots_of(GroupId group) const {
    return group_directory(directory, group) + "/snapshots";
  }

  [[nodiscard]] Result<std::unique_ptr<SnapshotStore>> open(GroupId group, SnapshotForm as) const {
    auto store = open_group_snapshot_store(disk, snapshots_of(group), group);
    if (!store || as == SnapshotForm::stream) return store;
    return open_unpacking_snapshot_store(disk, snapshots_of(group), *std::move(store));
  }
};

/// Behaves as an empty store until create() makes the real one. Thread-safe.
class LazySnapshotStore final : public SnapshotStore {
 public:
  LazySnapshotStore(const GroupsRoot& root, GroupId group, SnapshotForm form)
      : root_(root), group_(group), form_(form) {}

  Result<std::vector<SnapshotMeta>> list() override {
    SnapshotStore* const store = files();
    if (store == nullptr) return std::vector<SnapshotMeta>();
    return store->list();
  }

  Result<std::unique_ptr<SnapshotSink>> create(const SnapshotMeta& meta) override {
    if (auto made = make_files(); !made) return std::move(made).error();
    return files()->create(meta);
  }

  Result<std::unique_ptr<SnapshotSource>> open(EntryId last) override {
    if (SnapshotStore* const store = files()) return store->open(last);
    return Error(Errc::not_found,
                 root_.snapshots_of(group_) + " holds no snapshot " + to_string(last));
  }

  Result<std::uint64_t> free_bytes() override { return root_.disk.free_bytes(root_.directory); }

  Result<void> remove(EntryId last) override {
    SnapshotStore* const store = files();
    return store == nullptr ? Result<void>() : store->remove(last);
  }

 private:
  SnapshotStore* files() {
    const std::lock_guard lock(mutex_);
    return files_.get();
  }

  Result<void> make_files() {
    const std::lock_guard lock(mutex_);
    if (files_ != nullptr) return {};
    auto store = root_.open(group_, form_);
    if (!store) return std::move(store).error();
    // An earlier attempt may have created a directory and then failed before it was durable.
    for (const std::string& parent : {group_directory(root_.directory, group_), root_.directory}) {
      if (auto synced = root_.disk.sync_directory(parent); !synced) return synced;
    }
    files_ = *std::move(store);
    return {};
  }

  const GroupsRoot& root_;
  const GroupId group_;
  const SnapshotForm form_;
  std::mutex mutex_;  // guards files_, which never changes once it is set
  std::unique_ptr<SnapshotStore> files_;
};

class FileGroupStores final : public GroupStores {
 public:
  explicit FileGroupStores(GroupsRoot root) : root_(std::move(root)) {}

  Result<std::unique_ptr<SnapshotStore>> open(GroupId group) override {
    return open_as(group, SnapshotForm::stream);
  }
  Result<std::unique_ptr<SnapshotStore>> open_unpacking(GroupId group) override {
    return open_as(group, SnapshotForm::unpacked);
  }

  Result<std::vector<GroupId>> list() override {
    return list_group_directories(root_.disk, root_.directory);
  }

  Result<void> erase(GroupId group) override {
    if (auto removed = root_.disk.remove_tree(group_directory(root_.directory, group)); !removed)
      return removed;
    return root_.disk.sync_directory(root_.directory);
  }

 private:
  Result<std::unique_ptr<SnapshotStore>> open_as(GroupId group, SnapshotForm form) {
    const std::string directory = root_.snapshots_of(group);
    const auto names = root_.disk.list(directory);
    if (!names && names.error() != Errc::not_found) return names.error();
    if (names && names->empty()) {
      // A kill can leave the removal of the last snapshot visible but not durable.
      if (auto synced = root_.disk.sync_directory(directory); !synced) return synced.error();
    }
    if (!names || names->empty()) return std::make_unique<LazySnapshotStore>(root_, group, form);
    // An earlier start, also one as a single member, may have stored a snapshot in unpacked form.
    const bool has_tree = std::any_of(names->begin(), names->end(), [](const std::string& name) {
      return name.ends_with(kTreeSuffix);
    });
    return root_.open(group, has_tree ? SnapshotForm::unpacked : form);
  }

  const GroupsRoot root_;
};

}  // namespace

Result<std::vector<GroupId>> list_group_directories(Disk& disk, const std::string& root) {
  const auto names = disk.list(root);
  if (!names) return names.error();
  std::vector<GroupId> groups;
  for (const std::string& name : *names) {
    const GroupId group{parse_number<std::uint64_t>(name).value_or(0)};
    if (std::to_string(group.value) == name) groups.push_back(group);
  }
  std::sort(groups.begin(), groups.end());
  return groups;
}

Result<std::unique_ptr<GroupStores>> open_file_group_stores(Disk& disk,
                                                            const std::string& directory) {
  if (auto made = disk.create_directories(directory); !made) return std::move(made).error();
  // A kill during erase() can leave a removal that list() sees and a power loss takes back.
  if (auto synced = disk.sync_directory(directory); !synced) return std::move(synced).error();
  return std::make_unique<FileGroupStores>(GroupsRoot{disk, directory});
}

}  // namespace raftkit::storage
