#include "state_machine/kv_state_machine.hpp"

#include <stdexcept>

#include "mvcc/db/block_cache.hpp"
#include "mvcc/hash/history_hash.hpp"
#include "state_machine/applier.hpp"
#include "state_machine/features.hpp"
#include "state_machine/snapshot_stream.hpp"

namespace kvstore {

using raftkit::Bytes;
using raftkit::EntryId;
using raftkit::Index;
using raftkit::Result;

namespace {

class StoreDigest final : public raftkit::DigestSource {
 public:
  explicit StoreDigest(const std::shared_ptr<const mvcc::View>& view)
      : hash_(view, view->revision()), revision_(static_cast<std::uint64_t>(view->revision())) {}

  Result<std::optional<std::uint64_t>> step(std::size_t bytes) override {
    mvcc::bypass_block_caches_on_this_thread();
    const auto has_more = hash_.step(bytes);
    // The store has noted any damage. The Quarantine decides whether this member can be spared.
    if (!has_more) return raftkit::Error(raftkit::Errc::unavailable, has_more.error().message());
    return *has_more ? std::nullopt
                     : std::optional((revision_ << 32U | hash_.value()) ^ hash_.policy_sum());
  }

 private:
  mvcc::HistoryHash hash_;
  std::uint64_t revision_;
};

}  // namespace

Result<std::unique_ptr<KvStateMachine>> KvStateMachine::open(const mvcc::StoreOptions& options) {
  mvcc::StoreOptions guarded = options;
  guarded.newest_level = number_of(kNewestLevel);
  auto store = mvcc::Store::open(guarded);
  if (!store) return std::move(store).error();
  return std::unique_ptr<KvStateMachine>(new KvStateMachine(*std::move(store)));
}

Result<std::unique_ptr<KvStateMachine>> KvStateMachine::open_placeholder(
    mvcc::StoreOptions options, const raftkit::Error& damage) {
  options.is_placeholder = true;
  auto opened = open(options);
  if (!opened) return damage;
  (*opened)->damage_at_open_.emplace(raftkit::Errc::damaged, damage.message());
  (*opened)->set_withdrawn(true);
  return opened;
}

Result<std::unique_ptr<raftkit::DigestSource>> KvStateMachine::capture_digest(
    const raftkit::SnapshotMeta& /*meta*/) {
  return std::make_unique<StoreDigest>(view());
}

void KvStateMachine::give_up(const raftkit::Error& error) const {
  if (error == raftkit::Errc::corrupt_data && is_damaged())
    throw raftkit::StateDamaged(error.message());
  throw std::runtime_error(error.message());
}

void KvStateMachine::apply(std::span<const raftkit::Command> commands,
                           EntryId last,
                           std::span<Bytes> results) {
  Applier applier(*store_, operation_counts_, {max_inline_bytes_, *deferred_, kept_views_});
  for (std::size_t i = 0; i < commands.size(); ++i) {
    auto result = applier.apply(commands[i]);
    if (!result) give_up(result.error());
    results[i] = *std::move(result);
  }
  if (auto written = applier.commit(last.index.value); !written) {
    give_up(written.error());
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
  if (damage_at_open_) return *damage_at_open_;
  return Index{store_->view()->position().applied};
}

void KvStateMachine::async_sync(std::function<void(Result<Index>)> done) {
  store_->async_sync([done = std::move(done)](const Result<std::uint64_t>& applied) {
    if (!applied && applied.error() == raftkit::Errc::corrupt_data)
      return done(raftkit::Error(raftkit::Errc::damaged, applied.error().message()));
    // A second sync would not make up for the one that has failed, even on a full disk.
    if (!applied) return done(raftkit::Error(raftkit::Errc::io_error, applied.error().message()));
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
