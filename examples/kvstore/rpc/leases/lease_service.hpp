// etcdserverpb.Lease: keys that go with their client.
#pragma once

#include "grpc/methods.hpp"
#include "rpc/leases/lease_keeper.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// All must outlive the methods.
void add_lease_methods(Methods& methods, const ServiceContext& context, LeaseKeeper& keeper);

}  // namespace kvstore
