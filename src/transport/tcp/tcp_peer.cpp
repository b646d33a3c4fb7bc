#include "transport/tcp/tcp_peer.hpp"

#include "base/admin_command.hpp"
#include "base/text/text.hpp"

namespace raftkit::transport {

namespace {

/// One failed round may be a relay that starts a moment after its member.
constexpr std::size_t kRoundsUntilMoved = 2;

PeerLinkOptions link_options(const TcpTransportOptions& options) {
  PeerLinkOptions link;
  link.max_bulk_bytes = options.max_queue_bytes;
  link.max_control_bytes = options.max_control_queue_bytes;
  link.dial_timeout = options.dial_timeout;
  link.backoff_min = options.backoff_min;
  link.backoff_max = options.backoff_max;
  link.linger = options.linger;
  return link;
}

}  // namespace

TcpPeer::TcpPeer(TcpContextPtr context, PeerAddress address, std::function<bool()> calls_us)
    : PeerDriver(
          context, std::move(address), link_options(context->options), context->random.next()),
      tcp_(std::move(context)),
      exchanges_(tcp_->options.max_queue_bytes),
      calls_us_(std::move(calls_us)),
      directions_timer_(tcp_->executor) {}

Result<void> TcpPeer::takes_exchanges() const {
  if (stream_ == nullptr || !link().is_established())
    return Error(Errc::peer_unreachable, "not connected");
  return {};
}

Result<void> TcpPeer::send_exchange(wire::Exchange exchange) {
  if (auto able = takes_exchanges(); !able) return able;
  if (wire::size_bytes(exchange) > tcp_->options.max_message_bytes) return Errc::message_too_large;
  if (auto queued = exchanges_.push(std::move(exchange)); !queued) return queued;
  // Each request comes in a call of its own, so the next ones must be able to share a write.
  if (stream_ != nullptr) stream_->flush(OutboundStream::Sending::with_handler);
  return {};
}

/// Each connection carries messages one way, so a peer with only one of the two takes no part.
void TcpPeer::watch_directions() {
  constexpr unsigned checks_until_report = 4;
  directions_timer_.expires_after(tcp_->options.dial_timeout / 2);
  directions_timer_.async_wait([this, weak = weak_from_this()](error_code cancelled) {
    if (cancelled || weak.expired() || tcp_->handler == nullptr || link().is_done()) return;
    const bool is_one_way = !link().is_removed() && link().is_established() != calls_us_();
    one_way_checks_ = is_one_way ? one_way_checks_ + 1 : 0;
    if (one_way_checks_ == checks_until_report) report_one_way();
    if (!is_one_way && link().is_established()) has_complained_ = false;
    watch_directions();
  });
}

void TcpPeer::report_one_way() {
  if (std::exchange(has_complained_, true)) return;
  const std::string peer = to_string(link().address().node);
  if (link().is_established()) {
    return tcp_->log->log(
        LogLevel::warn,
        "peer_does_not_connect",
        "this member connects to a peer, but the peer does not connect to this member: both "
        "directions are needed, so check that no firewall blocks this member's peer port, and that "
        "its peer URLs in the membership are right",
        {{"peer", peer}, {"own_urls", config::join(tcp_->identity.peer_urls)}});
  }
  tcp_->log->log(
      LogLevel::warn,
      "peer_not_reached",
      "a peer connects to this member, but this member cannot connect to it: both directions are "
      "needed, so check that no firewall blocks the peer's port; if the peer has a "
      "new address, or has changed from https to http, update its peer URLs in the membership" +
          base::admin_command(tcp_->options.admin_tool,
                              "member update " + peer + " --peer-urls=URL"),
      {{"peer", peer}, {"tried", config::join(link().urls())}});
}

void TcpPeer::call(const std::string& url) {
  if (!std::exchange(is_watching_, true)) watch_directions();
  if (link().is_one_way()) report_one_way();
  auto parsed = parse_url(url);
  if (!parsed)
    return own_link().failed(PeerState::disconnected, std::move(parsed).error(), Clock::now());
  const Hello hello = hello_to(*tcp_, link().address().node, StreamKind::messages);
  const HttpRequest request = to_request(hello, host_and_port(*parsed));
  call_ = call_to(*tcp_, *std::move(parsed), tcp_->options.idle_timeout);
  // The callbacks end with cancel(), which hang_up() calls: `this` is there when they run.
  call_->start(tcp_->resolver,
               request,
               {[this] {
                  own_link().opened(Clock::now());
                  drive();
                },
                [this, hello](HttpExchange exchange) { on_answer(hello, std::move(exchange)); },
                [this](PeerState state, const Error& error) {
                  call_.reset();
                  fail(state, error);
                }});
}

void TcpPeer::on_answer(const Hello& hello, HttpExchange exchange) {
  call_.reset();
  const auto welcome = welcomed(*tcp_, hello, exchange);
  if (!welcome) {
    const Error& error = welcome.error();
    return fail(PeerState::rejected,
                Error(error.code(), link().url() + ": " + error.message()),
                refused_by(exchange.response, hello));
  }
  stream_ = std::make_shared<OutboundStream>(
      tcp_, std::move(exchange.stream), hello.to, seed_of(hello, *welcome), *this);
  stream_->start(Milliseconds(welcome->idle_timeout_milliseconds));
  own_link().established(Clock::now(), welcome->version, welcome->process);
  program_ = program_of(*welcome);
  // It asks us nothing before it has heard from us: a reply would find no way.
  stream_->ping();
  has_complained_ = false;
  drive();
}

void TcpPeer::on_link_changed() {
  if (PeerMeter* const meter = tcp_->meter(link().address().node))
    meter->set_outbound(link().is_established());
  const bool is_elsewhere =
      link().is_established() && !link().is_removed() && !link().is_at_its_address();
  if (!is_elsewhere) return end_probe();
  if (probe_ != nullptr && probe_->address() == link().address()) return;
  end_probe();
  // The callbacks end with end_probe(), which hang_up() calls: `this` is there when they run.
  probe_ = std::make_shared<AddressProbe>(
      tcp_,
      link().address(),
      AddressProbe::Callbacks{[this](const std::string& url) { on_address_answered(url); },
                              [this](std::size_t rounds) { on_address_failed(rounds); }});
  probe_->start();
}

void TcpPeer::end_probe() {
  if (probe_ != nullptr) std::exchange(probe_, nullptr)->cancel();
}

void TcpPeer::on_address_answered(const std::string& url) {
  const Error why(
      Errc::peer_unreachable,
      "disconnecting from " + link().url() + " because the recorded URL " + url + " answered");
  hang_up();
  fail(PeerState::disconnected, why);
}

void TcpPeer::on_address_failed(std::size_t rounds) {
  if (rounds != kRoundsUntilMoved) return;
  tcp_->log->log(LogLevel::warn,
                 "peer_moved",
                 "a peer does not answer at the peer URLs in the member list; using a URL that the "
                 "peer was started with. If the move is intended and the member list does not "
                 "change by itself, update the peer URLs" +
                     base::admin_command(
                         tcp_->options.admin_tool,
                         "member update " + to_string(link().address().node) + " --peer-urls=URL"),
                 {{"peer", to_string(link().address().node)},
                  {"url", link().url()},
                  {"known", config::join(link().address().peer_urls)}});
  own_link().address_failed();
  drive();
}

void TcpPeer::hang_up() {
  end_probe();
  if (call_ != nullptr) std::exchange(call_, nullptr)->cancel();
  if (stream_ != nullptr) std::exchange(stream_, nullptr)->close();
  exchanges_.clear();
}

void TcpPeer::push() {
  if (stream_ != nullptr && (link().queued_bytes() > 0 || link().is_removed()))
    stream_->flush(OutboundStream::Sending::at_once);
}

std::optional<Envelope> TcpPeer::next(MessageClass message_class) {
  if (link().queued_messages(message_class) == 0) return std::nullopt;
  // The peer learns why when its own connection is closed, and it calls again.
  if (!tcp_->admit_program(program_)) return std::nullopt;
  return take_next(message_class);
}

std::optional<wire::Notices> TcpPeer::next_notices() {
  if (!link().carries_groups() || !tcp_->admit_program(program_)) return std::nullopt;
  return own_link().next_notices();
}

void TcpPeer::on_refused(Error error) {
  tcp_->log->log(LogLevel::error,
                 "message_not_sent",
                 "a message cannot be sent and was dropped",
                 {{"peer", to_string(link().address().node)}, {"error", error.message()}});
  own_link().refused_message(std::move(error));
}

void TcpPeer::on_drained() {
  if (!link().is_removed()) return;
  own_link().drained();
  drive();
}

void TcpPeer::on_broken(Error error) {
  stream_.reset();
  exchanges_.clear();
  fail(PeerState::disconnected, Error(error.code(), link().url() + ": " + error.message()));
}

}  // namespace raftkit::transport
