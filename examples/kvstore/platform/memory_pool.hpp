// A share of the memory that is handed out in the order of asking.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

namespace kvstore::platform {

/// It only counts bytes; the callers allocate them. Thread-safe.
class MemoryPool : public std::enable_shared_from_this<MemoryPool> {
 public:
  /// While others wait, each holder is reminded at this interval.
  static constexpr std::chrono::seconds kPatience{5};

  /// Counts its bytes until it is destroyed. Thread-safe.
  class Held : public std::enable_shared_from_this<Held> {
   public:
    /// Use the pool's functions instead.
    Held(std::shared_ptr<MemoryPool> pool, std::size_t bytes)
        : pool_(std::move(pool)), bytes_(bytes) {}
    Held(const Held&) = delete;
    Held& operator=(const Held&) = delete;
    Held(Held&&) = delete;
    Held& operator=(Held&&) = delete;
    ~Held();

    [[nodiscard]] std::size_t bytes() const;
    /// Succeeds even beyond the limit.
    void resize(std::size_t bytes);
    /// Makes tick() call `remind` whenever others have waited for kPatience. The holder should then
    /// free the memory unless its client makes progress. An empty function ends the reminders.
    void on_contention(std::function<void()> remind);

   private:
    friend class MemoryPool;

    const std::shared_ptr<MemoryPool> pool_;
    // The pool's mutex guards these.
    std::size_t bytes_;
    std::function<void()> remind_;
  };
  using Reservation = std::shared_ptr<Held>;

  [[nodiscard]] static std::shared_ptr<MemoryPool> make(std::size_t limit_bytes) {
    return std::make_shared<MemoryPool>(limit_bytes);
  }
  explicit MemoryPool(std::size_t limit_bytes) : limit_bytes_(limit_bytes) {}

  /// Returns null if others wait, or if fewer than `spare_bytes` would be left.
  [[nodiscard]] Reservation try_take(std::size_t bytes, std::size_t spare_bytes = 0);
  /// For memory that is allocated already. It succeeds even beyond the limit.
  [[nodiscard]] Reservation take(std::size_t bytes);
  /// Calls `then` when all who asked earlier are served and `bytes` are free, within this call or
  /// on the thread that frees them. More than the limit is granted when nothing else is held.
  /// tick() calls `then` with null instead once `is_given_up` returns true. That function is called
  /// with a mutex held, so it must only read a flag.
  void async_take(std::size_t bytes,
                  std::function<void(Reservation)> then,
                  std::function<bool()> is_given_up = {});
  /// Must be called at least once a second.
  void tick(std::chrono::steady_clock::time_point now);
  /// No caller waits for memory after this call, so that the server can shut down.
  void stop();

  [[nodiscard]] std::size_t limit_bytes() const { return limit_bytes_; }
  [[nodiscard]] std::size_t used_bytes() const;
  [[nodiscard]] std::size_t waiting() const;
  /// Returns the most that was in use since the last call.
  [[nodiscard]] std::size_t take_peak_bytes();

 private:
  struct Waiter {
    std::size_t bytes = 0;
    std::function<void(Reservation)> then;
    std::function<bool()> is_given_up;
  };

  void drop_given_up();
  /// Requires the mutex.
  [[nodiscard]] Reservation grant(std::size_t bytes);
  /// Unlocks the mutex.
  void serve_waiters(std::unique_lock<std::mutex>& lock);

  const std::size_t limit_bytes_;
  mutable std::mutex mutex_;  // guards everything below
  std::size_t used_bytes_ = 0;
  std::size_t peak_bytes_ = 0;
  std::deque<Waiter> waiters_;
  std::map<Held*, std::chrono::nanoseconds> reminded_at_;
  std::chrono::nanoseconds contended_ = {};  // the total time in which someone has waited
  std::optional<std::chrono::steady_clock::time_point> last_tick_;
  bool is_stopped_ = false;
};

using Reservation = MemoryPool::Reservation;

}  // namespace kvstore::platform
