#include "rocks/memtables.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/no_throw.hpp"

namespace raftkit::rocks {

namespace {

constexpr std::size_t kMebibyte = std::size_t{1} << 20;

std::size_t smallest_write_buffer(const Settings& settings) {
  std::size_t bytes = settings.database.db_write_buffer_size;
  if (bytes == 0) bytes = std::numeric_limits<std::size_t>::max();
  for (const auto& [name, family] : settings.families)
    bytes = std::min(bytes, family.write_buffer_size);
  return bytes;
}

}  // namespace

Memtables::Memtables(std::shared_ptr<Pool> pool,
                     std::shared_ptr<OpenDatabase> database,
                     storage::Disk& disk,
                     Index applied)
    : pool_(std::move(pool)),
      database_(std::move(database)),
      disk_(disk),
      most_held_bytes_(
          std::min(smallest_write_buffer(database_->settings()), pool_->memtable_limit_) / 4),
      applied_(applied),
      sealed_up_to_(applied) {
  {
    const Lock lock(pool_->mutex_);
    pool_->add(*this);
  }
  database_->set_observer(this);
}

Memtables::~Memtables() {
  settle();
  database_->set_observer(nullptr);
  Lock lock(pool_->mutex_);
  pool_->has_changed_.wait(lock, [this] { return !is_busy_ && pool_->in_review_ != this; });
  note_sealed();
  for (const Sealed& each : sealed_)
    pool_->all_bytes_ -= each.bytes;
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

/// Only a write shows whether RocksDB's error is one that stops all writes.
Result<void> Memtables::check_takes_writes() {
  Lock lock(pool_->mutex_);
  if (health_ || pool_->all_bytes_ > pool_->memtable_limit_) return health_;
  pool_->has_changed_.wait(lock, [this] { return !is_busy_; });
  rocksdb::WriteBatch empty;
  return alone(lock, [&] { return database_->write(empty); });
}

Result<void> Memtables::write(rocksdb::WriteBatch& batch, Index applied) {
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
    return !is_busy_ && !(is_held_ && open_bytes_ + bytes > most_held_bytes_) &&
           !(pool_->all_bytes_ > limit() && pool_->is_flushing());
  });
  if (auto written = alone(lock, [&] { return database_->write(batch); }); !written) {
    if (written.error() == Errc::out_of_space) health_ = written;
    pool_->schedule(*this);
    return written;
  }
  applied_ = applied;
  is_stalled_ = false;
  open_bytes_ += bytes;
  pool_->open_bytes_ += bytes;
  pool_->all_bytes_ += bytes;
  seal_for_waiters(lock);
  while (pool_->open_bytes_ > limit() / 4 * 3) {
    // A busy database's own writer comes here next, unless RocksDB stalls it.
    Memtables* const largest = pool_->largest(/*skips_busy=*/pool_->open_bytes_ > limit());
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
  const auto sealed = alone(lock, [&] {
    const auto room = check_room(needed);
    return room ? database_->seal() : room;
  });
  is_stalled_ = !sealed && sealed.error() == Errc::overloaded;
  if (is_stalled_) return;
  if (sealed) note_sealed();
  if (health_) health_ = sealed;
  pool_->schedule(*this);
}

void Memtables::seal_for_waiters(Lock& lock) {
  if (!waiters_.empty() && waiters_.back().index > sealed_up_to_ && health_ && !is_held_ &&
      !is_busy_)
    seal(lock);
}

void Memtables::note_sealed() {
  if (open_bytes_ == 0) return;
  pool_->open_bytes_ -= open_bytes_;
  sealed_.push_back({applied_, std::exchange(open_bytes_, 0)});
  sealed_up_to_ = applied_;
}

void Memtables::sync(Done done) {
  const Lock lock(pool_->mutex_);
  waiters_.push_back({applied_, std::move(done)});
  pool_->schedule(*this);
}

void Memtables::sync_and_hold(Done done) {
  Lock lock(pool_->mutex_);
  do {
    pool_->has_changed_.wait(lock, [this] { return !is_busy_ && !is_held_ && !is_stalled_; });
    if (flushable_bytes() > 0) seal(lock);
  } while (is_stalled_);
  is_held_ = true;
  waiters_.push_back({applied_, std::move(done), true});
  pool_->schedule(*this);
}

void Memtables::settle() {
  Lock lock(pool_->mutex_);
  pool_->has_changed_.wait(lock, [this] { return waiters_.empty() && pool_->in_review_ != this; });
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
  health_ = error;
  pool_->schedule(*this);
}

// --- the pool's thread

void Memtables::plan_resumption() {
  is_resumption_due_ = lacks_room();
  if (std::exchange(is_stalled_, false) || is_resumption_due_) pool_->schedule(*this);
}

/// A write of a database that has failed does not stall, so the wait is short.
void Memtables::resume(Lock& lock) {
  pool_->has_changed_.wait(lock, [this] { return !is_busy_; });
  if (is_held_) return;
  std::size_t needed = open_bytes_;
  for (const Sealed& each : sealed_)
    needed += each.bytes;
  health_ = {};  // A new failure may come before the call returns.
  const auto resumed = alone(lock, [&] {
    const auto room = check_room(needed);
    return room ? result_of(database_->db->Resume()) : room;
  });
  if (health_) health_ = resumed;
}

/// The files themselves say what is durable, so no event can claim too much.
void Memtables::review(Lock& lock) {
  if (std::exchange(is_resumption_due_, false)) resume(lock);
  lock.unlock();
  const Result<Index> read = database_->applied(rocksdb::kPersistedTier);
  lock.lock();
  if (!read) health_ = read.error();
  const auto is_durable = [&](Index index) { return read && index <= *read; };
  for (; !sealed_.empty() && is_durable(sealed_.front().last); sealed_.pop_front())
    pool_->all_bytes_ -= sealed_.front().bytes;
  pool_->has_changed_.notify_all();
  while (!waiters_.empty() && (is_durable(waiters_.front().index) || !health_)) {
    Waiter waiter = std::move(waiters_.front());
    waiters_.pop_front();
    const Result<Index> outcome = is_durable(waiter.index) ? read : health_.error();
    lock.unlock();
    std::exchange(waiter.done, nullptr)(outcome);
    lock.lock();
    if (waiter.holds) is_held_ = false;
  }
  seal_for_waiters(lock);
}

}  // namespace raftkit::rocks
