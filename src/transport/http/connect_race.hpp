// A connection to whichever address of a host answers first.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "transport/asio.hpp"

namespace raftkit::transport {

/// The order in which they are tried: as given, but both families in turn, so that a host is
/// reached soon when one of them leads nowhere. [RFC 8305, section 4]
[[nodiscard]] std::vector<tcp::endpoint> in_turn(const std::vector<asio::ip::address>& addresses,
                                                 std::uint16_t port);

/// Tries one address after the other: the next as soon as one fails, or has not answered for a
/// while, without giving that one up. Owner: the executor.
class ConnectRace : public std::enable_shared_from_this<ConnectRace> {
 public:
  /// The first connection that stands; or, when all have failed, why: connection_refused if any
  /// address answered so, since then the host is there.
  using OnEnd = std::function<void(const boost::system::error_code&, tcp::socket)>;

  /// How long an address may keep the next one waiting. [RFC 8305, section 5]
  static constexpr std::chrono::milliseconds kHeadStart{250};

  /// `endpoints`: at least one.
  ConnectRace(asio::any_io_executor executor,
              std::vector<tcp::endpoint> endpoints,
              std::chrono::milliseconds head_start = kHeadStart);

  /// `on_end` is called once, not from inside this call, unless cancel() comes first.
  void start(OnEnd on_end);
  void cancel();

 private:
  void begin_next();
  void on_failed(const boost::system::error_code& why);
  void end(const boost::system::error_code& ec, tcp::socket socket);

  asio::any_io_executor executor_;
  std::vector<tcp::endpoint> endpoints_;
  std::chrono::milliseconds head_start_;
  std::deque<tcp::socket> sockets_;  ///< of the attempts that were begun, in order
  std::size_t failures_ = 0;
  boost::system::error_code why_;  ///< of the failures, the one to report
  asio::steady_timer timer_;
  OnEnd on_end_;  ///< empty: over
};

}  // namespace raftkit::transport
