#include "state_machine/kv_state_machine.hpp"

#include <stdexcept>

#include "state_machine/applier.hpp"
#include "state_machine/features.hpp"
#include "state_machine/snapshot_stream.hpp"

namespace kvstore {

using raftkit::Bytes;
using raftkit::EntryId;
using raftkit::Index;
using raftkit::Result;

Result<std::unique_ptr<KvStateMachine>> KvStateMachine::open(const mvcc::StoreOptions& options) {
  mvcc::StoreOptions guarded = options;
  guarded.newest_level = number_of(kNewestLevel);
  auto store = mvcc::Store::open(guarded);
  if (!store) return std::move(store).error();
  return std::unique_ptr<KvStateMachine>(new KvStateMachine(*std::move(store)));
}

void KvStateMachine::apply(std::span<const raftkit::Command> commands,
                           EntryId last,
                           std::span<Bytes> results) {
  Applier applier(*store_, operation_counts_);
  for (std::size_t i = 0; i < commands.size(); ++i) {
    auto result = applier.apply(commands[i]);
    if (!result) throw std::runtime_error(result.error().message());
    results[i] = *std::move(result);
  }
  if (auto written = applier.commit(last.index.value); !written) {
    throw std::runtime_error(written.error().message());
  }
  if (applier.lease_changes().empty()) return;
  if (const auto observer = lease_observer()) observer->on_changes(applier.lease_changes());
}

void KvStateMachine::observe_leases(std::shared_ptr<LeaseObserver> observer) {
  const std::lock_guard lock(mutex_);
  lease_observer_.swap(observer);
}

std::shared_ptr<LeaseObserver> KvStateMachine::lease_observer() const {
  const std::lock_guard lock(mutex_);
  return lease_observer_;
}

Result<Index> KvStateMachine::applied_index() {
  return Index{store_->view()->position().applied};
}

void KvStateMachine::async_sync(std::function<void(Result<Index>)> done) {
  store_->async_sync([done = std::move(done)](const Result<std::uint64_t>& applied) {
    if (!applied) return done(applied.error());
    done(Index{*applied});
  });
}

Result<std::unique_ptr<raftkit::SnapshotSource>> KvStateMachine::capture(
    const raftkit::SnapshotMeta& meta) {
  return make_source(meta, store_->view());
}

Result<std::unique_ptr<raftkit::SnapshotSink>> KvStateMachine::restore(
    const raftkit::SnapshotMeta& meta) {
  auto replacement = store_->replace();
  if (!replacement) return std::move(replacement).error();
  return make_sink(meta, *std::move(replacement), [this] { return report_replacement(); });
}

Result<void> KvStateMachine::import_records(std::uint64_t applied, const Fill& fill) {
  const auto replacement = store_->replace(mvcc::Store::Origin::import);
  if (!replacement) return replacement.error();
  if (auto filled = fill(**replacement); !filled) return filled;
  if (auto committed = (*replacement)->commit(applied); !committed) return committed;
  return report_replacement();
}

Result<void> KvStateMachine::report_replacement() const {
  const auto observer = lease_observer();
  return observer == nullptr ? Result<void>() : observer->on_replaced(*view());
}

raftkit::CommandVersions KvStateMachine::command_versions() const {
  return {number_of(kNewestLevel)};
}

}  // namespace kvstore
