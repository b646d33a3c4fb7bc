// The thread pools that read the store for clients.
#pragma once

#include <array>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <list>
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

/// Runs reads on its own threads, because any read may wait for the disk. Clients take turns. It
/// also bounds the memory of responses. Above a limit, pages and ranges wait, and unread responses
/// that are past their deadline are dropped to free memory for them.
///
/// The caller chooses the string that identifies a client, usually the name of a connection.
/// Thread-safe.
class Readers : public std::enable_shared_from_this<Readers> {
 public:
  static constexpr std::size_t kUnlimited = std::numeric_limits<std::size_t>::max();
  /// Responses up to this size never wait. The number of calls on a connection bounds them.
  static constexpr std::size_t kSmallBytes = std::size_t{16} << 10;
  static constexpr std::size_t kPageBytes = std::size_t{2} << 20;

  struct Limits {
    std::size_t threads = 2;  ///< For keys, and for ranges.
    /// The limit on the unread responses of all clients. Above it, ranges wait.
    std::size_t held_bytes = std::size_t{256} << 20;
    /// The limit on the unread responses of one client. Above it, its pages and ranges wait.
    std::size_t held_bytes_per_client = std::size_t{64} << 20;
    std::size_t max_waiting = 100'000;  ///< The most queued reads of each kind. More are refused.
    /// A client must read a response within this time, plus one second for each `bytes_per_second`.
    std::chrono::seconds time_to_take{5};
    std::size_t bytes_per_second = std::size_t{16} << 20;
    /// The limit on the unread responses of at most kPageBytes. Above it, pages wait.
    std::size_t held_page_bytes = kUnlimited;
    std::size_t response_bytes = kUnlimited;  ///< The limit on the memory of one response.
    /// The limit on the ranges that are being built, without the oldest one.
    std::size_t building_bytes = kUnlimited;
  };
  /// Each kind has its own threads and its own queue, so that cheap work never waits for expensive
  /// work. rpc/kv/scan.hpp sorts a client's reads into the first four.
  enum class Kind : std::uint8_t {
    key,
    lookup,   ///< a few keys
    page,     ///< some thousand keys
    range,    ///< any number of keys
    history,  ///< events for watchers that are behind
    write,    ///< the checks before a write or a renewal
    result,   ///< the large response to a write
  };
  /// The reads that measure the response to a write alternate with all others of their kind.
  enum class Purpose : std::uint8_t { read, write };
  /// Called once. Without an error it runs on a reader thread and may read the store. Errors:
  /// overloaded (at once), timed_out if the client has given up, stopped at shutdown.
  using Read = std::function<void(raftkit::error_code)>;
  /// Whether the client has stopped waiting. Called with a mutex held: it must only read a flag.
  using IsGivenUp = std::function<bool()>;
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

  /// Accounts for the response of a range while a reader builds it. The oldest one waits only for
  /// finished responses, so half-built ones cannot block each other.
  class Building {
   public:
    explicit Building(Readers& readers);
    Building(const Building&) = delete;
    Building& operator=(const Building&) = delete;
    Building(Building&&) = delete;
    Building& operator=(Building&&) = delete;
    ~Building();

    /// Blocks until the response may have `bytes`. Errors: timed_out, stopped.
    [[nodiscard]] raftkit::error_code resize(std::size_t bytes, const IsGivenUp& is_given_up);

   private:
    [[nodiscard]] bool may_grow_to(std::size_t bytes) const;

    Readers& readers_;
    std::list<std::size_t>::iterator bytes_;
  };

  explicit Readers(const Limits& limits);
  Readers(const Readers&) = delete;
  Readers& operator=(const Readers&) = delete;
  Readers(Readers&&) = delete;
  Readers& operator=(Readers&&) = delete;
  ~Readers();

  void async_read(Kind kind,
                  const std::string& client,
                  Read read,
                  IsGivenUp is_given_up = {},
                  Purpose purpose = Purpose::read);
  /// Queues a read of the server itself. It runs before the clients' reads and no limit applies to
  /// it, so the only error is `stopped`. The caller bounds the number of such reads.
  void async_read_for_server(Kind kind, Read read);
  /// Accounts for a response. The caller keeps the result for as long as the response uses memory.
  /// If the response is past its deadline while reads wait for memory, it no longer counts against
  /// the limits for all clients, and tick() calls `drop`, which should abort its call.
  [[nodiscard]] std::unique_ptr<Held> hold(const std::string& client,
                                           std::size_t bytes,
                                           std::function<void()> drop = {});
  /// Returns whether the client may get a response above kSmallBytes without queueing as a page.
  [[nodiscard]] bool has_room(const std::string& client) const;

  [[nodiscard]] const Limits& limits() const { return limits_; }
  /// Returns the number of pages and ranges that are queued.
  [[nodiscard]] std::size_t waiting_scans() const;
  /// Returns the memory of the responses that are being built or are unread.
  [[nodiscard]] std::size_t used_bytes() const;

  /// To be called once a second or more often: enforces the deadlines, and removes the reads that
  /// clients have given up.
  void tick(std::chrono::steady_clock::time_point now);
  /// Fails queued and future reads with `stopped`. Running reads continue.
  void stop();
  /// After stop(), waits for the running reads.
  void join();

 private:
  struct Waiting {
    Read read;
    IsGivenUp is_given_up;
  };
  struct Holder {
    std::size_t bytes = 0;
    std::function<void()> drop;
  };
  /// The clients' reads of one kind and purpose.
  struct Line {
    using Queues = std::map<std::string, std::list<Waiting>>;

    Queues queues;                      // by client; none is empty
    std::list<Queues::iterator> turns;  // has each queue once
    std::size_t waiting = 0;
  };
  struct Lane {
    Lane(const char* name, std::size_t threads) : pool(name, threads), idle_threads(threads) {}

    platform::ThreadPool pool;
    std::size_t idle_threads;
    std::list<Read> of_server;
    Line reads;
    Line writes;
    bool prefers_writes = true;
  };

  void work(Kind kind);
  [[nodiscard]] Lane& lane_of(Kind kind) { return lanes_.at(static_cast<std::size_t>(kind)); }
  [[nodiscard]] std::size_t waiting(Kind kind) const {
    const Lane& lane = lanes_.at(static_cast<std::size_t>(kind));
    return lane.reads.waiting + lane.writes.waiting;
  }
  // With the mutex held:
  [[nodiscard]] bool has_memory(Kind kind) const;
  [[nodiscard]] bool is_over_its_limit(const std::string& client) const;
  [[nodiscard]] Read take_next(Kind kind);
  [[nodiscard]] Read take_turn(Kind kind, Line& line) const;
  void wake(Kind kind);
  void wake_for_memory();
  /// Removes the client reads for which `is_chosen` is true from all queues, and returns them.
  [[nodiscard]] std::vector<Read> take_out(const std::function<bool(const Waiting&)>& is_chosen);
  [[nodiscard]] std::vector<Holder> take_overdue();
  void stop_counting(std::size_t bytes);
  void maybe_trim_heap();

  void release(const std::string& client, std::size_t bytes, const Deadline& deadline);

  const Limits limits_;
  mutable std::mutex mutex_;  // guards everything below but the pools
  std::condition_variable may_grow_;
  bool is_stopped_ = false;
  std::size_t held_bytes_ = 0;  // The total of holders_.
  std::size_t held_page_bytes_ = 0;
  std::map<Deadline, Holder> holders_;
  std::uint64_t holds_ = 0;
  std::list<std::size_t> building_;  // The bytes of each Building, the oldest first.
  std::size_t blocked_builders_ = 0;
  std::chrono::nanoseconds elapsed_ = {};  // between the first tick and the last
  std::optional<std::chrono::steady_clock::time_point> last_tick_;
  std::size_t released_bytes_ = 0;  // Since memory was last returned to the system.
  bool has_trimmed_since_tick_ = false;
  std::map<std::string, std::size_t> clients_;  // The unread bytes of the clients that have any.
  std::array<Lane, 7> lanes_;                   // in the order of Kind
};

}  // namespace kvstore
