// The limit on the memory that the requests of all clients hold.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "grpc/status.hpp"

namespace kvstore {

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

  Pool of_known{std::size_t{512} << 20};
  Pool of_strangers{std::size_t{16} << 20};
  /// Called on the connections' thread.
  std::function<bool(const Credentials&)> knows = [](const Credentials&) { return true; };
};

/// What the requests of one connection share. Owner: the connection's thread.
struct MemoryAccount {
  std::shared_ptr<RequestMemory> memory;
  bool is_known = false;

  [[nodiscard]] static std::shared_ptr<MemoryAccount> open(std::shared_ptr<RequestMemory> memory) {
    return std::make_shared<MemoryAccount>(MemoryAccount{std::move(memory)});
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
  [[nodiscard]] Status refusal() const;

 private:
  const std::shared_ptr<MemoryAccount> account_;
  RequestMemory::Pool* pool_ = nullptr;
  std::size_t bytes_ = 0;
};

}  // namespace kvstore
