// The thread pools that read the store for clients, and the memory of their responses.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio
#include <vector>

#include "raftkit/error.hpp"

#include "platform/memory_pool.hpp"
#include "platform/thread_pool.hpp"

namespace kvstore {

/// Runs reads on its own threads, because any read may wait for the disk. Clients take turns. The
/// caller chooses the string that identifies a client, usually the name of a connection.
/// Thread-safe.
class Readers {
 public:
  /// A call may always hold this much of its response. The number of calls bounds the sum.
  static constexpr std::size_t kSmallBytes = std::size_t{4} << 10;

  struct Limits {
    std::size_t threads = 2;            ///< For keys, and for ranges.
    std::size_t max_waiting = 100'000;  ///< The most queued reads of each kind. More are refused.
    std::size_t piece_bytes = std::size_t{256} << 20;  ///< See room_for_piece().
    std::size_t whole_bytes = std::size_t{1} << 30;    ///< See whole_memory().
  };
  /// Each kind has its own threads and its own queue, so that cheap work never waits for expensive
  /// work. rpc/kv/scan.hpp sorts a client's reads into the first four.
  enum class Kind : std::uint8_t {
    key,
    lookup,   ///< a few keys
    page,     ///< some thousand keys
    range,    ///< any number of keys
    history,  ///< events for watchers that are behind
    write,    ///< the checks before a write or a renewal, and the decoding of a large result
  };
  /// Work that a call has been accepted for is never refused because the queue is full.
  enum class Admission : std::uint8_t { unless_full, always };
  /// Called once. Without an error it runs on a reader thread and may read the store. Errors:
  /// overloaded (at once), timed_out if the client has given up, stopped at shutdown.
  using Read = std::function<void(raftkit::error_code)>;
  /// Whether the client has stopped waiting. Called with a mutex held: it must only read a flag.
  using IsGivenUp = std::function<bool()>;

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
                  Admission admission = Admission::unless_full);
  /// Queues a read of the server itself. It runs before the clients' reads and no limit applies to
  /// it, so the only error is `stopped`. The caller bounds the number of such reads.
  void async_read_for_server(Kind kind, Read read);

  /// Returns memory for a piece of a response that has `held_bytes` in memory already, or null. The
  /// more a response holds, the more it must leave free, so large ones cannot crowd out small ones.
  /// A response never waits for this memory. Without it, it goes on in pieces of kSmallBytes.
  [[nodiscard]] platform::Reservation room_for_piece(std::size_t bytes, std::size_t held_bytes = 0);
  /// The memory for what cannot be divided into pieces: keys that are sorted, and messages that are
  /// built whole. Reads wait for it.
  [[nodiscard]] platform::MemoryPool& whole_memory() const { return *whole_; }

  /// Returns the number of pages and ranges that are queued or wait for memory.
  [[nodiscard]] std::size_t waiting_scans() const;
  /// Returns the memory of the responses that are being built or are unread.
  [[nodiscard]] std::size_t used_bytes() const;

  /// To be called once a second or more often, on the thread of the calls. It takes memory back
  /// from clients that do not read, and removes the reads that clients have given up.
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
  struct Lane {
    using Queues = std::map<std::string, std::list<Waiting>>;

    Lane(const char* name, std::size_t threads) : pool(name, threads), idle_threads(threads) {}

    platform::ThreadPool pool;
    std::size_t idle_threads;
    std::list<Read> of_server;
    Queues queues;                      // by client; none is empty
    std::list<Queues::iterator> turns;  // has each queue once
    std::size_t waiting = 0;            // in the queues
  };

  void work(Lane& lane);
  [[nodiscard]] Lane& lane_of(Kind kind) { return lanes_.at(static_cast<std::size_t>(kind)); }
  // With the mutex held:
  [[nodiscard]] static Read take_next(Lane& lane);
  void wake(Lane& lane);
  /// Removes the client reads for which `is_chosen` is true from all queues, and returns them.
  [[nodiscard]] std::vector<Read> take_out(const std::function<bool(const Waiting&)>& is_chosen);
  void maybe_trim_heap();

  const std::size_t max_waiting_;
  const std::shared_ptr<platform::MemoryPool> pieces_;
  const std::shared_ptr<platform::MemoryPool> whole_;
  mutable std::mutex mutex_;  // guards everything below but the thread pools
  bool is_stopped_ = false;
  std::optional<std::chrono::steady_clock::time_point> last_tick_;
  std::size_t peak_bytes_ = 0;  // since memory was last returned to the system
  std::array<Lane, 6> lanes_;   // in the order of Kind
};

}  // namespace kvstore
