// Happy Eyeballs: a connection attempt that races the addresses of a host.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "transport/asio.hpp"

namespace raftkit::transport {

/// Returns the endpoints in the order in which to try them. The given order is kept, but IPv4 and
/// IPv6 alternate, so that a broken address family causes little delay. [RFC 8305, section 4]
[[nodiscard]] std::vector<tcp::endpoint> in_turn(const std::vector<asio::ip::address>& addresses,
                                                 std::uint16_t port);

/// Connects to the first address that answers. The next attempt starts when the previous one fails
/// or has used up its head start. Earlier attempts keep running. Owner: the executor.
class ConnectRace : public std::enable_shared_from_this<ConnectRace> {
 public:
  /// Receives the first established connection, or an error if all attempts failed. The error is
  /// connection_refused if any address refused, because that shows that the host is up.
  using OnEnd = std::function<void(const boost::system::error_code&, tcp::socket)>;

  /// The time that one attempt gets before the next one starts. [RFC 8305, section 5]
  static constexpr std::chrono::milliseconds kHeadStart{250};

  /// `endpoints` must not be empty.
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
  std::deque<tcp::socket> sockets_;  ///< one per started attempt, in order
  std::size_t failures_ = 0;
  boost::system::error_code why_;  ///< the failure to report
  asio::steady_timer timer_;
  OnEnd on_end_;  ///< empty once the race has ended
};

}  // namespace raftkit::transport
