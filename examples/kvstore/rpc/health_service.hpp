// The grpc.health.v1.Health service, which load balancers and probes call.
#pragma once

#include "grpc/methods.hpp"

namespace kvstore {

/// A member that answers at all reports SERVING. `methods` must not be moved afterwards.
void add_health_methods(Methods& methods);

}  // namespace kvstore
