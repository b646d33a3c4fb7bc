// etcdserverpb.Maintenance: how this member is, and what can be done for it.
#pragma once

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// `context` must outlive the methods.
void add_maintenance_methods(Methods& methods, const ServiceContext& context);

}  // namespace kvstore
