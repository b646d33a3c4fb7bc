// The threads that read the store for clients.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12
#include <vector>

#include "raftkit/error.hpp"

#include "platform/thread_pool.hpp"

namespace kvstore {

/// Runs reads on threads of its own, since any read may have to wait for the disk, and bounds the
/// memory of answers that clients do not take: while there is too much of it, the next large reads
/// wait, and answers that are past their deadline are dropped to make room for them.
///
/// Who a client is, is the caller's choice: whatever names a connection. Thread-safe.
class Readers : public std::enable_shared_from_this<Readers> {
 public:
  struct Limits {
    std::size_t threads = 2;  ///< for each kind of read
    /// Of answers that wait for all clients; above it large ranges wait.
    std::size_t held_bytes = std::size_t{256} << 20;
    /// Of answers that wait for one client; above it nothing is read for that one.
    std::size_t held_bytes_per_client = std::size_t{64} << 20;
    std::size_t max_waiting = 100'000;  ///< reads of clients; more are refused
    /// The deadline of an answer: this time, and a second more for each `bytes_per_second`.
    std::chrono::seconds time_to_take{5};
    std::size_t bytes_per_second = std::size_t{16} << 20;
  };
  /// Each kind has its own threads, so that a key need not wait for another client's range, nor
  /// a watcher that needs the history.
  enum class Kind { key, range, history };
  /// Called once: without an error on one of the threads, and may read then; or at once, with
  /// `overloaded`; or with `timed_out` if it is given up; or when everything ends, with `stopped`.
  using Read = std::function<void(raftkit::error_code)>;
  /// What else a caller can say about its read. Each may be empty.
  struct Hooks {
    /// Whether the client has stopped waiting. Called with a mutex held: it must only read a flag.
    std::function<bool()> is_given_up;
    /// Called on one of the threads if a range would have to wait for room. Returns true if the
    /// answer was small and has been given; then Read is not called.
    std::function<bool()> answer_if_small;
  };
  /// When an answer is due, and a number that makes it unique.
  using Deadline = std::pair<std::chrono::nanoseconds, std::uint64_t>;

  /// Counts an answer until it is destroyed. May outlive the readers.
  class Held {
   public:
    Held(std::weak_ptr<Readers> readers, std::string client, std::size_t bytes, Deadline deadline);
    Held(const Held&) = delete;
    Held& operator=(const Held&) = delete;
    Held(Held&&) = delete;
    Held& operator=(Held&&) = delete;
    ~Held();

   private:
    std::weak_ptr<Readers> readers_;
    std::string client_;
    std::size_t bytes_;
    Deadline deadline_;
  };

  explicit Readers(const Limits& limits);
  Readers(const Readers&) = delete;
  Readers& operator=(const Readers&) = delete;
  Readers(Readers&&) = delete;
  Readers& operator=(Readers&&) = delete;
  ~Readers();

  void async_read(Kind kind, const std::string& client, Read read, Hooks hooks = {});
  /// The server's own work. It goes ahead of clients' reads and no limit applies to it, so the only
  /// error is `stopped`. The caller bounds how many there are.
  void async_read_for_server(Kind kind, Read read);
  /// To be kept with an answer for as long as it takes memory. If the answer is past its deadline
  /// while ranges wait for room, it stops counting for all clients and tick() calls `drop`, which
  /// should end its call.
  [[nodiscard]] std::unique_ptr<Held> hold(const std::string& client,
                                           std::size_t bytes,
                                           std::function<void()> drop = {});
  /// To be called once a second or more often: enforces the deadlines, and removes the reads that
  /// clients have given up.
  void tick(std::chrono::steady_clock::time_point now);
  /// Reads that wait are answered with `stopped`, later ones too; those under way go on.
  void stop();
  /// After stop(): waits for those that are under way.
  void join();

 private:
  struct Waiting {
    std::string client;
    Read read;
    Hooks hooks = {};
  };
  struct Next {
    Waiting waiting;
    bool must_be_small = false;
  };
  struct Holder {
    std::size_t bytes = 0;
    std::function<void()> drop;
  };
  struct Lane {
    Lane(const char* name, std::size_t threads) : pool(name, threads), idle_threads(threads) {}

    platform::ThreadPool pool;
    std::size_t idle_threads;
    std::deque<Read> of_server;
    std::deque<Waiting> queue;
    std::deque<Waiting> waiting_for_memory;  // ranges that wait until less is held
  };
  struct Client {
    std::size_t held_bytes = 0;
    std::deque<std::pair<Lane*, Waiting>> parked;  // until it has taken something
  };

  void work(Lane& lane);
  void answer_or_wait_for_memory(Waiting range);
  [[nodiscard]] Lane& lane_of(Kind kind);
  // With the mutex held:
  [[nodiscard]] bool has_memory(const Lane& lane) const;
  [[nodiscard]] std::optional<Next> take_next(Lane& lane);
  void wake(Lane& lane);
  /// Takes the reads of clients that `is_chosen` out of all queues.
  [[nodiscard]] std::vector<Read> take_out(const std::function<bool(const Waiting&)>& is_chosen);
  [[nodiscard]] std::vector<Holder> take_overdue();

  void release(const std::string& client, std::size_t bytes, const Deadline& deadline);

  const Limits limits_;
  std::mutex mutex_;  // guards everything below but the pools
  bool is_stopped_ = false;
  std::size_t waiting_ = 0;
  std::size_t held_bytes_ = 0;  // of holders_
  std::map<Deadline, Holder> holders_;
  std::uint64_t holds_ = 0;
  std::chrono::nanoseconds elapsed_ = {};  // between the first tick and the last
  std::optional<std::chrono::steady_clock::time_point> last_tick_;
  std::size_t released_bytes_ = 0;         // since memory was given back to the system
  std::map<std::string, Client> clients_;  // for which something is held
  Lane keys_;
  Lane ranges_;
  Lane history_{"kvstore-history", 1};
};

}  // namespace kvstore
