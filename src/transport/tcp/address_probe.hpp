// A repeated check whether a peer answers at its recorded URLs.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "transport/tcp/tcp_context.hpp"

namespace raftkit::transport {

/// Runs while a peer is connected at a URL that the membership does not record. The peer is known
/// to run then, so a failure says something about its address. Each round shakes hands at the
/// recorded URLs in turn; rounds are TcpTransportOptions::backoff_max apart.
///
/// Owner: the executor.
class AddressProbe : public std::enable_shared_from_this<AddressProbe> {
 public:
  /// Never called from inside start(), and not after cancel().
  struct Callbacks {
    /// The peer answered at this URL, and has closed our other connection for it. The probe ends.
    std::function<void(const std::string&)> answered;
    /// No URL answered; the argument counts such rounds from 1.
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
