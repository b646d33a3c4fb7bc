// The v3lockpb.Lock service: distributed locks for clients, run by the server.
#pragma once

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// The service is built on the KV, Lease and Watch methods. `methods` must not be moved afterwards,
/// and `context` must outlive it.
void add_lock_methods(Methods& methods, const ServiceContext& context);

}  // namespace kvstore
