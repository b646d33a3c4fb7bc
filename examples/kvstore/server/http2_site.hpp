// The HTTP/2 adapter for an HttpSite's endpoints and JSON gateway.
#pragma once

#include "raftkit/stream.hpp"

#include "grpc/plain_request.hpp"
#include "server/http.hpp"

namespace kvstore {

/// Answers the requests on `stream` that are not gRPC calls as serve_http() does. `site` must
/// outlive the connection.
[[nodiscard]] http2::PlainService http2_site(const HttpSite& site, const raftkit::Stream& stream);

}  // namespace kvstore
