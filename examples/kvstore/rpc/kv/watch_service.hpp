// The etcdserverpb.Watch service, which streams changes of keys to clients.
#pragma once

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"
#include "watch/dispatcher.hpp"

namespace kvstore {

/// The value of Call::client() for the server's own calls and watchers. The limits for clients do
/// not apply to them.
inline constexpr const char* kServerAsClient = "the server itself";

/// `context` and `dispatcher` must outlive the methods.
void add_watch_methods(Methods& methods,
                       const ServiceContext& context,
                       watch::Dispatcher& dispatcher);

}  // namespace kvstore
