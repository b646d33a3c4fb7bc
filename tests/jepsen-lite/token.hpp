// The function that attaches an auth token to a gRPC call.
#pragma once

#include <string>

#include <grpcpp/grpcpp.h>

namespace raftkit::jepsen {

/// With an empty token the call stays anonymous.
inline void add_token(grpc::ClientContext& context, const std::string& token) {
  if (!token.empty()) context.AddMetadata("token", token);
}

}  // namespace raftkit::jepsen
