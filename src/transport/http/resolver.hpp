// An asynchronous DNS resolver with a cache.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "raftkit/tcp_transport.hpp"

#include "transport/asio.hpp"

namespace raftkit::transport {

using Addresses = std::vector<asio::ip::address>;

/// Resolves each host name on its own thread, because an unresponsive name server blocks the caller
/// for many seconds and cannot be interrupted. Neither the caller nor the shutdown of the
/// executor's context waits for such a thread. A name that was resolved before is answered from the
/// cache if its new lookup fails or is slow. Owner: the executor.
class Resolver {
 public:
  using OnResolved = std::function<void(const Result<Addresses>&)>;
  /// A handle for a pending lookup. Releasing it cancels the callback.
  using Query = std::shared_ptr<const OnResolved>;

  /// The maximum number of names that are cached or being resolved at one time.
  static constexpr std::size_t kMaxNames = 64;

  /// If `look_up` is empty, the system's resolver is used.
  Resolver(asio::any_io_executor executor, NameLookup look_up);
  ~Resolver() { close(); }
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;
  Resolver(Resolver&&) = delete;
  Resolver& operator=(Resolver&&) = delete;

  /// Calls `on_resolved` once, never from inside this call, with at least one address or an error.
  /// Errors: peer_unreachable if the lookup failed, with the reason; overloaded if no thread can be
  /// started or too many lookups are in progress.
  [[nodiscard]] Query resolve(const std::string& host, OnResolved on_resolved);

  /// Cancels all queries. After this call no lookup thread uses the executor.
  void close();

 private:
  struct Name {
    Addresses last_found;
    bool is_looked_up = false;  ///< a lookup thread is running
    std::vector<std::weak_ptr<const OnResolved>> waiting;
    std::shared_ptr<asio::steady_timer> patience;  ///< until the cache answers
  };
  /// A peer may have moved, and an attempt at its old address costs the whole dial timeout.
  static constexpr std::chrono::milliseconds kPatience{50};
  struct Desk;

  [[nodiscard]] Result<void> look_up(const std::string& host);
  void on_found(const std::string& host, const Result<Addresses>& found);
  /// Answers those that wait with the cached addresses, or with `found` if there are none.
  void answer(const std::string& host, Result<Addresses> found);
  Query answer_later(OnResolved on_resolved, Result<Addresses> answer);

  NameLookup look_up_;
  std::map<std::string, Name> names_;
  std::shared_ptr<Desk> desk_;
};

}  // namespace raftkit::transport
