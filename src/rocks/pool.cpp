#include "rocks/pool.hpp"

#include <algorithm>
#include <chrono>
#include <map>

#include "base/no_throw.hpp"
#include "base/thread_posix.hpp"
#include "rocks/memtables.hpp"

namespace raftkit {

RocksDbPool::RocksDbPool(std::size_t limit_bytes) : pool_(rocks::Pool::with_limit(limit_bytes)) {}

std::size_t RocksDbPool::used_bytes() const {
  return pool_->used_bytes();
}

namespace rocks {

namespace {

/// Returns what the cache gets of a pool. The memtables and their copies together get as much.
constexpr std::size_t share_of(std::size_t pool_bytes) {
  return pool_bytes / 8 * 3;
}

/// RocksDB would choose 64 shards, and drops a block that is larger than its shard.
std::shared_ptr<rocksdb::Cache> make_cache(std::size_t bytes) {
  constexpr int shard_bits = 4;
  return rocksdb::NewLRUCache(bytes, shard_bits);
}

/// Returns the memory for the memtables and their copies. At seven eighths of its size, a manager
/// would flush the program's other databases, however small their memtables are.
std::size_t write_bytes_for(const RocksDbOptions& options, const StateMachineHome& home) {
  const auto& manager = options.database.write_buffer_manager;
  if (manager != nullptr && manager->enabled()) return manager->buffer_size() / 4 * 3;
  std::size_t bytes = share_of(RocksDbPool::kDefaultBytes);
  if (home.is_placed) return bytes;
  bytes = std::max(bytes, options.database.db_write_buffer_size);
  const auto make_room = [&bytes](const rocksdb::ColumnFamilyOptions& family) {
    const auto buffers = static_cast<std::size_t>(std::max(family.max_write_buffer_number, 2));
    bytes = std::max(bytes, buffers * family.write_buffer_size);
  };
  make_room(options.database);
  for (const auto& family : options.families)
    make_room(family.options);
  return bytes;
}

}  // namespace

std::shared_ptr<rocksdb::Cache> claim_cache_of_process(const std::shared_ptr<const void>& owner,
                                                       std::size_t bytes) {
  struct Shared {
    std::mutex mutex;  // guards what follows
    std::map<const void*, std::weak_ptr<rocksdb::Cache>> claims;
    std::size_t claimed_bytes = 0;
    std::shared_ptr<rocksdb::Cache> cache = make_cache(0);

    void resize(std::size_t to) {
      claimed_bytes = to;
      cache->SetCapacity(std::min(to, share_of(RocksDbPool::kDefaultBytes)));
    }
  };
  static const auto process = std::make_shared<Shared>();
  const std::lock_guard lock(process->mutex);
  std::erase_if(process->claims, [](const auto& each) { return each.second.expired(); });
  if (auto claim = process->claims[owner.get()].lock()) return claim;
  process->resize(process->claimed_bytes + bytes);
  // The claim keeps its owner, whose address must not be used again meanwhile.
  const auto release = [shared = process, owner, bytes](rocksdb::Cache* /*same*/) {
    const std::lock_guard again(shared->mutex);
    shared->resize(shared->claimed_bytes - bytes);
  };
  std::shared_ptr<rocksdb::Cache> claim(process->cache.get(), release);
  process->claims[owner.get()] = claim;
  return claim;
}

std::shared_ptr<Pool> Pool::with_limit(std::size_t bytes) {
  const std::size_t limit = std::max(bytes, std::size_t{16} << 20);
  return std::make_shared<Pool>(share_of(limit), make_cache(share_of(limit)));
}

std::shared_ptr<Pool> Pool::of_process(const RocksDbOptions& options,
                                       const StateMachineHome& home) {
  static std::mutex mutex;  // guards pools
  static std::map<std::pair<const void*, std::size_t>, std::weak_ptr<Pool>> pools;
  const auto& manager = options.database.write_buffer_manager;
  const std::size_t bytes = write_bytes_for(options, home);
  const std::lock_guard lock(mutex);
  std::erase_if(pools, [](const auto& each) { return each.second.expired(); });
  auto& known = pools[{manager != nullptr && manager->enabled() ? manager.get() : nullptr, bytes}];
  auto pool = known.lock();
  if (pool == nullptr) known = pool = std::make_shared<Pool>(bytes, nullptr);
  return pool;
}

Pool::~Pool() {
  {
    const std::lock_guard lock(mutex_);
    is_ending_ = true;
  }
  has_work_.notify_all();
  for (std::thread& thread : threads_)
    thread.join();
}

std::size_t Pool::used_bytes() {
  const std::size_t cached = cache_->GetUsage();
  const std::lock_guard lock(mutex_);
  return cached + 2 * all_bytes_;
}

void Pool::add_thread() {
  threads_.reserve(threads_.size() + 1);
  threads_.push_back(base::start_thread("raftkit-rocksdb", [this] { run(); }));
}

void Pool::add(Memtables& member) {
  if (threads_.empty()) add_thread();
  members_.push_back(&member);
}

void Pool::schedule(Memtables& member) {
  if (!std::ranges::contains(due_, &member)) due_.push_back(&member);
  has_work_.notify_one();
}

Memtables* Pool::largest(bool skips_busy) const {
  const auto bytes_of = [=](const Memtables* each) {
    return skips_busy && each->is_busy_ ? 0 : each->flushable_bytes();
  };
  Memtables* const found = std::ranges::max(members_, {}, bytes_of);
  const std::size_t bytes = bytes_of(found);
  return bytes > 0 && 2 * members_.size() * bytes >= open_bytes_ ? found : nullptr;
}

bool Pool::is_flushing() const {
  return std::ranges::any_of(members_, &Memtables::is_flushing);
}

/// Only new disk space and the end of a stall have no event.
void Pool::run() {
  using Clock = std::chrono::steady_clock;
  constexpr std::chrono::seconds between_attempts{1};
  constexpr std::size_t most_threads = 16;
  std::unique_lock lock(mutex_);
  for (auto next_attempt = Clock::now(); !is_ending_;) {
    if (Clock::now() >= next_attempt) {
      next_attempt = Clock::now() + between_attempts;
      for (Memtables* member : members_)
        member->plan_retry();
    }
    const auto next = std::ranges::find(due_, false, &Memtables::is_in_review_);
    if (next == due_.end()) {
      has_work_.wait_until(lock, next_attempt);
      continue;
    }
    Memtables& member = **next;
    due_.erase(next);
    if (++reviews_ == threads_.size() && reviews_ < std::min(members_.size(), most_threads)) {
      // Without a spare thread, the others only wait.
      static_cast<void>(base::no_throw(Errc::overloaded, [this] {
        add_thread();
        return Result<void>();
      }));
    }
    if (!due_.empty()) has_work_.notify_one();
    member.is_in_review_ = true;
    member.review(lock);
    member.is_in_review_ = false;
    --reviews_;
    has_changed_.notify_all();
  }
}

}  // namespace rocks

}  // namespace raftkit
