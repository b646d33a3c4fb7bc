#include "transport/tcp/address_probe.hpp"

#include <utility>

namespace raftkit::transport {

AddressProbe::AddressProbe(TcpContextPtr context, PeerAddress address, Callbacks callbacks)
    : context_(std::move(context)),
      address_(std::move(address)),
      callbacks_(std::move(callbacks)),
      timer_(context_->executor) {}

void AddressProbe::start() {
  begin_round_after(std::chrono::milliseconds{0});
}

void AddressProbe::cancel() {
  is_cancelled_ = true;
  timer_.cancel();
  if (call_ != nullptr) std::exchange(call_, nullptr)->cancel();
}

void AddressProbe::begin_round_after(std::chrono::milliseconds pause) {
  timer_.expires_after(pause);
  timer_.async_wait([self = shared_from_this()](boost::system::error_code ec) {
    if (!ec && !self->is_cancelled_) self->try_from(0);
  });
}

void AddressProbe::try_from(std::size_t position) {
  if (position == address_.peer_urls.size()) {
    begin_round_after(context_->options.backoff_max);
    return callbacks_.round_failed(++failed_rounds_);
  }
  auto url = parse_url(address_.peer_urls[position]);
  if (!url) return try_from(position + 1);
  const Hello hello = hello_to(*context_, address_.node, StreamKind::messages);
  const HttpRequest request = to_request(hello, host_and_port(*url));
  const auto self = shared_from_this();  // the call lets go of it when it ends or is cancelled
  const auto on_answer = [self, hello, position](const HttpExchange& exchange) {
    if (!welcomed(*self->context_, hello, exchange)) return self->try_from(position + 1);
    self->callbacks_.answered(self->address_.peer_urls[position]);
  };
  const auto on_failure = [self, position](PeerState, const Error&) {
    self->try_from(position + 1);
  };
  call_ = call_to(*context_, *std::move(url), context_->options.idle_timeout);
  call_->start(
      context_->resolver, request, {{}, on_answer, on_failure}, 2 * context_->options.dial_timeout);
}

}  // namespace raftkit::transport
