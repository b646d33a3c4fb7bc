#include "storage/wal/log.hpp"

#include <mutex>
#include <set>
#include <utility>
#include <vector>

#include "raftkit/detail/text.hpp"
#include "raftkit/shared_log.hpp"

#include "base/reserve_log.hpp"
#include "storage/log_changes.hpp"
#include "storage/room.hpp"
#include "storage/wal/reading.hpp"
#include "storage/wal/salvage.hpp"
#include "storage/wal/segment_chain.hpp"

namespace raftkit::storage {

namespace {

constexpr std::uint64_t kLeastSegmentBytes = 64 << 10;
constexpr std::size_t kLeastWindowBytes = 4 << 10;

Result<void> check_batch_size(const PersistBatch& batch) {
  const std::uint64_t bytes = entry_bytes({&batch, 1});
  if (bytes <= wal::kMostBatchBytes) return {};
  return Error(Errc::invalid_argument,
               "a batch of " + std::to_string(bytes) +
                   " bytes is too large: the limit of the write-ahead log is " +
                   std::to_string(wal::kMostBatchBytes));
}

/// load and read: any thread. Everything else runs on the writing thread.
class WalLog final : public LogStorage, public SharedLog, public base::ReserveLog {
 public:
  WalLog(Disk& disk, WalLogOptions options, WalInternals internals, std::unique_ptr<FileLock> lock)
      : lock_(std::move(lock)), chain_(disk, std::move(options), std::move(internals), index_) {}

  Result<void> open(wal::Recovered found) {
    index_ = wal::GroupIndex(std::exchange(found.groups, {}), std::exchange(found.erased, {}));
    std::vector<LogCompaction> lost;
    for (const GroupId id : found.to_compact) {
      if (const wal::Group* group = index_.find(id))
        lost.push_back({id, group->log.snapshot, group->log.snapshot.last.index + 1});
    }
    if (auto opened = chain_.open(std::move(found)); !opened) return opened;
    const auto compacted = compact_groups(lost);
    return compacted ? Result<void>() : compacted.error();
  }

  // --- LogStorage

  Result<std::optional<LoadedLog>> load(GroupId group) override {
    if (const auto failure = chain_.failure()) return *failure;
    skipped_.remove(group);
    const std::lock_guard lock(mutex_);
    const wal::Group* found = index_.find(group);
    return found == nullptr ? std::optional<LoadedLog>() : std::optional(found->log);
  }

  Result<void> write(std::span<const PersistBatch> batches) override {
    if (auto ready = check_writable(base::command_bytes(batches) > 0); !ready) return ready;
    Change change = begin_change();
    // A single Node's log is freed by snapshots, so a truncation need not try.
    change.may_free = !index_.is_single();
    for (const PersistBatch& batch : batches) {
      if (is_empty(batch)) continue;
      if (auto added = add(batch, change); !added) return added;
      change.may_free = change.may_free || batch.snapshot;
    }
    return commit(change);
  }

  Result<void> compact(GroupId group, const SnapshotMeta& snapshot, Index keep_from) override {
    if (auto ready = check_writable(false); !ready) return ready;
    Change change = begin_change({wal::Need::compaction, true});
    if (auto added = add(LogCompaction{group, snapshot, keep_from}, change); !added) return added;
    return commit(change);
  }

  Result<std::vector<Entry>> read(const LogRange& range) override {
    if (const auto failure = chain_.failure()) return *failure;
    const auto pieces = find(range);
    if (!pieces) return pieces.error();
    std::vector<Entry> entries;
    ReadBudget budget(range.max_bytes);
    for (const wal::PinnedPiece& piece : *pieces) {
      auto read = wal::read_piece(range.group, piece, range.max_bytes);
      if (!read) return std::move(read).error();
      for (Entry& entry : *read) {
        if (!budget.takes(entry)) return entries;
        if (entry.type == EntryType::lost && !range.accepts_lost) {
          if (!entries.empty()) return entries;
          return Error(
              Errc::corrupt_data,
              "entry " + to_string(entry.id.index) + " of group " + to_hex(range.group.value) +
                  " was damaged on disk: get it from another member, or replace this member");
        }
        entries.push_back(std::move(entry));
      }
      if (entries.empty() || entries.back().id.index != piece.where.last) break;
    }
    return entries;
  }

  Result<bool> scrub(std::size_t bytes) override { return chain_.scrub(bytes); }

  // --- SharedLog

  LogCatalog catalog() override { return index_.catalog(); }

  Result<void> begin(std::span<const NewReplica> replicas) override {
    if (auto ready = check_writable(!replicas.empty()); !ready) return ready;
    Change change = begin_change({wal::Need::entries, true, wal::kReplicaVersion});
    for (const NewReplica& replica : replicas) {
      if (auto fits = check_batch_size(replica.first); !fits) return fits;
      if (auto begun = change.groups.begin(replica); !begun) return begun;
      change.begun.push_back({replica.first.group, replica.member});
      // Both records lie in one frame, so a crash keeps both or neither.
      std::string& frame = frames_.next(wal::FrameKind::batches);
      wal::encode_begun(change.begun.back(), frame);
      encode(replica.first, frame, change);
    }
    if (auto committed = commit(change); !committed) return committed;
    for (const ReplicaId& replica : change.begun)
      skipped_.remove(replica.group);
    return {};
  }

  Result<std::vector<GroupId>> write_groups(std::span<const PersistBatch> batches) override {
    if (auto ready = check_writable(base::command_bytes(batches) > 0); !ready) return ready.error();
    return write_into_reserve(batches);
  }

  Result<std::vector<GroupId>> compact_groups(std::span<const LogCompaction> compactions) override {
    if (auto ready = check_writable(false); !ready) return ready.error();
    Change change = begin_change({wal::Need::compaction, true});
    std::set<GroupId> invalid;
    for (const LogCompaction& compaction : compactions) {
      if (index_.find(compaction.group) == nullptr || !add(compaction, change))
        invalid.insert(compaction.group);
    }
    if (auto committed = commit(change); !committed) return committed.error();
    return std::vector<GroupId>(invalid.begin(), invalid.end());
  }

  Result<void> erase(std::span<const ReplicaId> replicas) override {
    if (auto ready = check_writable(false); !ready) return ready;
    Change change = begin_change({wal::Need::compaction, true, wal::kReplicaVersion});
    change.erased = replicas;
    for (const ReplicaId& replica : replicas)
      wal::encode_erased(replica, frames_.next(wal::FrameKind::batches));
    return commit(change);
  }

  Result<void> move(std::span<const GroupId> groups) override {
    if (auto ready = check_writable(!groups.empty()); !ready) return ready;
    std::vector<PersistBatch> batches;
    for (const GroupId id : std::set<GroupId>(groups.begin(), groups.end())) {
      const wal::Group* group = index_.find(id);
      if (group == nullptr || !group->oldest_segment()) continue;
      auto batch = batch_that_moves(id, group->log);
      if (!batch) return std::move(batch).error();
      batches.push_back(*std::move(batch));
    }
    Change change = begin_change();
    for (const PersistBatch& batch : batches) {
      if (auto added = add(batch, change); !added) return added;
    }
    return commit(change);
  }

  std::uint64_t used_bytes() override { return chain_.used_bytes(); }

  std::vector<LogHolder> oldest() override {
    if (chain_.oldest_sequence() == chain_.newest_sequence()) return {};
    return index_.holders_of(chain_.oldest_sequence());
  }

  // --- ReserveLog

  Result<void> check_room() override { return chain_.check_reserve(); }

  Result<std::vector<GroupId>> write_into_reserve(std::span<const PersistBatch> batches) override {
    if (const auto failure = chain_.failure()) return *failure;
    Change change = begin_change();
    auto skipped =
        skipped_.select(batches, [&](const PersistBatch& batch) { return add(batch, change); });
    if (auto committed = commit(change); !committed) return committed.error();
    // Only now, because the caller repeats a refused call, whose good batches must still count.
    skipped_.add(skipped);
    return skipped;
  }

 private:
  /// A batch whose record is in frames_. The offsets count from the first frame.
  struct Encoded {
    const PersistBatch* batch = nullptr;
    std::uint64_t frame = 0;
    std::uint64_t offset = 0;
    std::uint64_t length = 0;
  };

  /// What the records in frames_ will change.
  struct Change {
    LogChanges groups;
    wal::AppendOptions options;
    std::vector<ReplicaId> begun = {};
    std::span<const ReplicaId> erased = {};
    bool may_free = true;
  };

  // --- writing

  /// A call that makes the log grow must leave the device's reserve to others. The few entries of
  /// raftkit's own do not count, so that a member can start and be elected on a full disk.
  Result<void> check_writable(bool grows) {
    if (const auto failure = chain_.failure()) return *failure;
    return grows ? chain_.check_reserve() : Result<void>();
  }

  Change begin_change(const wal::AppendOptions& options = {}) {
    frames_.clear();
    encoded_.clear();
    const auto find_log = [this](GroupId id) {
      const wal::Group* group = index_.find(id);
      return group == nullptr ? nullptr : &group->log;
    };
    return {LogChanges(find_log, index_.erased()), options};
  }

  /// Errors: invalid_argument: `change` is as it was.
  Result<void> add(const PersistBatch& batch, Change& change) {
    if (auto fits = check_batch_size(batch); !fits) return fits;
    if (auto added = change.groups.add(batch); !added) return added;
    encode(batch, frames_.next(wal::FrameKind::batches), change);
    return {};
  }

  /// Errors: invalid_argument: `change` is as it was.
  Result<void> add(const LogCompaction& compaction, Change& change) {
    const auto is_newer = change.groups.compact(compaction);
    if (!is_newer) return is_newer.error();
    if (*is_newer) wal::encode_compaction(compaction, frames_.next(wal::FrameKind::batches));
    return {};
  }

  /// `frame` is what frames_ has returned for the next record.
  void encode(const PersistBatch& batch, std::string& frame, Change& change) {
    const std::uint64_t offset = frames_.size();
    wal::encode_batch(batch, frame);
    encoded_.push_back({&batch, frames_.newest(), offset, frames_.size() - offset});
    change.options.needs_sync = change.options.needs_sync || batch.needs_sync();
    if (!batch.append.empty()) change.options.need = wal::Need::entries;
  }

  /// Writes frames_, and then shows the change to readers. Errors: out_of_space · storage_failed.
  Result<void> commit(Change& change) {
    if (frames_.size() == 0) return {};
    const auto at = chain_.append(frames_, change.options);
    if (!at) return at.error();
    written_.clear();
    const std::string_view bytes = frames_.bytes();
    for (const auto& [batch, frame, offset, length] : encoded_) {
      const wal::Place place{at->sequence, at->offset + frame};
      written_.push_back({batch, {place, at->offset + offset, bytes.substr(offset, length)}});
    }
    {
      const std::lock_guard lock(mutex_);
      for (const ReplicaId& replica : change.erased)
        index_.erase(replica);
      for (const ReplicaId& replica : change.begun)
        index_.begin(replica);
      index_.update(change.groups.logs(), written_);
    }
    frames_.clear();  // an idle log does not keep the memory of a large write
    return change.may_free ? chain_.free_unused() : Result<void>();
  }

  // --- reading

  /// Returns one batch that replaces all entries of a group with themselves. A move in several
  /// batches would lose the later entries if the power failed after the first one.
  Result<PersistBatch> batch_that_moves(GroupId group, const LoadedLog& log) {
    PersistBatch batch;
    batch.group = group;
    batch.truncate_from = log.base.index + 1;
    std::uint64_t bytes = 0;
    while (batch.append.size() < log.last - log.base.index) {
      const Index next = *batch.truncate_from + batch.append.size();
      auto entries = read({.group = group,
                           .first = next,
                           .last = log.last,
                           .max_bytes = wal::kMostBatchBytes - bytes,
                           .accepts_lost = true});
      if (!entries) return std::move(entries).error();
      for (Entry& entry : *entries) {
        bytes += entry.size_bytes();
        batch.append.push_back(std::move(entry));
      }
      if (bytes > wal::kMostBatchBytes)
        return Error(Errc::out_of_space,
                     "group " + to_hex(group.value) + " holds more than " +
                         std::to_string(wal::kMostBatchBytes) +
                         " bytes, which is too much to move: compact it first");
    }
    return batch;
  }

  /// Where the front of the range lies, and the files, which nobody can take away meanwhile.
  Result<std::vector<wal::PinnedPiece>> find(const LogRange& range) {
    const std::lock_guard lock(mutex_);
    const wal::Group* group = index_.find(range.group);
    if (group == nullptr)
      return Error(Errc::unavailable, "group " + to_hex(range.group.value) + " was never written");
    const auto end = readable_end(group->log.base.index, group->log.last, range);
    if (!end) return end.error();
    std::vector<wal::PinnedPiece> pieces;
    for (const auto& where : group->places.find(range.first, *end, range.max_bytes))
      pieces.push_back({where, chain_.segment(where.from.sequence)});
    return pieces;
  }

  const std::unique_ptr<FileLock> lock_;
  // These three belong to the present call, and are kept for their memory.
  wal::Frames frames_;
  std::vector<Encoded> encoded_;
  std::vector<wal::WrittenBatch> written_;

  SkippedGroups skipped_;

  std::mutex mutex_;  // guards index_, which only the writer changes; locked before chain_'s mutex
  wal::GroupIndex index_;

  wal::SegmentChain chain_;
};

Result<wal::Recovered> recover_from_damage(Disk& disk,
                                           const WalLogOptions& options,
                                           const Error& damage) {
  const auto say = [&](std::string_view event, std::string_view text) {
    options.log_sink->log(LogLevel::error, event, text, {{"error", damage.message()}});
  };
  if (auto rest = wal::recover_newer_part(disk, options.directory, options.window_bytes)) {
    say("log_repaired",
        "a damaged part of the log is dropped, because snapshots cover its entries; check the "
        "disk");
    return *std::move(rest);
  }
  if (const auto salvaged = wal::salvage(disk, options.directory); !salvaged) {
    return Error(salvaged.error().code(),
                 damage.message() + ". The log cannot be repaired: " + salvaged.error().message());
  }
  say("log_salvaged",
      "the intact part of a damaged log is copied to a new segment, and damaged files are kept as "
      "*.damaged; check the disk");
  return wal::recover(disk, options.directory, options.window_bytes);
}

template <class Number>
Result<void> check_least(std::string_view name, Number value, Number least) {
  if (value >= least) return {};
  return Error(Errc::invalid_argument,
               format_text("{} is {}, but must be at least {}", name, value, least));
}

}  // namespace

Result<std::unique_ptr<LogStorage>> open_wal_log_storage(Disk& disk, const WalLogOptions& options) {
  return open_wal_log(disk, options, {});
}

Result<std::unique_ptr<LogStorage>> open_wal_log(Disk& disk,
                                                 const WalLogOptions& options,
                                                 WalInternals internals) {
  auto valid = check_least("segment_bytes", options.segment_bytes, kLeastSegmentBytes);
  if (valid) valid = check_least("window_bytes", options.window_bytes, kLeastWindowBytes);
  if (!valid) return std::move(valid).error();
  if (auto made = disk.create_directories(options.directory); !made) return std::move(made).error();
  auto lock = disk.lock(options.directory + "/LOCK");
  if (!lock) return std::move(lock).error();
  auto found = wal::recover(disk, options.directory, options.window_bytes);
  if (!found && found.error() == Errc::corrupt_data && options.drop_damaged_segments)
    found = recover_from_damage(disk, options, found.error());
  if (!found) return std::move(found).error();
  if (found->damaged_next) {
    options.log_sink->log(LogLevel::error,
                          "log_repaired",
                          "a damaged segment that held nothing yet is replaced; check the disk",
                          {{"error", found->damaged_next->message()}});
  }
  auto log = std::make_unique<WalLog>(disk, options, std::move(internals), *std::move(lock));
  if (auto opened = log->open(*std::move(found)); !opened) return std::move(opened).error();
  return log;
}

}  // namespace raftkit::storage
