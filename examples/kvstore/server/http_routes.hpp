// The routing of HTTP requests to a site's endpoints and gateway, for all versions of HTTP.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "grpc/call.hpp"
#include "grpc/request_head.hpp"
#include "http/reply.hpp"
#include "server/http.hpp"

namespace kvstore {

/// The connection that a request came on.
struct HttpPeer {
  /// It has no certificate name. A browser presents its certificate to any page's requests, so
  /// only a token identifies a client of the gateway.
  ClientInfo client;
  bool is_encrypted = false;
};

[[nodiscard]] inline std::string_view text_of(boost::beast::string_view text) {
  return {text.data(), text.size()};
}

/// The size of the longest request body that `site` accepts.
[[nodiscard]] std::size_t max_body_bytes(const HttpSite& site);
/// Returns a response that only names its status.
[[nodiscard]] HttpAnswer plain_answer(boost::beast::http::status status);
/// The header fields of `answer`, except for its length. `allowed_origin` comes from HttpAccess.
[[nodiscard]] std::vector<http2::Field> fields_of(const HttpAnswer& answer,
                                                  const std::string& allowed_origin);

/// Returns the error response if `site` does not allow the request's host or origin.
[[nodiscard]] std::optional<HttpAnswer> access_refusal(const HttpSite& site,
                                                       const HttpRequest& request,
                                                       const HttpPeer& peer);
/// Answers `request` as serve_http() describes. `path` is its decoded path.
void route(const HttpSite& site,
           const std::string& path,
           HttpRequest request,
           const HttpPeer& peer,
           const std::shared_ptr<HttpReply>& reply);

}  // namespace kvstore
