// Computes HistoryHashes beside readers and writers.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>

#include "mvcc/hash/history_hash.hpp"
#include "platform/thread_pool.hpp"

namespace kvstore::mvcc {

/// One after another, on a thread of its own. Thread-safe.
class Hasher {
 public:
  enum class Pace : std::uint8_t {
    full,    ///< for a caller who waits
    gentle,  ///< rests nine times as long as it reads, unless another caller waits
  };
  using Done = std::function<void(const raftkit::Result<std::uint32_t>&)>;

  Hasher() = default;
  Hasher(const Hasher&) = delete;
  Hasher& operator=(const Hasher&) = delete;
  Hasher(Hasher&&) = delete;
  Hasher& operator=(Hasher&&) = delete;
  ~Hasher();  // ends the thread; callers that wait are told `stopped`

  /// Calls `done` once, on any thread. `revision` as in HistoryHash. Errors: io_error ·
  /// corrupt_data · stopped · overloaded: too many wait already.
  void start(std::shared_ptr<const View> view, std::int64_t revision, Pace pace, Done done);
  /// Callers that wait, now or later, are told `stopped`.
  void stop() { is_stopping_ = true; }

 private:
  [[nodiscard]] raftkit::Result<std::uint32_t> compute(std::shared_ptr<const View> view,
                                                       std::int64_t revision,
                                                       Pace pace) const;

  std::atomic<bool> is_stopping_ = false;
  std::atomic<int> waiting_ = 0;  // callers, with the one who is served
  platform::ThreadPool pool_{"kvstore-hash"};
};

}  // namespace kvstore::mvcc
