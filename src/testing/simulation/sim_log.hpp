// The log of a simulated host: a production log, checked against a model.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <unordered_set>
#include <utility>
#include <variant>
#include <vector>

#include "raftkit/shared_log.hpp"

#include "base/reserve_log.hpp"
#include "storage/memory_log.hpp"
#include "testing/simulation/sim_files.hpp"
#include "testing/simulation/sim_world.hpp"

namespace raftkit::testing {

/// Passes every call on to the log, compares the answer with what was written, and tells each
/// group's checks what has become durable. After a crash, each group must hold what was durable and
/// a prefix of its other changes. It outlives the host's process. Owner: that host.
class SimLog final : public LogStorage, public SharedLog, public base::ReserveLog {
 public:
  struct Hooks {
    std::function<SimGroup&(GroupId)> group;
    std::function<void()> before_compaction;
  };

  using Change = std::variant<PersistBatch, LogCompaction>;
  struct Model {
    NodeId member;
    storage::MemoryLog durable = {};
    storage::MemoryLog written = {};
    std::vector<Change> unsynced = {};
    bool is_skipped = false;      // since a bad batch, until the group is loaded again
    bool may_be_missing = false;  // its begin() or erase() has failed
  };
  /// What the last crash has left.
  struct Image {
    DiskImage files;
    std::map<GroupId, Model> models;
    std::set<ReplicaId> erased;
  };

  SimLog(SimWorld& world, NodeId host, SimLogKind kind, Hooks hooks)
      : world_(world),
        host_(host),
        hooks_(std::move(hooks)),
        files_(kind,
               world.options.damage ? SimFiles::OnDamage::repair : SimFiles::OnDamage::refuse) {}

  Result<std::optional<LoadedLog>> load(GroupId group) override;
  Result<void> write(std::span<const PersistBatch> batches) override;
  Result<std::vector<Entry>> read(const LogRange& range) override;
  Result<void> compact(GroupId group, const SnapshotMeta& snapshot, Index keep_from) override;

  Result<bool> scrub(std::size_t bytes) override;

  LogCatalog catalog() override { return shared().catalog(); }
  Result<void> begin(std::span<const NewReplica> replicas) override;
  Result<std::vector<GroupId>> write_groups(std::span<const PersistBatch> batches) override;
  Result<std::vector<GroupId>> compact_groups(std::span<const LogCompaction> compactions) override;
  Result<void> erase(std::span<const ReplicaId> replicas) override;
  Result<void> move(std::span<const GroupId> groups) override;
  std::uint64_t used_bytes() override { return shared().used_bytes(); }
  std::vector<LogHolder> oldest() override { return shared().oldest(); }

  Result<void> check_room() override;
  Result<std::vector<GroupId>> write_into_reserve(std::span<const PersistBatch> batches) override;

  [[nodiscard]] SimFiles& files() { return files_; }
  [[nodiscard]] bool is_in_memory() const { return files_.kind() == SimLogKind::memory; }
  /// Returns the member ID of the group's stored replica.
  [[nodiscard]] std::optional<NodeId> member_of(GroupId group) const;
  [[nodiscard]] const std::set<ReplicaId>& erased() const { return erased_; }

  // sim_log_faults.cpp

  /// After so many more changes, all writes and syncs fail until the next crash.
  void fail_after(std::uint64_t changes);
  /// After so many more syncs, one fails and loses its data.
  void fail_sync_after(std::uint64_t syncs);
  void set_full(bool is_full);
  /// Loses power, perhaps again during the recovery, and opens and checks the log.
  void crash();
  /// Damages what the last crash has left. Returns false if there is nothing of the kind.
  bool damage(DiskDamage kind, DamageScope scope, std::uint64_t seed);

  /// Damages the log that the last crash has left, and checks what it makes of that. Damage that
  /// it refuses, or does not meet, is taken back. It is in sim_log_loss.cpp.
  void lose_entries(std::uint64_t seed);
  /// Returns the entries of the group, of which some may be lost.
  [[nodiscard]] const std::vector<Entry>& entries_of(GroupId group) const {
    return models_.at(group).written.entries;
  }

  [[nodiscard]] const LoadedLog& written_log(GroupId group) const {
    return models_.at(group).written.log;
  }

  [[nodiscard]] Image take_image() const { return {files_.image(), models_, erased_}; }
  void restore(const Image& image);
  [[nodiscard]] bool is_failing() const { return is_failing_; }
  [[nodiscard]] bool is_full() const { return is_full_; }
  /// Returns whether there is damage that has not been proven harmless.
  [[nodiscard]] bool is_damaged() const { return damage_.has_value(); }
  /// Returns whether an injected fault explains `error`.
  [[nodiscard]] bool is_excused(const Error& error) const;

 private:
  [[nodiscard]] SharedLog& shared() { return dynamic_cast<SharedLog&>(files_.log()); }
  [[nodiscard]] Result<void> outcome_in_memory() const;
  /// Checks the outcome of a change. Returns whether the change may have reached the disk.
  bool may_be_stored(const Result<void>& outcome);
  void add_model(const NewReplica& replica, const Result<void>& outcome);
  /// Returns the groups whose batches the log must skip.
  std::set<GroupId> record(std::span<const PersistBatch> batches, const Result<void>& outcome);
  Result<std::vector<GroupId>> check_skipped(std::span<const PersistBatch> batches,
                                             Result<std::vector<GroupId>> skipped);
  void record(const LogCompaction& compaction, const Result<void>& outcome);
  /// Keeps the first of the unsynced changes, and drops the others.
  void make_durable(GroupId group, Model& model, std::size_t changes);
  void note_erased(const ReplicaId& replica);
  [[nodiscard]] static std::uint64_t hash_of(const LoadedLog& log);

  void recover_catalog();
  [[nodiscard]] std::size_t count_survivors(GroupId group, const Model& model);
  /// Damages copies of the disk, and requires that the stores notice.
  void try_damage();

  SimWorld& world_;
  NodeId host_;
  Hooks hooks_;
  SimFiles files_;
  std::map<GroupId, Model> models_;
  std::set<ReplicaId> erased_;
  bool is_failing_ = false;
  bool is_full_ = false;
  std::uint64_t refusals_ = 0;  // since the disk became full
  std::optional<DamageScope> damage_;
  std::unordered_set<std::uint64_t> states_;  // the hashes of all that were ever durable
};

}  // namespace raftkit::testing
