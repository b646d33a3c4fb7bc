#include <mutex>
#include <rocksdb/utilities/checkpoint.h>
#include <stdexcept>

#include "raftkit/file_snapshot.hpp"
#include "raftkit/rocksdb.hpp"

#include "rocks/open_database.hpp"
#include "rocks/sources.hpp"

namespace raftkit {

namespace {

using rocks::OpenDatabase;

void throw_on_error(const Result<void>& result) {
  if (result) return;
  if (result.error() == Errc::damaged) throw StateDamaged(result.error().message());
  throw std::runtime_error(result.error().message());
}

}  // namespace

template <int Major, int Minor>
bool detail::build_raftkit_with_this_rocksdb_release() noexcept {
  return true;
}

template bool
detail::build_raftkit_with_this_rocksdb_release<ROCKSDB_MAJOR, ROCKSDB_MINOR>() noexcept;

struct RocksDbStateMachine::Impl {
  Impl(const StateMachineHome& home, RocksDbOptions given)
      : options(std::move(given)),
        clock(home.simulated_clock ? home.simulated_clock : make_cluster_clock()),
        sessions(clock),
        snapshots(storage::FileSnapshots::open_directory(
            home.disk == nullptr ? storage::posix_disk() : *home.disk, home.directory)) {
    if (home.simulated_clock != nullptr) {
      // The simulator copies the files, and runs the destructor for a crash.
      options.database.disable_auto_compactions = true;
      options.database.avoid_flush_during_shutdown = true;
    }
    options.database.create_if_missing = home.is_first_start;
    applied = snapshots ? open() : snapshots.error();
    options.database.create_if_missing = false;
  }

  Result<Index> open() {
    auto opened = OpenDatabase::open(snapshots->current(), options);
    if (!opened) return std::move(opened).error();
    auto index = (*opened)->applied();
    if (!index) return index;
    if (auto loaded = (*opened)->load(*index, sessions); !loaded) return std::move(loaded).error();
    const std::lock_guard lock(mutex);
    database.swap(*opened);
    return index;
  }

  /// Shows that a snapshot can be opened before it replaces the state, and gives a seed its index.
  [[nodiscard]] Result<void> prepare(const std::string& path, Index index) const {
    const auto staged = OpenDatabase::open(std::make_shared<std::string>(path), options);
    if (!staged) return staged.error();
    const auto found = (*staged)->applied();
    if (!found) return found.error();
    if (*found == index) return {};
    rocksdb::WriteBatch batch;
    // A session's ID is an index, so the new log would give out those of another cluster again.
    if (*found > index) {
      const auto status = batch.DeleteRange(
          (*staged)->families.at(rocks::kOwnFamily), rocks::kSessionPrefix, rocks::kAfterSessions);
      if (!status.ok()) return rocks::result_of(status);
    }
    if (auto written = (*staged)->write(batch, index); !written) return written;
    return (*staged)->flush();
  }

  Result<void> install(const std::string& path, Index index) {
    if (auto prepared = prepare(path, index); !prepared) return prepared;
    if (auto replaced = snapshots->make_current(path); !replaced) return replaced;
    applied = open();
    return applied ? Result<void>() : applied.error();
  }

  RocksDbOptions options;
  std::shared_ptr<ClusterClock> clock;
  StoredSessions sessions;
  Result<storage::FileSnapshots> snapshots;
  Result<Index> applied = Index{0};  // an error while the database cannot be opened
  std::mutex mutex;                  // guards `database` against readers on other threads
  std::shared_ptr<OpenDatabase> database;
};

RocksDbStateMachine::RocksDbStateMachine(const StateMachineHome& home, RocksDbOptions options)
    : impl_(std::make_unique<Impl>(home, std::move(options))) {}

RocksDbStateMachine::~RocksDbStateMachine() = default;

std::shared_ptr<const RocksDbStateMachine::Database> RocksDbStateMachine::database() const {
  const std::lock_guard lock(impl_->mutex);
  if (impl_->database == nullptr) throw StateDamaged("RocksDB could not open the database");
  return impl_->database;
}

bool RocksDbStateMachine::check(const rocksdb::Status& status) {
  if (status.IsNotFound() && !status.IsPathNotFound()) return false;
  throw_on_error(rocks::result_of(status));
  return true;
}

/// Each command has a write of its own. With one write for all, a read past the batch would depend
/// on where a member's batches end, and the replicas would drift apart.
void RocksDbStateMachine::apply(std::span<const Command> commands,
                                EntryId last,
                                std::span<Bytes> results) {
  if (!impl_->applied) throw_on_error(impl_->applied.error());
  const OpenDatabase& open = *impl_->database;
  Batch batch(impl_->options.database.comparator, 0, /*overwrite_key=*/true);
  const auto carry_out = [&](const Command& command) {
    return apply_command(command, open, batch);
  };
  for (std::size_t i = 0; i < commands.size(); ++i) {
    SessionRecords records;
    if (impl_->options.sessions) {
      records = impl_->sessions.apply(commands.subspan(i, 1), results.subspan(i, 1), carry_out);
    } else {
      results[i] = carry_out(commands[i]);
    }
    const Index index = i + 1 == commands.size() ? last.index : commands[i].id.index;
    throw_on_error(open.write(*batch.GetWriteBatch(), index, records));
    batch.Clear();
  }
  if (commands.empty()) throw_on_error(open.write(*batch.GetWriteBatch(), last.index));
  impl_->applied = last.index;
}

Result<Index> RocksDbStateMachine::applied_index() {
  return impl_->applied;
}

void RocksDbStateMachine::async_sync(std::function<void(Result<Index>)> done) {
  const auto flushed = impl_->applied ? impl_->database->flush() : Result<void>();
  done(flushed ? impl_->applied : flushed.error());
}

Result<std::unique_ptr<SnapshotSource>> RocksDbStateMachine::capture(const SnapshotMeta& meta) {
  if (!impl_->applied) return impl_->applied.error();
  auto source = impl_->snapshots->capture(meta, [this](const std::string& path) {
    rocksdb::Checkpoint* made = nullptr;
    const auto status = rocksdb::Checkpoint::Create(impl_->database->db, &made);
    const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
    return rocks::result_of(status.ok() ? checkpoint->CreateCheckpoint(path) : status);
  });
  if (!source) return source;
  return rocks::verified(*std::move(source), impl_->database);
}

Result<std::unique_ptr<SnapshotSink>> RocksDbStateMachine::restore(const SnapshotMeta& meta) {
  if (!impl_->snapshots) return impl_->snapshots.error();
  return impl_->snapshots->restore([this, index = meta.last.index](const std::string& path) {
    return impl_->install(path, index);
  });
}

CommandVersions RocksDbStateMachine::command_versions() const {
  return impl_->options.sessions ? in_sessions(impl_->options.versions) : impl_->options.versions;
}

Result<std::unique_ptr<DigestSource>> RocksDbStateMachine::capture_digest(
    const SnapshotMeta& /*meta*/) {
  if (!impl_->applied) return impl_->applied.error();
  return make_digest_source(rocks::read_rows(impl_->database));
}

std::shared_ptr<ClusterClock> RocksDbStateMachine::clock_of_sessions() const {
  return impl_->options.sessions ? impl_->clock : nullptr;
}

}  // namespace raftkit
