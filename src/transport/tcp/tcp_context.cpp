#include "transport/tcp/tcp_context.hpp"

#include "base/founders.hpp"

namespace raftkit::transport {

Hello hello_to(TcpContext& context, NodeId peer, StreamKind kind) {
  const Index known = context.handler == nullptr ? Index{} : context.handler->knows_up_to();
  Hello hello = make_hello(context.identity, peer, kind, known, context.random.next());
  if (context.handler != nullptr) {
    const MembershipPtr membership = context.handler->membership();
    context.own_urls.update(membership);
    hello.founding_digest = base::founding_digest_for(membership, peer);
    context.encounters.introduce(hello, membership);
  }
  context.own_urls.advertise(hello);
  hello.process = context.process;
  hello.versions = context.versions();
  hello.program_version = context.options.program_version;
  return hello;
}

std::shared_ptr<HttpCall> call_to(TcpContext& context,
                                  Url url,
                                  std::chrono::milliseconds unanswered) {
  return std::make_shared<HttpCall>(
      context.executor, std::move(url), unanswered, context.tls, context.options.tunnel);
}

Result<Welcome> welcomed(const TcpContext& context,
                         const Hello& hello,
                         const HttpExchange& exchange) {
  auto welcome = read_welcome(exchange.response, hello);
  if (!welcome) return welcome;
  if (!exchange.rest.empty()) return Error(Errc::malformed, "the peer sent unexpected data");
  if (context.handler == nullptr) return Errc::stopped;
  if (auto admitted = context.admit_program(program_of(*welcome)); !admitted)
    return std::move(admitted).error();
  if (auto admitted = context.handler->admit(welcome->introduction()); !admitted)
    return std::move(admitted).error();
  return welcome;
}

}  // namespace raftkit::transport
