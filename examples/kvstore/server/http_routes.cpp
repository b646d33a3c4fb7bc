#include "server/http_routes.hpp"

#include <algorithm>
#include <utility>

#include "gateway/json_gateway.hpp"
#include "gateway/paths.hpp"

namespace kvstore {

namespace http = boost::beast::http;

namespace {

void show_page(const HttpSite& site,
               const std::string& path,
               const HttpRequest& request,
               const std::shared_ptr<HttpReply>& reply) {
  const auto page = site.pages.find(path);
  if (page == site.pages.end())
    return reply->answer({http::status::not_found, kTextType, "404 page not found\n"});
  if (request.method() != http::verb::get && request.method() != http::verb::head) {
    return reply->answer(
        {http::status::method_not_allowed, kTextType, "Method Not Allowed\n", "GET"});
  }
  const std::string target(request.target());
  const std::size_t query = target.find('?');
  page->second(query == std::string::npos ? "" : target.substr(query + 1),
               [reply](HttpAnswer answer) { reply->answer(std::move(answer)); });
}

}  // namespace

std::size_t max_body_bytes(const HttpSite& site) {
  constexpr std::size_t least = (std::size_t{2} << 20) + (std::size_t{64} << 10);
  return site.gateway == nullptr ? least : std::max(least, site.gateway->max_request_bytes());
}

HttpAnswer plain_answer(http::status status) {
  return {status, kTextType, std::string(http::obsolete_reason(status)) + "\n"};
}

std::vector<http2::Field> fields_of(const HttpAnswer& answer, const std::string& allowed_origin) {
  std::vector<http2::Field> fields = {{"Content-Type", answer.type}};
  if (!allowed_origin.empty()) {
    fields.push_back({"Access-Control-Allow-Origin", allowed_origin});
    fields.push_back({"Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE"});
    fields.push_back({"Access-Control-Allow-Headers", "accept, content-type, authorization"});
  }
  if (!answer.allowed.empty()) fields.push_back({"Allow", answer.allowed});
  return fields;
}

std::optional<HttpAnswer> access_refusal(const HttpSite& site,
                                         const HttpRequest& request,
                                         const HttpPeer& peer) {
  const auto refused = site.access.refusal(text_of(request[http::field::origin]),
                                           text_of(request[http::field::host]),
                                           peer.is_encrypted);
  if (!refused) return std::nullopt;
  return HttpAnswer{http::int_to_status(refused->status), kTextType, refused->text};
}

void route(const HttpSite& site,
           const std::string& path,
           HttpRequest request,
           const HttpPeer& peer,
           const std::shared_ptr<HttpReply>& reply) {
  if (auto refused = access_refusal(site, request, peer)) return reply->answer(*std::move(refused));
  // What browsers ask before they ask, and load balancers to see whether a server is there.
  if (request.method() == http::verb::options)
    return reply->answer({http::status::ok, kTextType, ""});
  if (site.gateway != nullptr && is_gateway_path(path))
    return site.gateway->serve(path, std::move(request), peer.client, reply);
  show_page(site, path, request, reply);
}

}  // namespace kvstore
