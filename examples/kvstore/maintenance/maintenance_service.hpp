// The etcdserverpb.Maintenance service: status, alarms, hashes and other administrative calls.
#pragma once

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// `context` must outlive the methods.
void add_maintenance_methods(Methods& methods, const ServiceContext& context);

}  // namespace kvstore
