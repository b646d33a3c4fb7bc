// The driver of one outgoing peer: a PeerLink with a clock, a timer and a report handler.
#pragma once

#include <memory>
#include <string>

#include "transport/context.hpp"
#include "transport/peer/peer_link.hpp"

namespace raftkit::transport {

/// Does what the link wishes; how to connect and to write is up to the kind of transport.
/// Owner: the executor.
class PeerDriver : public std::enable_shared_from_this<PeerDriver> {
 public:
  PeerDriver(ContextPtr context,
             PeerAddress address,
             const PeerLinkOptions& options,
             std::uint64_t seed);
  virtual ~PeerDriver() = default;
  PeerDriver(const PeerDriver&) = delete;
  PeerDriver& operator=(const PeerDriver&) = delete;

  void start() { drive(); }
  void send(Envelope&& envelope) { link_.send(std::move(envelope)); }
  void send(wire::Notices notices) { link_.send(std::move(notices)); }
  /// After one or several send().
  void flush();
  /// As GroupTransport::report_when_drained().
  void report_when_drained();
  void set_address(PeerAddress address);
  void remove();
  void nudge(const CallbackUrls& callback);
  void peer_reconnected() {
    link_.peer_reconnected(Clock::now());
    drive();
  }
  [[nodiscard]] Result<void> admit_process(std::uint64_t process) {
    auto admitted = link_.admit_process(process, Clock::now());
    if (!admitted) drive();
    return admitted;
  }
  /// Nothing follows, not even a report. To be called before destruction.
  void close();

  [[nodiscard]] const PeerLink& link() const { return link_; }

 protected:
  /// Connect; then own_link().opened(), established() or failed(), and drive().
  virtual void call(const std::string& url) = 0;
  /// Give up what call() began, or the connection.
  virtual void hang_up() = 0;
  /// Write what the link has, if there is a connection.
  virtual void push() = 0;
  /// The state or the address of the link may have changed.
  virtual void on_link_changed() {}
  virtual void on_closed() {}

  [[nodiscard]] PeerLink& own_link() { return link_; }
  [[nodiscard]] const ContextPtr& context() const { return context_; }
  /// PeerLink::next(), and the report that report_when_drained() has asked for.
  [[nodiscard]] std::optional<Envelope> take_next(MessageClass message_class);
  void fail(PeerState why, const Error& error, PeerReport::By by = PeerReport::By::us);
  /// Lets the link decide what is next, and tells what it has to tell.
  void drive();

 private:
  void publish();
  void maybe_report_drained();
  void arm();

  ContextPtr context_;
  PeerLink link_;
  asio::steady_timer timer_;
  bool owes_drained_report_ = false;
};

}  // namespace raftkit::transport
