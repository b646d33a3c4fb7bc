#include "rocks/pool.hpp"

#include <algorithm>
#include <chrono>
#include <map>

#include "base/own_thread.hpp"
#include "base/thread_name_posix.hpp"
#include "rocks/memtables.hpp"

namespace raftkit {

RocksDbPool::RocksDbPool(std::size_t limit_bytes) : pool_(rocks::Pool::with_limit(limit_bytes)) {}

std::size_t RocksDbPool::used_bytes() const {
  return pool_->used_bytes();
}

namespace rocks {

std::shared_ptr<Pool> Pool::with_limit(std::size_t bytes) {
  const std::size_t share = std::max(bytes, std::size_t{16} << 20) / 8 * 3;
  return std::make_shared<Pool>(share, rocksdb::NewLRUCache(share));
}

/// At seven eighths of its size, a manager flushes whichever database is written next, however
/// small its memtables are. The pool stays below that.
std::shared_ptr<Pool> Pool::of_process(const rocksdb::WriteBufferManager* manager) {
  static std::mutex mutex;  // guards what follows
  static std::map<const rocksdb::WriteBufferManager*, std::weak_ptr<Pool>> pools;
  static std::weak_ptr<rocksdb::Cache> last_cache;
  if (manager != nullptr && !manager->enabled()) manager = nullptr;
  const std::lock_guard lock(mutex);
  std::erase_if(pools, [](const auto& each) { return each.second.expired(); });
  if (auto pool = pools[manager].lock()) return pool;
  const auto usual = with_limit(RocksDbPool::kDefaultBytes);
  const auto cache = last_cache.lock();
  auto pool = std::make_shared<Pool>(
      manager == nullptr ? usual->memtable_limit_ : manager->buffer_size() / 4 * 3,
      cache == nullptr ? usual->cache_ : cache);
  pools[manager] = pool;
  last_cache = pool->cache_;
  return pool;
}

Pool::~Pool() {
  {
    const std::lock_guard lock(mutex_);
    is_ending_ = true;
  }
  has_work_.notify_one();
  if (thread_.joinable()) thread_.join();
}

std::size_t Pool::used_bytes() {
  const std::size_t cached = cache_->GetUsage();
  const std::lock_guard lock(mutex_);
  return cached + all_bytes_;
}

void Pool::add(Memtables& member) {
  if (!thread_.joinable()) {
    thread_ = std::thread([this] {
      base::own_thread() = "raftkit-rocksdb";
      run();
    });
    base::set_thread_name(thread_, "raftkit-rocksdb");
  }
  members_.push_back(&member);
}

void Pool::schedule(Memtables& member) {
  if (std::ranges::count(due_, &member) == 0) due_.push_back(&member);
  has_work_.notify_one();
}

Memtables* Pool::largest(bool skips_busy) const {
  const auto bytes_of = [=](const Memtables* each) {
    return skips_busy && each->is_busy_ ? 0 : each->flushable_bytes();
  };
  Memtables* const found = std::ranges::max(members_, {}, bytes_of);
  return 2 * members_.size() * bytes_of(found) >= open_bytes_ ? found : nullptr;
}

bool Pool::is_flushing() const {
  return std::ranges::any_of(members_, &Memtables::is_flushing);
}

/// Only new disk space and the end of a stall have no event.
void Pool::run() {
  using Clock = std::chrono::steady_clock;
  constexpr std::chrono::seconds between_attempts{1};
  std::unique_lock lock(mutex_);
  for (auto next_attempt = Clock::now(); !is_ending_;) {
    if (Clock::now() >= next_attempt) {
      next_attempt = Clock::now() + between_attempts;
      for (Memtables* member : members_)
        member->plan_resumption();
    }
    if (due_.empty()) {
      has_work_.wait_until(lock, next_attempt);
      continue;
    }
    Memtables& member = *due_.front();
    due_.pop_front();
    in_review_ = &member;
    member.review(lock);
    in_review_ = nullptr;
    has_changed_.notify_all();
  }
}

}  // namespace rocks

}  // namespace raftkit
