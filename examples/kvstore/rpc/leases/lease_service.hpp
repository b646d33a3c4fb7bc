// The etcdserverpb.Lease service: granting, renewing, revoking and listing leases.
#pragma once

#include "grpc/methods.hpp"
#include "rpc/leases/lease_keeper.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// `context` and `keeper` must outlive the methods.
void add_lease_methods(Methods& methods, const ServiceContext& context, LeaseKeeper& keeper);

}  // namespace kvstore
