// A background worker that computes history hashes without blocking readers or writers.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>

#include "mvcc/hash/history_hash.hpp"
#include "platform/thread_pool.hpp"

namespace kvstore::mvcc {

/// Computes one HistoryHash at a time, on its own thread. Thread-safe.
class Hasher {
 public:
  enum class Pace : std::uint8_t {
    full,    ///< no pauses, for a caller that is waiting
    gentle,  ///< sleeps nine times as long as it reads, unless another request is queued
  };
  using Done = std::function<void(const raftkit::Result<std::uint32_t>&)>;

  Hasher() = default;
  Hasher(const Hasher&) = delete;
  Hasher& operator=(const Hasher&) = delete;
  Hasher(Hasher&&) = delete;
  Hasher& operator=(Hasher&&) = delete;
  ~Hasher();  // joins the thread; pending requests fail with `stopped`

  /// Queues a request and calls `done` once, on any thread. HistoryHash describes `revision`.
  /// Errors: io_error, corrupt_data, stopped, overloaded (too many requests are pending).
  void start(std::shared_ptr<const View> view, std::int64_t revision, Pace pace, Done done);
  /// Makes pending and future requests fail with `stopped`.
  void stop() { is_stopping_ = true; }

 private:
  [[nodiscard]] raftkit::Result<std::uint32_t> compute(std::shared_ptr<const View> view,
                                                       std::int64_t revision,
                                                       Pace pace) const;

  std::atomic<bool> is_stopping_ = false;
  std::atomic<int> waiting_ = 0;  // pending requests, including the running one
  platform::ThreadPool pool_{"kvstore-hash"};
};

}  // namespace kvstore::mvcc
