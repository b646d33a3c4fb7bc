// The store as raftkit replicates it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>

#include "raftkit/state_machine.hpp"

#include "mvcc/hash/hasher.hpp"
#include "mvcc/store.hpp"
#include "state_machine/deferred_responses.hpp"
#include "state_machine/lease_observer.hpp"
#include "state_machine/limits.hpp"
#include "state_machine/operation_counts.hpp"

namespace kvstore {

/// A state machine on disk: every batch of commands is written together with the index of its last
/// entry. Raft's log makes it durable; this store is synced only when the log is about to be
/// compacted.
///
/// Threads: the methods of StateMachine on raftkit's apply worker, the others on any.
class KvStateMachine final : public raftkit::StateMachine {
 public:
  /// Errors: io_error · out_of_space · corrupt_data.
  [[nodiscard]] static raftkit::Result<std::unique_ptr<KvStateMachine>> open(
      const mvcc::StoreOptions& options);

  /// Stands in for a store that open() has refused, and reports `damage` to the node.
  [[nodiscard]] static raftkit::Result<std::unique_ptr<KvStateMachine>> open_placeholder(
      mvcc::StoreOptions options, const raftkit::Error& damage);

  /// Whether NodeStatus::health says that the state must not be served. It is cheaper than that.
  [[nodiscard]] bool is_withdrawn() const { return is_withdrawn_; }
  void set_withdrawn(bool is_withdrawn) { is_withdrawn_ = is_withdrawn; }
  /// Defers each response whose keys take more than `bytes`, as Meter::cost_of() counts. Call it
  /// before the node starts.
  void defer_responses_above(std::size_t bytes) { max_inline_bytes_ = bytes; }
  [[nodiscard]] DeferredResponses& deferred_responses() { return *deferred_; }
  [[nodiscard]] mvcc::KeptViews& kept_views() { return kept_views_; }
  /// There was nothing in the directory.
  [[nodiscard]] bool is_new() const { return store_->is_new(); }
  /// What was applied last; later changes do not disturb it.
  [[nodiscard]] std::shared_ptr<const mvcc::View> view() const { return store_->view(); }
  [[nodiscard]] std::int64_t revision() const { return store_->revision(); }
  [[nodiscard]] mvcc::FeatureLevel feature_level() const { return store_->feature_level(); }
  [[nodiscard]] auth::PolicyPtr policy() const { return store_->policy(); }
  [[nodiscard]] mvcc::Alarms alarms() const { return store_->alarms(); }
  /// Whether a read has met damage since the store was last found intact.
  [[nodiscard]] bool is_damaged() const { return store_->is_damaged(); }
  [[nodiscard]] bool is_restoring() const { return store_->is_being_replaced(); }
  [[nodiscard]] mvcc::KeyCache& key_cache() const { return store_->key_cache(); }
  /// `observer` is told of each change: mvcc::Store::observe().
  void observe(mvcc::Observer* observer) { store_->observe(observer); }
  /// To be added to by those who read.
  [[nodiscard]] OperationCounts& operation_counts() { return operation_counts_; }
  [[nodiscard]] mvcc::Store::Sizes sizes() const { return store_->sizes(); }
  /// Completes, on any thread, when the history before `revision` is removed. Errors: io_error ·
  /// stopped.
  void async_compacted(std::int64_t revision, mvcc::Compactor::Done done) {
    store_->async_compacted(revision, std::move(done));
  }
  /// Store::async_defragment().
  void async_defragment(mvcc::Compactor::Done done) { store_->async_defragment(std::move(done)); }
  /// Completes, on any thread, with the hash of a view() up to `revision`: mvcc::Hasher::start().
  void async_hash(std::shared_ptr<const mvcc::View> view,
                  std::int64_t revision,
                  mvcc::Hasher::Pace pace,
                  mvcc::Hasher::Done done) {
    hasher_.start(std::move(view), revision, pace, std::move(done));
  }

  /// `observer` is told of what happens to leases from now on, perhaps once more of what view()
  /// shows already. In place of the one before, which may be told a last time meanwhile.
  void observe_leases(std::shared_ptr<LeaseObserver> observer);

  using Fill = std::function<raftkit::Result<void>(mvcc::Store::Replacement&)>;
  /// Replaces the whole state, atomically and durably, with the records that `fill` adds as
  /// mvcc::Store::Origin::import describes. No node may be applying commands meanwhile. Errors:
  /// those of `fill` and of mvcc::Store::Replacement.
  [[nodiscard]] raftkit::Result<void> import_records(std::uint64_t applied, const Fill& fill);

  /// Callers that wait for async_compacted() or async_hash() are told `stopped`.
  void stop_waiting() {
    hasher_.stop();
    store_->stop_waiting();
  }

  /// Throws std::runtime_error when the store fails, or at a command or feature level that this
  /// program does not know: the node stops. Throws raftkit::StateDamaged if a command needs damaged
  /// data.
  void apply(std::span<const raftkit::Command> commands,
             raftkit::EntryId last,
             std::span<raftkit::Bytes> results) override;
  [[nodiscard]] raftkit::StateMachineKind kind() const override {
    return raftkit::StateMachineKind::on_disk;
  }
  [[nodiscard]] raftkit::Result<raftkit::Index> applied_index() override;
  /// submit() checks each proposal, because it has the command before it is encoded.
  [[nodiscard]] raftkit::CommandVersions command_versions() const override;
  [[nodiscard]] std::uint32_t digest_version() const override { return 2; }
  [[nodiscard]] raftkit::Result<std::unique_ptr<raftkit::DigestSource>> capture_digest(
      const raftkit::SnapshotMeta& meta) override;
  void async_sync(std::function<void(raftkit::Result<raftkit::Index>)> done) override;
  [[nodiscard]] bool survives_full_disk() const override { return true; }
  [[nodiscard]] raftkit::Result<std::unique_ptr<raftkit::SnapshotSource>> capture(
      const raftkit::SnapshotMeta& meta) override;
  [[nodiscard]] raftkit::Result<std::unique_ptr<raftkit::SnapshotSink>> restore(
      const raftkit::SnapshotMeta& meta) override;

 private:
  explicit KvStateMachine(std::unique_ptr<mvcc::Store> store) : store_(std::move(store)) {}

  [[nodiscard]] std::shared_ptr<LeaseObserver> lease_observer() const;
  [[noreturn]] void give_up(const raftkit::Error& error) const;
  [[nodiscard]] raftkit::Result<void> report_replacement() const;

  std::unique_ptr<mvcc::Store> store_;
  mvcc::Hasher hasher_;  // after store_, whose views it reads
  OperationCounts operation_counts_;
  std::size_t max_inline_bytes_ = kNoLimit;
  std::shared_ptr<DeferredResponses> deferred_ = std::make_shared<DeferredResponses>();
  mvcc::KeptViews kept_views_{[this] { return view(); }};
  std::optional<raftkit::Error> damage_at_open_;
  std::atomic<bool> is_withdrawn_ = false;
  mutable std::mutex mutex_;  // guards lease_observer_
  std::shared_ptr<LeaseObserver> lease_observer_;
};

}  // namespace kvstore
