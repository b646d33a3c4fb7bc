// One peer that messages go to over TCP.
#pragma once

#include <functional>
#include <memory>

#include "transport/http/handshake.hpp"
#include "transport/http/http_call.hpp"
#include "transport/peer/exchange_queue.hpp"
#include "transport/peer/peer_driver.hpp"
#include "transport/tcp/address_probe.hpp"
#include "transport/tcp/outbound_stream.hpp"
#include "transport/tcp/tcp_context.hpp"

namespace raftkit::transport {

/// Owner: the executor.
class TcpPeer final : public PeerDriver, public OutboundStream::Owner {
 public:
  /// `calls_us` returns whether the peer has a connection to this node.
  TcpPeer(TcpContextPtr context, PeerAddress address, std::function<bool()> calls_us);

  /// Whether requests and replies can be sent now. Errors: peer_unreachable.
  [[nodiscard]] Result<void> takes_exchanges() const;
  /// Errors: the same · overloaded · message_too_large.
  [[nodiscard]] Result<void> send_exchange(wire::Exchange exchange);

 private:
  void call(const std::string& url) override;
  void hang_up() override;
  void push() override;
  void on_link_changed() override;
  void on_closed() override { directions_timer_.cancel(); }

  [[nodiscard]] std::optional<Envelope> next(MessageClass message_class) override;
  [[nodiscard]] std::optional<wire::Notices> next_notices() override;
  [[nodiscard]] std::optional<wire::Exchange> next_exchange() override { return exchanges_.pop(); }
  void on_refused(Error error) override;
  void on_drained() override;
  void on_broken(Error error) override;

  void on_answer(const Hello& hello, HttpExchange exchange);
  void watch_directions();
  void report_one_way();
  void end_probe();
  void on_address_answered(const std::string& url);
  void on_address_failed(std::size_t rounds);

  TcpContextPtr tcp_;
  std::shared_ptr<HttpCall> call_;
  std::shared_ptr<OutboundStream> stream_;
  std::shared_ptr<AddressProbe> probe_;  ///< while the stream is not at the recorded address
  PeerProgram program_;                  ///< at the other end of the stream
  ExchangeQueue exchanges_;              ///< for the stream, and dropped with it
  std::function<bool()> calls_us_;
  asio::steady_timer directions_timer_;
  bool is_watching_ = false;
  unsigned one_way_checks_ = 0;  ///< in a row
  bool has_complained_ = false;  ///< that only one direction works
};

}  // namespace raftkit::transport
