#include "rocks/memtables.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/beside_commands.hpp"
#include "base/no_throw.hpp"
#include "rocks/write_copies.hpp"

namespace raftkit::rocks {

namespace {

constexpr std::size_t kMebibyte = std::size_t{1} << 20;

/// Returns what memtables may take beyond their data.
std::size_t arena_bytes_of(const Settings& settings) {
  std::size_t bytes = 0;
  for (const auto& [name, family] : settings.families)
    bytes += family.arena_block_size;
  return bytes;
}

}  // namespace

Memtables::Memtables(std::shared_ptr<Pool> pool,
                     std::shared_ptr<OpenDatabase> database,
                     storage::Disk& disk,
                     Position applied)
    : pool_(std::move(pool)),
      database_(std::move(database)),
      disk_(disk),
      most_unflushed_bytes_(
          std::min(database_->settings().most_unflushed_bytes, pool_->memtable_limit_)),
      manager_(database_->settings().manager),
      arena_bytes_(arena_bytes_of(database_->settings())),
      applied_(applied),
      sealed_up_to_(applied),
      durable_(applied) {
  if (database_->settings().overlay != nullptr)
    fail({Errc::out_of_space, database_->directory() + ": RocksDB has no disk space"});
  {
    const Lock lock(pool_->mutex_);
    pool_->add(*this);
  }
  database_->set_observer(this);
}

Memtables::~Memtables() {
  settle();
  // RocksDB's flush at the close must not overlap one of raftkit's.
  if (!database_->settings().database.avoid_flush_during_shutdown) {
    Lock lock(pool_->mutex_);
    pool_->has_changed_.wait(lock, [this] { return !is_flushing(); });
  }
  database_->set_observer(nullptr);
  // A flush that fails holds one of RocksDB's shared threads for a second.
  if (needs_reopening() || !check_room_to_flush()) database_->abandon();
  Lock lock(pool_->mutex_);
  pool_->has_changed_.wait(lock, [this] { return !is_busy_ && !is_in_review_; });
  note_sealed();
  for (const Sealed& each : sealed_)
    release(each);
  std::erase(pool_->members_, this);
  std::erase(pool_->due_, this);
  pool_->has_changed_.notify_all();
}

template <class Call>
Result<void> Memtables::alone(Lock& lock, const Call& call) {
  is_busy_ = true;
  lock.unlock();
  auto outcome = base::no_throw(Errc::state_machine_failed, call);
  lock.lock();
  is_busy_ = false;
  pool_->has_changed_.notify_all();
  return outcome;
}

// --- writing

/// The memtables shrink as the disk fills, so they still fit when the log has reached its reserve.
std::size_t Memtables::limit() const {
  return std::min<std::uint64_t>(pool_->memtable_limit_, free_bytes_ / 4 + kMebibyte);
}

/// The manager counts the copies and whole arenas, and so far more than the pool if many memtables
/// are small. If the program's other databases fill it, a flush after each command would not help.
bool Memtables::crowds_manager() const {
  if (manager_ == nullptr ||
      manager_->mutable_memtable_memory_usage() <= manager_->buffer_size() / 4 * 3)
    return false;
  std::size_t own_bytes = 0;
  for (const Memtables* member : pool_->members_)
    own_bytes += member->charge_for(member->open_bytes_);
  return own_bytes >= manager_->buffer_size() / 8;
}

void Memtables::release(const Sealed& sealed) {
  pool_->all_bytes_ -= sealed.bytes;
  if (manager_ != nullptr) manager_->FreeMem(charge_for(sealed.bytes));
}

/// Only a write shows whether RocksDB's error is one that stops all writes.
Result<void> Memtables::check_takes_writes() {
  Lock lock(pool_->mutex_);
  if (health_ || pool_->all_bytes_ > pool_->memtable_limit_) return health_;
  pool_->has_changed_.wait(lock, [this] { return !is_busy_; });
  rocksdb::WriteBatch empty;
  return alone(lock, [&] { return database_->write(empty); });
}

Result<void> Memtables::write(rocksdb::WriteBatch& batch,
                              Position applied,
                              std::uint64_t cluster_time) {
  constexpr std::size_t bytes_per_row = 32;
  const std::size_t bytes = batch.GetDataSize() + batch.Count() * bytes_per_row;
  if (bytes >= bytes_until_look_) {
    const auto free = disk_.free_bytes(database_->directory());
    free_bytes_ = free ? *free : std::numeric_limits<std::uint64_t>::max();
    bytes_until_look_ = bytes + kMebibyte / 4;
  }
  bytes_until_look_ -= bytes;

  Lock lock(pool_->mutex_);
  pool_->has_changed_.wait(lock, [&] {
    return !is_busy_ &&
           !((is_held_ || is_flushing()) && unflushed_bytes() > most_unflushed_bytes_) &&
           !(pool_->all_bytes_ > limit() && pool_->is_flushing());
  });
  if (auto written = alone(lock, [&] { return database_->write(batch); }); !written) {
    if (written.error() == Errc::out_of_space) fail(written.error());
    pool_->schedule(*this);
    return written;
  }
  applied_ = applied;
  cluster_time_ = cluster_time;
  open_writes_.add(applied, batch.Data());
  is_stalled_ = false;
  if (manager_ != nullptr)
    manager_->ReserveMem(charge_for(open_bytes_ + bytes) - charge_for(open_bytes_));
  open_bytes_ += bytes;
  pool_->open_bytes_ += bytes;
  pool_->all_bytes_ += bytes;
  seal_for_waiters(lock);
  if (flushable_bytes() > database_->settings().flush_bytes) seal(lock);
  while (pool_->open_bytes_ > limit() / 4 * 3 || crowds_manager()) {
    // A busy database's own writer comes here next, unless RocksDB stalls it.
    Memtables* const largest =
        pool_->largest(/*skips_busy=*/pool_->open_bytes_ > limit() || crowds_manager());
    if (largest == nullptr || largest->is_busy_) break;
    largest->seal(lock);
  }
  return {};
}

// --- flushing

/// After a failed flush RocksDB takes no writes, and linearizable reads would have to wait.
Result<void> Memtables::check_room(std::size_t bytes) const {
  const auto free = disk_.free_bytes(database_->directory());
  if (!free || *free >= bytes + kMebibyte) return {};
  return Error(Errc::out_of_space,
               database_->directory() + ": RocksDB needs " + std::to_string(bytes + kMebibyte) +
                   " bytes of disk space to flush, and " + std::to_string(*free) + " are free");
}

void Memtables::seal(Lock& lock) {
  const std::size_t needed = pool_->all_bytes_ - pool_->open_bytes_ + open_bytes_;
  Result<void> room;
  const auto sealed = alone(lock, [&] {
    room = check_room(needed);
    return room ? database_->seal() : room;
  });
  is_stalled_ = !sealed && sealed.error() == Errc::overloaded;
  if (is_stalled_) return;
  if (sealed) {
    note_sealed();
  } else if (room) {
    fail(sealed.error());
  } else if (health_) {
    health_ = room;
  }
  pool_->schedule(*this);
}

void Memtables::seal_for_waiters(Lock& lock) {
  if (!waiters_.empty() && waiters_.back().position > sealed_up_to_ && health_ && !is_held_ &&
      !is_busy_)
    seal(lock);
}

void Memtables::note_sealed() {
  if (open_bytes_ == 0) return;
  pool_->open_bytes_ -= open_bytes_;
  if (manager_ != nullptr) manager_->ScheduleFreeMem(charge_for(open_bytes_));
  sealed_.push_back(
      {applied_, cluster_time_, std::exchange(open_bytes_, 0), std::exchange(open_writes_, {})});
  sealed_up_to_ = applied_;
}

bool Memtables::has_unsealed_writes() {
  const Lock lock(pool_->mutex_);
  return open_bytes_ > 0;
}

void Memtables::sync(Done done) {
  const Lock lock(pool_->mutex_);
  // The index is durable without its fold, which may not fit on the disk.
  waiters_.push_back({{applied_.index, false}, std::move(done)});
  pool_->schedule(*this);
}

void Memtables::sync_and_hold(Done done) {
  Lock lock(pool_->mutex_);
  do {
    pool_->has_changed_.wait(lock, [this] { return !is_busy_ && !is_held_ && !is_stalled_; });
    if (flushable_bytes() > 0) seal(lock);
  } while (is_stalled_);
  // The hold would forbid the flush that it waits for.
  if (const Result<void> health = health_; !health && open_bytes_ > 0) {
    lock.unlock();
    return done(health.error());
  }
  is_held_ = true;
  waiters_.push_back({applied_, std::move(done), true});
  pool_->schedule(*this);
}

void Memtables::settle() {
  Lock lock(pool_->mutex_);
  pool_->has_changed_.wait(lock, [this] { return waiters_.empty() && !is_in_review_; });
}

// --- failures

/// Damage is never forgotten, whatever fails after it.
void Memtables::fail(const Error& error) {
  if (health_ || health_.error() != Errc::damaged) health_ = as_shortage(error);
  has_failed_ = true;
}

bool Memtables::needs_reopening() {
  const Lock lock(pool_->mutex_);
  return has_failed_ && health_.error() == Errc::out_of_space;
}

std::size_t Memtables::unflushed_bytes() const {
  std::size_t bytes = open_bytes_;
  for (const Sealed& each : sealed_)
    bytes += each.bytes;
  return bytes;
}

Result<void> Memtables::check_room_to_flush() {
  Lock lock(pool_->mutex_);
  const std::size_t bytes = unflushed_bytes();
  lock.unlock();
  return check_room(bytes);
}

Result<void> Memtables::repeat_writes(const OpenDatabase& successor, Position its_applied) {
  Lock lock(pool_->mutex_);
  pool_->has_changed_.wait(lock, [this] { return !is_busy_ && !is_in_review_; });
  if (its_applied < durable_)
    return Error(Errc::damaged, database_->directory() + " has lost writes that were flushed");
  note_sealed();
  return alone(lock, [&]() -> Result<void> {
    for (const Sealed& sealed : sealed_) {
      if (auto written = sealed.writes.repeat(its_applied, successor); !written) return written;
    }
    return {};
  });
}

// --- RocksDB's events

void Memtables::on_sealed() {
  const Lock lock(pool_->mutex_);
  note_sealed();
}

void Memtables::on_flushed() {
  const Lock lock(pool_->mutex_);
  pool_->schedule(*this);
}

void Memtables::on_failed(const Error& error) {
  const Lock lock(pool_->mutex_);
  fail(error);
  pool_->schedule(*this);
}

// --- the pool's threads

void Memtables::plan_retry() {
  is_retry_due_ = lacks_room();
  if (std::exchange(is_stalled_, false) || is_retry_due_) pool_->schedule(*this);
}

/// A failed database keeps its copies, which repeat_writes() may be reading.
void Memtables::forget_durable(Lock& lock, Position durable) {
  if (has_failed_) return;
  durable_ = std::max(durable_, durable);
  std::vector<WriteCopies> unneeded;
  for (; !sealed_.empty() && sealed_.front().last <= durable; sealed_.pop_front()) {
    release(sealed_.front());
    database_->filters().on_flushed(sealed_.front().last.index, sealed_.front().cluster_time);
    unneeded.push_back(std::move(sealed_.front().writes));
  }
  lock.unlock();
  unneeded.clear();
  lock.lock();
}

/// The files themselves say what is durable, so no event can claim too much.
void Memtables::review(Lock& lock) {
  const bool retries = std::exchange(is_retry_due_, false);
  const std::size_t unflushed = unflushed_bytes();
  std::vector<Position> candidates{durable_};
  for (const Sealed& each : sealed_)
    candidates.push_back(each.last);
  lock.unlock();
  const bool has_room = retries && check_room(unflushed);
  const Result<Position> read = OwnRows::durable_in(*database_, candidates);
  lock.lock();
  if (has_room && lacks_room()) health_ = {};
  read ? forget_durable(lock, *read) : fail(read.error());
  const auto is_durable = [&](Position position) { return read && position <= *read; };
  pool_->has_changed_.notify_all();
  while (!waiters_.empty() && (is_durable(waiters_.front().position) || !health_)) {
    Waiter waiter = std::move(waiters_.front());
    waiters_.pop_front();
    const Result<Index> outcome =
        is_durable(waiter.position) ? Result<Index>(read->index) : health_.error();
    lock.unlock();
    const base::BesideCommands mark;  // A write on this thread could wait for this review.
    std::exchange(waiter.done, nullptr)(outcome);
    lock.lock();
    if (waiter.holds) is_held_ = false;
  }
  seal_for_waiters(lock);
}

}  // namespace raftkit::rocks
