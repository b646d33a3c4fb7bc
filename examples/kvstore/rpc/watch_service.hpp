// etcdserverpb.Watch: being told of changes.
#pragma once

#include "grpc/methods.hpp"
#include "watch/hub.hpp"

namespace kvstore {

/// Call::client() of the server's own calls and watchers, which the limits for clients do not apply
/// to.
inline constexpr const char* kServerAsClient = "the server itself";

/// Both must outlive the methods.
void add_watch_methods(Methods& methods, watch::Hub& hub);

}  // namespace kvstore
