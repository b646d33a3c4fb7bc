// An HTTP endpoint that answers GET requests, such as /health, and its response.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include <boost/beast/http/status.hpp>

namespace kvstore {

inline constexpr const char* kTextType = "text/plain; charset=utf-8";

struct HttpAnswer {
  boost::beast::http::status status = boost::beast::http::status::ok;
  std::string type;  ///< The Content-Type header.
  std::string body;
  std::string allowed = {};                    ///< The Allow header of a 405 response.
  std::shared_ptr<const void> held = nullptr;  ///< Kept alive until the response has been sent.
};

/// Receives the query string and calls the handler once, on any thread and at any later time.
using HttpPage = std::function<void(const std::string& query, std::function<void(HttpAnswer)>)>;

/// Returns an endpoint that always sends `answer`.
[[nodiscard]] inline HttpPage constant_page(HttpAnswer answer) {
  return [answer = std::move(answer)](const std::string&, const auto& done) { done(answer); };
}

}  // namespace kvstore
