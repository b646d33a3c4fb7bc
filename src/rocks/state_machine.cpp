#include <algorithm>
#include <chrono>
#include <forward_list>
#include <mutex>
#include <stdexcept>

#include "raftkit/crc32c.hpp"
#include "raftkit/file_snapshot.hpp"
#include "raftkit/rocksdb.hpp"

#include "base/full_disk.hpp"
#include "base/no_throw.hpp"
#include "base/renewal.hpp"
#include "rocks/batch.hpp"
#include "rocks/files.hpp"
#include "rocks/patient_files.hpp"
#include "rocks/shared_write.hpp"
#include "rocks/sources.hpp"
#include "rocks/view.hpp"

namespace raftkit {

namespace {

using rocks::OpenDatabase;
using rocks::OwnRows;

void throw_on_error(const Result<void>& result) {
  if (result) return;
  if (result.error() == Errc::damaged) throw StateDamaged(result.error().message());
  throw std::runtime_error(result.error().message());
}

struct Pin {
  const void* owner = nullptr;
  std::shared_ptr<const void> read;
  rocks::DatabasePtr view;
};

std::forward_list<const Pin*>& pins_of_thread() {
  thread_local std::forward_list<const Pin*> pins;
  return pins;
}

}  // namespace

/// It runs before main(), so that RocksDB's threads end only after a global Service has.
template <int Major, int Minor>
bool detail::build_raftkit_with_this_rocksdb_release() noexcept {
  return rocksdb::Env::Default() != nullptr;
}

template bool
detail::build_raftkit_with_this_rocksdb_release<ROCKSDB_MAJOR, ROCKSDB_MINOR>() noexcept;

struct RocksDbStateMachine::Impl {
  using Clock = std::chrono::steady_clock;

  Impl(const StateMachineHome& home, RocksDbOptions given)
      : options(std::move(given)),
        is_simulated(home.simulated_clock != nullptr),
        disk(home.disk == nullptr ? storage::posix_disk() : *home.disk),
        pool(options.pool ? options.pool->pool_ : rocks::Pool::of_process(options, home)),
        settings(rocks::Settings::make(options, home, pool->cache())),
        clock(is_simulated ? home.simulated_clock : make_cluster_clock()),
        rows(clock),
        snapshots(settings ? storage::FileSnapshots::open_directory(disk, home.directory)
                           : settings.error()),
        shared(std::make_shared<rocks::SharedWrite>(rocks::kGuardsEveryRead &&
                                                    options.database.listeners.empty())) {
    applied = snapshots ? open() : snapshots.error();
    if (settings) settings->database.create_if_missing = false;
  }

  enum class Sessions : std::uint8_t { load, keep };

  Result<Index> open(Sessions what = Sessions::load) {
    auto opened = OpenDatabase::open(snapshots->current(), *settings);
    if (!opened && opened.error() == Errc::out_of_space && !settings->database.create_if_missing)
      opened = OpenDatabase::open(snapshots->current(), settings->for_full_disk());
    if (!opened) return std::move(opened).error();
    const auto position = OwnRows::position_in(**opened);
    if (!position) return position.error();
    if (what == Sessions::load) {
      if (auto loaded = rows.load(**opened); !loaded) return std::move(loaded).error();
      written_time = collected_time = rows.cluster_time();
    }
    (*opened)->filters().on_flushed(position->index, written_time);
    memtables = std::make_unique<rocks::Memtables>(
        pool, *opened, is_simulated ? storage::posix_disk() : disk, *position);
    are_filters_started = are_compactions_started = false;
    if (database != nullptr) database->retire();
    auto view = rocks::guarded_view_of(*opened, [write = shared] { write->before_read(); });
    const std::lock_guard lock(mutex);
    database.swap(*opened);
    guarded.swap(view);
    return position->index;
  }

  /// Shows that a database can be opened before it replaces the state, and lets `update` write to
  /// it.
  template <class Update>
  [[nodiscard]] Result<void> prepare(const std::string& path, const Update& update) const {
    if (auto whole = rocks::check_has_own_log(path); !whole) return whole;
    const auto staged =
        OpenDatabase::open(std::make_shared<std::string>(path), settings->for_staging());
    if (!staged) return staged.error();
    const Result<void> done = update(**staged);
    return done ? (*staged)->flush() : done;
  }

  /// Replaces a database that has had a background error, if the disk has space. Readers may still
  /// hold the old one, so the new one gets a directory of its own, as after a restore.
  Result<void> maybe_reopen() {
    constexpr std::chrono::seconds between_attempts{1};
    if (!applied || !memtables->needs_reopening()) return {};
    if (auto room = memtables->check_room_to_flush(); !room) return room;
    if (!reopened && Clock::now() < reopened_at + between_attempts) return reopened;
    memtables->settle();
    database->abandon();
    const bool has_failed_compaction = database->has_failed_compaction();
    const auto repeat_lost_writes = [this](const OpenDatabase& successor) {
      const auto found = OwnRows::position_in(successor);
      return found ? memtables->repeat_writes(successor, *found) : found.error();
    };
    const auto replaced = snapshots->capture({}, [&](const std::string& path) {
      auto done = rocks::link_database(disk, *snapshots->current(), path);
      if (done) done = prepare(path, repeat_lost_writes);
      return done ? snapshots->make_current(path) : done;
    });
    if (replaced && has_failed_compaction) postpone_compactions();
    const Result<Index> index = replaced ? open(Sessions::keep) : replaced.error();
    reopened_at = Clock::now();
    return reopened = index ? Result<void>() : rocks::as_shortage(index.error());
  }

  /// Each attempt of a compaction that does not fit fills the disk for the log and all groups.
  void postpone_compactions() {
    constexpr std::chrono::seconds shortest{4};
    constexpr std::chrono::seconds longest{512};
    const bool is_again = Clock::now() < compactions_due + 4 * longest;
    compaction_pause = is_again ? std::clamp(2 * compaction_pause, shortest, longest) : shortest;
    compactions_due = Clock::now() + compaction_pause;
    settings->postpones_compactions = true;
  }

  /// A database that waits for disk space may still take what fits into memory.
  Result<void> check_takes_writes() {
    const auto whole = maybe_reopen();
    return whole || whole.error() == Errc::out_of_space ? memtables->check_takes_writes() : whole;
  }

  Result<void> install(const std::string& path, Index index) {
    const auto renumber = [index](const OpenDatabase& staged) {
      return OwnRows::renumber(staged, index);
    };
    if (auto prepared = prepare(path, renumber); !prepared) return prepared;
    if (auto replaced = snapshots->make_current(path); !replaced) return replaced;
    applied = open();
    if (!applied) applied = rocks::as_shortage(applied.error()).error();
    if (!applied) return applied.error();
    return can_renew() ? (*renew)() : Result<void>();
  }

  /// Repeats `step` while it lacks disk space. An exception would pass through the program's own
  /// apply(), which may not expect to be called again.
  template <class Step>
  void with_room(const Step& step) const {
    base::StateCaller* const caller = is_simulated ? nullptr : base::StateCaller::current();
    Result<void> done = step();
    while (!done && done.error() == Errc::out_of_space && caller != nullptr &&
           caller->wait_for_room(done.error()))
      done = step();
    throw_on_error(done);
  }

  rocks::SharedWrite::Target target() { return {rows, *database, *memtables}; }

  /// Calls apply_command(), whose writes and answer count only if this returns.
  Bytes carry_out(const Command& command, Batch& batch) {
    const auto run = [&] {
      const rocks::InCommand mark;
      return newest->apply_command(command, *guarded, batch);
    };
    if (shared->is_over()) return run();
    if (auto answer = shared->during(target(), std::cref(run))) return *std::move(answer);
    // The command holds handles of the failed database, so it must start again. Its object may have
    // changed already, so a new one takes over.
    batch.Clear();
    write();
    if (!can_renew()) {
      throw std::runtime_error(
          "a failed flush has interrupted a command; nothing is lost, so start the member again");
    }
    throw_on_error((*renew)());
    return run();
  }

  [[nodiscard]] bool can_renew() const { return renew != nullptr && *renew; }

  /// Adds the writes of the entries up to `index` to the next write.
  void collect(Batch& batch, Index index, std::optional<OwnRows::Applied> request = {}) {
    rocksdb::WriteBatch& all = *batch.GetWriteBatch();
    rocks::make_deletions_safe(all, *database);
    try {
      shared->add(all, index, rows.cluster_time());
      if (request) rows.note(index, *std::move(request));
    } catch (...) {
      forget_collected();
      throw;
    }
    collected_time = rows.cluster_time();
    applied = index;
    batch.Clear();
  }

  void write() try {
    with_room([this] {
      auto written = shared->store(target());
      if (written || !memtables->needs_reopening()) return written;
      written = maybe_reopen();
      return written ? shared->store(target()) : written;
    });
    written_time = collected_time;
  } catch (...) {
    forget_collected();
    throw;
  }

  void forget_collected() {
    shared->discard();
    rows.lose_step();
    applied = rows.position().index;
    collected_time = written_time;
  }

  /// After an exception, the sessions in memory have a command that the database lacks.
  Result<void> bring_in_step() { return rows.is_in_step() ? Result<void>() : rows.load(*database); }

  /// Leaves the database as raftkit 0.6.0 can open it.
  Result<void> fold() {
    if (!applied) return {};
    if (auto loaded = bring_in_step(); !loaded || rows.position().is_folded) return loaded;
    rocksdb::WriteBatch batch;
    const auto position = rows.fold(*database, batch, *applied);
    auto written = position ? memtables->write(batch, *position, written_time) : position.error();
    if (written) rows.on_written(*position);
    return written;
  }

  RocksDbOptions options;
  bool is_simulated;  // The simulator needs each answer before the call returns.
  storage::Disk& disk;
  std::shared_ptr<rocks::Pool> pool;
  Result<rocks::Settings> settings;
  std::shared_ptr<ClusterClock> clock;
  OwnRows rows;
  Result<storage::FileSnapshots> snapshots;
  Result<Index> applied = Index{0};  // an error while the database cannot be opened
  std::uint64_t collected_time = 0;  // the cluster time at `applied`
  std::uint64_t written_time = 0;    // the same after the last write()
  std::shared_ptr<rocks::SharedWrite> shared;
  std::mutex mutex;  // guards the next two against readers on other threads
  std::shared_ptr<OpenDatabase> database;
  rocks::DatabasePtr guarded;  // what the program gets in its place
  std::unique_ptr<rocks::Memtables> memtables;
  Result<void> reopened;  // the outcome of the last attempt
  Clock::time_point reopened_at;
  Clock::time_point compactions_due;
  std::chrono::seconds compaction_pause{0};
  bool are_compactions_started = false;
  bool are_filters_started = false;
  std::shared_ptr<std::function<Result<void>()>> renew;  // as in base::Renewal
  RocksDbStateMachine* newest = nullptr;                 // of the objects that share this
};

RocksDbStateMachine::RocksDbStateMachine(const StateMachineHome& home, RocksDbOptions options) {
  base::Renewal* const renewal = base::Renewal::current();
  const bool is_renewed = renewal != nullptr && renewal->holder == nullptr &&
                          (renewal->store.expired() || renewal->directory == home.directory);
  if (is_renewed) impl_ = std::static_pointer_cast<Impl>(renewal->store.lock());
  if (impl_ == nullptr) impl_ = std::make_shared<Impl>(home, std::move(options));
  impl_->newest = this;
  if (!is_renewed) return;
  *renewal = {home.directory, impl_, this, renewal->renew};
  impl_->renew = renewal->renew;
}

RocksDbStateMachine::~RocksDbStateMachine() {
  if (impl_->database != nullptr) impl_->database->filters().stop();
  impl_->are_filters_started = false;
  if (impl_.use_count() > 1) return;
  // If this fails, the journal stays, and the next start reads it.
  static_cast<void>(base::no_throw(Errc::state_machine_failed, [this] { return impl_->fold(); }));
  impl_->memtables.reset();
}

std::shared_ptr<const RocksDbStateMachine::Database> RocksDbStateMachine::database() const {
  if (const auto* filters = rocks::Filters::running_for(impl_.get()))
    return filters->flushed_view();
  for (const Pin* pin : pins_of_thread()) {
    if (pin->owner == impl_.get()) return pin->view;
  }
  const std::lock_guard lock(impl_->mutex);
  if (impl_->database == nullptr) throw StateDamaged("RocksDB could not open the database");
  return impl_->guarded;
}

std::shared_ptr<const void> RocksDbStateMachine::pin_state_for_thread() const {
  impl_->shared->before_read();
  std::unique_lock lock(impl_->mutex);
  const auto live = impl_->database;
  lock.unlock();
  if (live == nullptr) return nullptr;
  const auto pin = std::make_shared<const Pin>(
      Pin{impl_.get(), live->filters().begin_read(), rocks::view_of(live)});
  pins_of_thread().push_front(pin.get());
  return {pin.get(), [pin](const Pin* /*same*/) { std::erase(pins_of_thread(), pin.get()); }};
}

bool RocksDbStateMachine::check(const rocksdb::Status& status) {
  if (status.IsNotFound() && !status.IsPathNotFound()) return false;
  throw_on_error(rocks::result_of(status));
  return true;
}

void RocksDbStateMachine::apply(std::span<const Command> commands,
                                EntryId last,
                                std::span<Bytes> results) {
  if (!impl_->applied) throw_on_error(impl_->applied.error());
  // A state machine that wraps this one may not pass require_room_to_apply() on.
  impl_->with_room([this] { return impl_->check_takes_writes(); });
  if (!impl_->are_compactions_started && Impl::Clock::now() >= impl_->compactions_due)
    impl_->are_compactions_started = impl_->database->start_compactions().has_value();
  if (!std::exchange(impl_->are_filters_started, true))
    impl_->database->filters().start(impl_.get(), *impl_->database);
  impl_->database->maybe_adjust_levels();
  Batch batch(impl_->options.database.comparator, 0, /*overwrite_key=*/true);
  const sessions::StoredTable::CarryOut carry_out = [&](const Command& command) {
    return impl_->carry_out(command, batch);
  };
  // After an exception, the earlier commands keep their writes.
  for (std::size_t i = 0; i < commands.size(); ++i) {
    try {
      impl_->with_room([this] { return impl_->bring_in_step(); });
      std::optional<OwnRows::Applied> request;
      if (impl_->options.sessions) request = impl_->rows.apply(commands[i], carry_out);
      results[i] = request ? request->answer : carry_out(commands[i]);
      impl_->collect(batch, commands[i].id.index, std::move(request));
    } catch (const DiskFull& full) {
      impl_->write();
      throw DiskFull(full.what(), i);
    } catch (...) {
      impl_->write();
      throw;
    }
    if (impl_->shared->is_due() || impl_->rows.is_fold_due() || i + 1 == commands.size())
      impl_->write();
  }
  impl_->with_room([this] { return impl_->bring_in_step(); });
  if (*impl_->applied != last.index) {
    impl_->collect(batch, last.index);
    impl_->write();
  }
  if (impl_->options.sessions) impl_->rows.tell_clock();
}

void RocksDbStateMachine::require_room_to_apply() {
  const auto room = impl_->applied ? impl_->check_takes_writes() : Result<void>();
  if (!room && room.error() == Errc::out_of_space) throw DiskFull(room.error().message());
}

Result<Index> RocksDbStateMachine::applied_index() {
  if (const auto* filters = rocks::Filters::running_for(impl_.get()))
    return filters->flushed_index();
  return impl_->applied;
}

void RocksDbStateMachine::async_sync(std::function<void(Result<Index>)> done) {
  if (!impl_->applied) return done(impl_->applied);
  // On a full disk the sync still succeeds if nothing is unflushed.
  if (auto whole = impl_->maybe_reopen();
      !whole && (!impl_->applied || whole.error() != Errc::out_of_space))
    return done(std::move(whole).error());
  // This keeps the journal out of the files. If it fails, the sync stores the journal instead.
  if (impl_->memtables->has_unsealed_writes()) static_cast<void>(impl_->fold());
  if (!impl_->is_simulated) return impl_->memtables->sync(std::move(done));
  Result<Index> durable = Errc::stopped;
  impl_->memtables->sync([&durable](const Result<Index>& outcome) { durable = outcome; });
  impl_->memtables->settle();
  done(durable);
}

Result<std::unique_ptr<SnapshotSource>> RocksDbStateMachine::capture(const SnapshotMeta& meta) {
  if (!impl_->applied) return impl_->applied.error();
  static_cast<void>(impl_->maybe_reopen());  // Otherwise the source reports the failure.
  auto link = [open = impl_->database, index = *impl_->applied, folded = impl_->fold()](
                  const std::string& path) -> Result<void> {
    if (auto linked = folded ? open->checkpoint(path) : folded; !linked) return linked;
    const auto is_exact = OwnRows::files_end_at(*open, index);
    if (!is_exact) return is_exact.error();
    if (*is_exact) return {};
    return Error(Errc::unavailable,
                 "a flush of the application has overtaken the checkpoint; try again");
  };
  auto checkpoint = impl_->snapshots->capture_lazily(meta, std::move(link));
  auto source = rocks::snapshot_of(impl_->database, *impl_->memtables, std::move(checkpoint));
  if (impl_->is_simulated) source->prepare();
  return source;
}

Result<std::unique_ptr<SnapshotSink>> RocksDbStateMachine::restore(const SnapshotMeta& meta) {
  if (!impl_->snapshots) return impl_->snapshots.error();
  // A sync must not be answered for a state that is gone.
  if (impl_->memtables != nullptr) impl_->memtables->settle();
  return impl_->snapshots->restore([this, index = meta.last.index](const std::string& path) {
    return rocks::as_shortage(impl_->install(path, index));
  });
}

CommandVersions RocksDbStateMachine::command_versions() const {
  return impl_->options.sessions ? in_sessions(impl_->options.versions) : impl_->options.versions;
}

/// Only members that leave out the same families can compare their digests.
std::uint32_t RocksDbStateMachine::digest_version() const {
  std::uint32_t version = 1;
  if (!impl_->settings) return version;
  for (const auto& [name, family] : impl_->settings->families) {
    if (rocks::has_filter(family)) version += 2 * crc32c(std::as_bytes(std::span(name)));
  }
  return version;
}

Result<std::unique_ptr<DigestSource>> RocksDbStateMachine::capture_digest(
    const SnapshotMeta& /*meta*/) {
  if (!impl_->applied) return impl_->applied.error();
  if (auto loaded = impl_->bring_in_step(); !loaded) return std::move(loaded).error();
  return rocks::digest_of(impl_->database, impl_->rows.unfolded());
}

std::shared_ptr<ClusterClock> RocksDbStateMachine::clock_of_sessions() const {
  return impl_->options.sessions ? impl_->clock : nullptr;
}

}  // namespace raftkit
