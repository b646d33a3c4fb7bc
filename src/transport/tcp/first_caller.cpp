#include "transport/tcp/first_caller.hpp"

#include <memory>
#include <utility>
#include <vector>

#include "transport/tcp/inbound_request.hpp"
#include "transport/tcp/listener.hpp"

namespace raftkit::transport {

Result<std::vector<Hello>> await_callers(TcpTransportOptions options) {
  asio::io_context io;
  const auto context =
      std::make_shared<TcpContext>(io.get_executor(), std::move(options), null_log_sink(), 0);
  auto tls = Tls::open(context->options.tls, context->log);
  if (!tls) return std::move(tls).error();
  context->tls = *std::move(tls);

  std::vector<Hello> callers;
  const auto decide = [&](const HttpRequest& request, const Stream&) -> InboundRequest::Reply {
    if (auto hello = is_upgrade(request) ? read_hello(request) : Errc::not_found) {
      // The cluster of a former founder with another token must not hide a later caller.
      if (!hello->seeks_founder) io.stop();
      std::erase_if(callers, [&](const Hello& each) { return each.cluster == hello->cluster; });
      callers.push_back(*std::move(hello));
    }
    return {refusal(Errc::stopped, context->identity), {}};
  };
  std::vector<std::shared_ptr<InboundRequest>> requests;
  const auto listener = std::make_shared<Listener>(context, [&](Stream stream) {
    requests.push_back(std::make_shared<InboundRequest>(context, std::move(stream)));
    requests.back()->start({decide, [](const std::string&, const Error&) {}, [] {}});
  });
  if (auto listening = listener->start(); !listening) return std::move(listening).error();
  io.run_for(2 * context->options.backoff_max);
  listener->close();
  for (const auto& request : requests)
    request->close();
  return callers;
}

}  // namespace raftkit::transport
