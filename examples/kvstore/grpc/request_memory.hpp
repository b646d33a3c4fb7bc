// The limit on the memory that the requests of all clients hold.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/any_io_executor.hpp>

#include "grpc/status.hpp"
#include "platform/memory_pool.hpp"

namespace kvstore {

/// A client may send this much of a request without asking. It is HTTP/2's initial window.
inline constexpr std::size_t kUnaskedBytes = 65'535;

/// A larger request waits for its size in `large`, and flow control holds its client back. What
/// arrives unasked cannot wait, and is refused beyond a limit.
///
/// A *stranger* is a connection that has not shown a valid identity, although it needs one.
/// Strangers share a small pool, so that they cannot take memory from the others.
struct RequestMemory {
  struct Pool {
    std::size_t limit_bytes;
    std::atomic<std::size_t> used_bytes = 0;
  };
  /// What a request shows. Both may be empty.
  struct Credentials {
    std::string_view token;
    std::string_view certificate_name;
  };

  std::shared_ptr<platform::MemoryPool> large = platform::MemoryPool::make(std::size_t{512} << 20);
  /// For reading and writing in large batches. A connection that gets none uses small ones.
  std::shared_ptr<platform::MemoryPool> buffers =
      platform::MemoryPool::make(std::size_t{256} << 20);
  Pool of_known{std::size_t{512} << 20};
  Pool of_strangers{std::size_t{16} << 20};
  /// Called on the connections' thread.
  std::function<bool(const Credentials&)> knows = [](const Credentials&) { return true; };
  /// Called on the connections' thread when a request is refused.
  std::function<void()> on_refusal = [] {};
};

/// What the requests of one connection share. Owner: the connection's thread.
struct MemoryAccount {
  std::shared_ptr<RequestMemory> memory;
  bool is_known = false;
  /// Whether the memory that is budgeted for a connection covers the beginning of one request.
  bool is_connection = false;
  std::atomic<std::size_t> counted_requests = 0;

  [[nodiscard]] static std::shared_ptr<MemoryAccount> open(std::shared_ptr<RequestMemory> memory) {
    auto account = std::make_shared<MemoryAccount>();
    account->memory = std::move(memory);
    return account;
  }
  [[nodiscard]] static std::shared_ptr<MemoryAccount> of_connection(
      std::shared_ptr<RequestMemory> memory) {
    auto account = open(std::move(memory));
    account->is_connection = true;
    return account;
  }
  void show(const RequestMemory::Credentials& credentials) {
    is_known = is_known || memory->knows(credentials);
  }
};

/// The memory of one request. It counts until this object is destroyed, which may be long after the
/// client has gone. Owner: the connection's thread; any thread may destroy it.
class HeldMemory {
 public:
  explicit HeldMemory(std::shared_ptr<MemoryAccount> account) : account_(std::move(account)) {}
  HeldMemory(const HeldMemory&) = delete;
  HeldMemory& operator=(const HeldMemory&) = delete;
  HeldMemory(HeldMemory&&) = delete;
  HeldMemory& operator=(HeldMemory&&) = delete;
  ~HeldMemory() { release(); }

  /// Returns false if the request has grown beyond the limit, and must be refused. Small requests
  /// always fit, except that a stranger may have only a few, so logins and probes get through.
  [[nodiscard]] bool resize(std::size_t bytes);
  void release();

  [[nodiscard]] MemoryAccount& account() const { return *account_; }
  /// Reports that the request is refused, and returns the status for that.
  [[nodiscard]] Status refuse() const;

 private:
  const std::shared_ptr<MemoryAccount> account_;
  RequestMemory::Pool* pool_ = nullptr;
  std::size_t bytes_ = 0;
};

/// The place of one connection in the queue for RequestMemory::large. A connection has only one, so
/// that connections take turns. Owner: the connection's thread.
class MemoryTurn {
 public:
  MemoryTurn(std::shared_ptr<platform::MemoryPool> pool, boost::asio::any_io_executor executor)
      : pool_(std::move(pool)), executor_(std::move(executor)) {}

  /// Returns null if the request must wait. `on_turn` is then called on the executor, unless this
  /// object is gone by then. It should call take() again, or the turn passes.
  [[nodiscard]] platform::Reservation take(std::size_t bytes, std::function<void()> on_turn);

 private:
  struct State {
    std::function<void()> on_turn;  ///< set while the connection waits
    platform::Reservation granted;
  };

  const std::shared_ptr<platform::MemoryPool> pool_;
  const boost::asio::any_io_executor executor_;
  std::shared_ptr<State> state_;
};

/// While others wait for the memory of its request, a client must move this much between two
/// reminders of the pool.
inline constexpr std::size_t kLeastProgressBytes = 4096;

}  // namespace kvstore
