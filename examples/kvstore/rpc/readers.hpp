// The thread pools that read the store for clients.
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

/// Runs reads on its own threads, because any read may wait for the disk. It also bounds the memory
/// of responses that clients have not read. Above the limit, large reads wait, and responses that
/// are past their deadline are dropped to free memory for them.
///
/// The caller chooses the string that identifies a client, usually the name of a connection.
/// Thread-safe.
class Readers : public std::enable_shared_from_this<Readers> {
 public:
  struct Limits {
    std::size_t threads = 2;  ///< For each kind of read.
    /// The limit on the unread responses of all clients. Above it, large ranges wait.
    std::size_t held_bytes = std::size_t{256} << 20;
    /// The limit on the unread responses of one client. Above it, all reads of that client wait.
    std::size_t held_bytes_per_client = std::size_t{64} << 20;
    std::size_t max_waiting = 100'000;  ///< The most queued client reads. More are refused.
    /// A client must read a response within this time, plus one second for each `bytes_per_second`.
    std::chrono::seconds time_to_take{5};
    std::size_t bytes_per_second = std::size_t{16} << 20;
  };
  /// Each kind has its own threads, so that a read of one key does not wait for another client's
  /// range or for a watcher that reads history.
  enum class Kind { key, range, history };
  /// Called once. Without an error it runs on a reader thread and may read the store. Errors:
  /// overloaded (at once), timed_out if the client has given up, stopped at shutdown.
  using Read = std::function<void(raftkit::error_code)>;
  /// Optional callbacks for a read. Each may be empty.
  struct Hooks {
    /// Whether the client has stopped waiting. Called with a mutex held: it must only read a flag.
    std::function<bool()> is_given_up;
    /// Called on a reader thread if a range would have to wait for memory. Returns true if the
    /// response was small and has been sent. Read is then not called.
    std::function<bool()> answer_if_small;
  };
  /// The time by which a response must be read, and a number that makes the pair unique.
  using Deadline = std::pair<std::chrono::nanoseconds, std::uint64_t>;

  /// Accounts for the memory of one response until it is destroyed. It may outlive the Readers.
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
  /// Queues a read of the server itself. It runs before the clients' reads and no limit applies to
  /// it, so the only error is `stopped`. The caller bounds the number of such reads.
  void async_read_for_server(Kind kind, Read read);
  /// Accounts for a response. The caller keeps the result for as long as the response uses memory.
  /// If the response is past its deadline while ranges wait for memory, it no longer counts against
  /// the limit for all clients, and tick() calls `drop`, which should abort its call.
  [[nodiscard]] std::unique_ptr<Held> hold(const std::string& client,
                                           std::size_t bytes,
                                           std::function<void()> drop = {});
  /// To be called once a second or more often: enforces the deadlines, and removes the reads that
  /// clients have given up.
  void tick(std::chrono::steady_clock::time_point now);
  /// Fails queued and future reads with `stopped`. Running reads continue.
  void stop();
  /// After stop(), waits for the running reads.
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
    std::deque<Waiting> waiting_for_memory;  // Ranges that wait until less memory is held.
  };
  struct Client {
    std::size_t held_bytes = 0;
    // Reads that wait for the client to read a response.
    std::deque<std::pair<Lane*, Waiting>> parked;
  };

  void work(Lane& lane);
  void answer_or_wait_for_memory(Waiting range);
  [[nodiscard]] Lane& lane_of(Kind kind);
  // With the mutex held:
  [[nodiscard]] bool has_memory(const Lane& lane) const;
  [[nodiscard]] std::optional<Next> take_next(Lane& lane);
  void wake(Lane& lane);
  /// Removes the client reads for which `is_chosen` is true from all queues, and returns them.
  [[nodiscard]] std::vector<Read> take_out(const std::function<bool(const Waiting&)>& is_chosen);
  [[nodiscard]] std::vector<Holder> take_overdue();
  void maybe_trim_heap();

  void release(const std::string& client, std::size_t bytes, const Deadline& deadline);

  const Limits limits_;
  std::mutex mutex_;  // guards everything below but the pools
  bool is_stopped_ = false;
  std::size_t waiting_ = 0;
  std::size_t held_bytes_ = 0;  // The total of holders_.
  std::map<Deadline, Holder> holders_;
  std::uint64_t holds_ = 0;
  std::chrono::nanoseconds elapsed_ = {};  // between the first tick and the last
  std::optional<std::chrono::steady_clock::time_point> last_tick_;
  std::size_t released_bytes_ = 0;  // Since memory was last returned to the system.
  bool has_trimmed_since_tick_ = false;
  std::map<std::string, Client> clients_;  // The clients that have unread responses.
  Lane keys_;
  Lane ranges_;
  Lane history_{"kvstore-history", 1};
};

}  // namespace kvstore
