// The etcdserverpb.Watch service, which streams changes of keys to clients.
#pragma once

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"
#include "watch/dispatcher.hpp"

namespace kvstore {

/// `context` and `dispatcher` must outlive the methods.
void add_watch_methods(Methods& methods,
                       const ServiceContext& context,
                       watch::Dispatcher& dispatcher);

}  // namespace kvstore
