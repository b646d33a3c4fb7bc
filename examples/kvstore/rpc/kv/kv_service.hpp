// etcdserverpb.KV: reading and writing keys.
#pragma once

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// Writes go through the log. Reads wait until this member has caught up with everything committed,
/// unless they are serializable. `context` must outlive the methods.
void add_kv_methods(Methods& methods, const ServiceContext& context);

}  // namespace kvstore
