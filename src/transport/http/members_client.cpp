#include "transport/http/members_client.hpp"

#include <boost/asio/io_context.hpp>

#include "base/no_throw.hpp"
#include "transport/http/http_call.hpp"
#include "transport/http/peer_pages.hpp"
#include "transport/http/resolver.hpp"

namespace raftkit {

namespace {

using transport::HttpCall;
using transport::HttpExchange;
using transport::PeerAnswer;

Result<PeerAnswer> fetch_from(const std::string& text, const transport::MembersRequest& how) {
  auto url = transport::parse_url(text);
  if (!url) return std::move(url).error();
  boost::asio::io_context context;
  transport::Resolver resolver(context.get_executor(), how.look_up);
  Result<PeerAnswer> result = Errc::peer_unreachable;
  const auto request = transport::members_request(transport::host_and_port(*url));
  const auto call = std::make_shared<HttpCall>(
      context.get_executor(), *std::move(url), how.timeout, how.tls, how.tunnel);
  call->start(resolver,
              request,
              {{},
               [&](const HttpExchange& exchange) {
                 result = transport::read_members(exchange.response, how.client_urls_attribute);
               },
               [&](PeerState, Error error) { result = std::move(error); }},
              how.timeout);
  context.run();
  return result;
}

}  // namespace

Result<PeerAnswer> transport::ask_members(const std::string& url, const MembersRequest& how) {
  return base::no_throw(Errc::io_error, [&] { return fetch_from(url, how); });
}

// NOLINTNEXTLINE(readability-function-size): the signature is public
Result<RemoteCluster> fetch_members(std::span<const std::string> peer_urls,
                                    std::chrono::milliseconds timeout,
                                    std::string_view client_urls_attribute,
                                    const NameLookup& look_up,
                                    const TlsOptions& tls_options,
                                    const std::shared_ptr<Tunnel>& tunnel) {
  const auto tls = Tls::open(tls_options, null_log_sink());
  if (!tls) return tls.error();
  std::string failures;
  for (const auto& url : peer_urls) {
    auto remote =
        transport::ask_members(url, {timeout, client_urls_attribute, look_up, *tls, tunnel});
    if (remote) return static_cast<RemoteCluster&&>(*remote);
    failures += (failures.empty() ? "" : "; ") + remote.error().message();
  }
  return Error(Errc::peer_unreachable,
               failures.empty() ? "no peer URLs to ask" : "no peer answers: " + failures);
}

}  // namespace raftkit
