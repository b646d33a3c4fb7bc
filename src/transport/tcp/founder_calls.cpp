#include "transport/tcp/founder_calls.hpp"

namespace raftkit::transport {

/// The founder listens for twice this pause.
void FounderCalls::start() {
  timer_.expires_after(context_->options.backoff_max);
  timer_.async_wait([weak = weak_from_this()](error_code cancelled) {
    const auto self = weak.lock();
    if (cancelled || self == nullptr || self->context_->handler == nullptr) return;
    self->call_all();
    self->start();
  });
}

void FounderCalls::close() {
  timer_.cancel();
  for (const auto& call : std::exchange(calls_, {}))
    call->cancel();
}

void FounderCalls::call_all() {
  close();
  TcpContext& context = *context_;
  for (const PeerAddress& founder :
       context.encounters.absent_founders(context.identity.node, context.handler->membership())) {
    Hello hello = hello_to(context, founder.node, StreamKind::messages);
    hello.seeks_founder = true;
    for (const std::string& text : founder.peer_urls) {
      const auto url = parse_url(text);
      if (!url) continue;
      calls_.emplace_back(call_to(context, *url, context.options.idle_timeout))
          ->start(context.resolver,
                  to_request(hello, host_and_port(*url)),
                  {{}, [](const HttpExchange&) {}, [](PeerState, const Error&) {}});
    }
  }
}

}  // namespace raftkit::transport
