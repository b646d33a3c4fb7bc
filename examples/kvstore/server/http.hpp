// What the client port answers to HTTP/1.1.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include <boost/beast/http/status.hpp>

#include "raftkit/stream.hpp"

#include "server/asio.hpp"
#include "server/http_access.hpp"

namespace kvstore {

class JsonGateway;

inline constexpr const char* kTextType = "text/plain; charset=utf-8";

struct HttpAnswer {
  boost::beast::http::status status = boost::beast::http::status::ok;
  std::string type;  ///< of the content
  std::string body;
  std::string allowed = {};                    ///< the method that is, where another one is not
  std::shared_ptr<const void> held = nullptr;  ///< until the client has the answer
};
/// Gets what follows the question mark, and answers once, on any thread and as late as it likes.
using HttpPage = std::function<void(const std::string& query, std::function<void(HttpAnswer)>)>;
/// That never changes.
[[nodiscard]] inline HttpPage constant_page(HttpAnswer answer) {
  return [answer = std::move(answer)](const std::string&, const auto& done) { done(answer); };
}

struct HttpSite {
  std::map<std::string, HttpPage> pages;  ///< by path
  JsonGateway* gateway = nullptr;         ///< null: there is none
  HttpAccess access = {};
};

/// Answers on one connection until it closes or says nothing for a while: GET and HEAD of the
/// site's pages; POST or a WebSocket to the gateway; OPTIONS of anything, which browsers ask;
/// everything else is 404, as in etcd. A host that `site.access` does not admit gets 421. `site`
/// must outlive the connection.
void serve_http(raftkit::Stream stream, const HttpSite& site);

}  // namespace kvstore
