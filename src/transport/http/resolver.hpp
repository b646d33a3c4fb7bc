// From host names to addresses.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "raftkit/tcp_transport.hpp"

#include "transport/asio.hpp"

namespace raftkit::transport {

using Addresses = std::vector<asio::ip::address>;

/// Looks each name up on a thread of its own, because a name server that does not answer keeps its
/// caller for many seconds and cannot be interrupted. Nothing waits for such a thread, neither who
/// asked nor the end of the executor's context. A name that was found once is answered at once with
/// what was found last, while it is looked up again. Owner: the executor.
class Resolver {
 public:
  using OnResolved = std::function<void(const Result<Addresses>&)>;
  /// Let go of it to hear no answer.
  using Query = std::shared_ptr<const OnResolved>;

  /// More names than this are not looked up, or remembered, at a time.
  static constexpr std::size_t kMaxNames = 64;

  /// `look_up` empty: the system's.
  Resolver(asio::any_io_executor executor, NameLookup look_up);
  ~Resolver() { close(); }
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;
  Resolver(Resolver&&) = delete;
  Resolver& operator=(Resolver&&) = delete;

  /// `on_resolved` is called once, not from inside this call, with at least one address or an
  /// error: peer_unreachable, saying why · overloaded: no thread can be had, or too many names.
  [[nodiscard]] Query resolve(const std::string& host, OnResolved on_resolved);

  /// No query is answered any more, and no thread uses the executor.
  void close();

 private:
  struct Name {
    Addresses last_found;
    bool is_looked_up = false;  ///< a thread is at it
    std::vector<std::weak_ptr<const OnResolved>> waiting;
  };
  struct Desk;

  [[nodiscard]] Result<void> look_up(const std::string& host);
  void on_found(const std::string& host, const Result<Addresses>& found);
  Query answer_later(OnResolved on_resolved, Result<Addresses> answer);

  NameLookup look_up_;
  std::map<std::string, Name> names_;
  std::shared_ptr<Desk> desk_;
};

}  // namespace raftkit::transport
