// What the client port answers to HTTP/1.1.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "raftkit/http_access.hpp"
#include "raftkit/stream.hpp"

#include "grpc/request_memory.hpp"
#include "http/page.hpp"
#include "server/asio.hpp"

namespace kvstore {

class JsonGateway;
using raftkit::HttpAccess;

struct HttpSite {
  std::map<std::string, HttpPage> pages;  ///< by path
  JsonGateway* gateway = nullptr;         ///< null: there is none
  HttpAccess access = {};
  std::shared_ptr<RequestMemory> request_memory = std::make_shared<RequestMemory>();
};

/// Answers on one connection until it closes or says nothing for a while: GET and HEAD of the
/// site's pages; POST or a WebSocket to the gateway; OPTIONS of anything, which browsers ask;
/// everything else is 404, as in etcd. A host that `site.access` does not admit gets 421. `site`
/// must outlive the connection, and `place` is kept until it ends.
void serve_http(raftkit::Stream stream,
                const HttpSite& site,
                std::shared_ptr<const void> place = nullptr);

}  // namespace kvstore
