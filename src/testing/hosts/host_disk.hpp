// The disk of a simulated host: the production write-ahead log, checked against a model.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "raftkit/shared_log.hpp"

#include "storage/memory_log.hpp"
#include "testing/disk/memory_disk.hpp"
#include "testing/simulation/sim_checks.hpp"

namespace raftkit::testing {

/// Passes every call on to the log, and tells each group's checks what has become durable. After a
/// crash, each group must hold what was durable and a prefix of its other changes. It outlives the
/// host's process. Owner: the simulation.
class HostDisk final : public SharedLog {
 public:
  static constexpr std::uint64_t kSegmentBytes = std::uint64_t{64} << 10;
  using ChecksOf = std::function<SimChecks&(GroupId)>;

  HostDisk(ChecksOf checks, std::uint64_t seed);
  HostDisk(const HostDisk&) = delete;
  HostDisk(HostDisk&&) = delete;
  HostDisk& operator=(const HostDisk&) = delete;
  HostDisk& operator=(HostDisk&&) = delete;
  ~HostDisk() override { close(); }  // the log's background work must end before the log

  LogCatalog catalog() override { return shared_->catalog(); }
  Result<void> begin(std::span<const NewReplica> replicas) override;
  Result<std::vector<GroupId>> write_groups(std::span<const PersistBatch> batches) override;
  Result<std::vector<GroupId>> compact_groups(std::span<const LogCompaction> compactions) override;
  Result<void> erase(std::span<const ReplicaId> replicas) override;
  Result<void> move(std::span<const GroupId> groups) override;
  std::uint64_t used_bytes() override { return shared_->used_bytes(); }
  std::vector<LogHolder> oldest() override { return shared_->oldest(); }

  // A single Node uses these instead.
  void bootstrap(const NewReplica& replica);
  [[nodiscard]] Result<void> write(std::span<const PersistBatch> batches);
  [[nodiscard]] Result<void> compact(const LogCompaction& compaction);

  /// For loading and reading.
  [[nodiscard]] LogStorage& log() { return *log_; }
  /// Returns the member ID of the group's stored replica.
  [[nodiscard]] std::optional<NodeId> member_of(GroupId group) const {
    const auto model = models_.find(group);
    return model == models_.end() ? std::nullopt : std::optional(model->second.member);
  }
  /// A segment is longer than kSegmentBytes if a single write was.
  [[nodiscard]] std::uint64_t largest_segment();
  /// Call it when a group is loaded: the log then takes its batches again.
  void loaded(GroupId group) { models_.at(group).is_skipped = false; }

  /// After so many more changes, all writes and syncs fail until the next crash.
  void fail_after(std::uint64_t changes);
  /// After so many more syncs, one fails and loses its data.
  void fail_sync_after(std::uint64_t syncs);
  void fill();
  void make_room();
  [[nodiscard]] bool is_failing() const { return is_failing_; }
  /// Returns whether an injected fault explains `error`.
  [[nodiscard]] bool is_excused(const Error& error) const;
  /// Loses power, perhaps again during the recovery, and opens and checks the log.
  void crash();
  /// Damages a copy of what the last crash left. Returns whether the log reports the damage. If it
  /// does not, all groups must read back unchanged.
  [[nodiscard]] bool reports_damage(DiskDamage kind);

 private:
  using Change = std::variant<PersistBatch, LogCompaction>;
  struct Model {
    NodeId member;
    storage::MemoryLog durable = {};
    LoadedLog written = storage::empty_log();
    std::vector<Change> unsynced = {};
    bool is_skipped = false;
    bool may_be_missing = false;  // its begin() or erase() has failed
  };

  [[nodiscard]] Result<void> open();
  /// Finishes the background work first.
  void close();
  void run_background();
  void expect(const Result<void>& outcome) const;
  void add_model(const NewReplica& replica, const Result<void>& outcome);
  /// Returns the groups whose batches the log must skip.
  std::set<GroupId> record(std::span<const PersistBatch> batches, const Result<void>& outcome);
  void record(const LogCompaction& compaction, const Result<void>& outcome);
  void make_durable(GroupId group, Model& model, std::size_t changes);
  void recover(GroupId group, Model& model);
  /// Reads a group back, and fails the run if it differs from the model. Errors: those of the log.
  [[nodiscard]] static Result<void> verify(LogStorage& log, GroupId group, const Model& model);

  ChecksOf checks_;
  base::Random random_;
  MemoryDisk disk_;
  DiskImage image_;  // as the last crash left it
  std::deque<std::function<void()>> background_;
  std::unique_ptr<LogStorage> log_;
  SharedLog* shared_ = nullptr;
  std::map<GroupId, Model> models_;
  std::set<ReplicaId> erased_;
  bool is_failing_ = false;
  bool is_full_ = false;
};

}  // namespace raftkit::testing
