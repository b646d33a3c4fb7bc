// A repeated check whether a peer answers at its recorded URLs.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "transport/tcp/tcp_context.hpp"

namespace raftkit::transport {

/// Runs while a peer is connected at a URL that the membership does not record. The peer is then
/// known to be up, so a failed probe points to a wrong address. Each round tries a handshake at
/// each recorded URL in turn. Rounds are TcpTransportOptions::backoff_max apart.
///
/// Owner: the executor.
class AddressProbe : public std::enable_shared_from_this<AddressProbe> {
 public:
  /// The callbacks are never called from inside start() or after cancel().
  struct Callbacks {
    /// The peer answered at this URL and has therefore closed this node's other connection to it.
    /// The probe stops.
    std::function<void(const std::string&)> answered;
    /// No URL answered in this round. The argument is the number of failed rounds so far.
    std::function<void(std::size_t)> round_failed;
  };

  AddressProbe(TcpContextPtr context, PeerAddress address, Callbacks callbacks);

  void start();
  void cancel();

  [[nodiscard]] const PeerAddress& address() const { return address_; }

 private:
  void begin_round_after(std::chrono::milliseconds pause);
  /// Tries the URLs from this position on.
  void try_from(std::size_t position);

  TcpContextPtr context_;
  PeerAddress address_;
  Callbacks callbacks_;
  asio::steady_timer timer_;
  std::shared_ptr<HttpCall> call_;
  std::size_t failed_rounds_ = 0;
  bool is_cancelled_ = false;
};

}  // namespace raftkit::transport
