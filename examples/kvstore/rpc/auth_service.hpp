// etcdserverpb.Auth, as far as clients need it to learn that authentication is off.
#pragma once

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// `context` must outlive the methods.
void add_auth_methods(Methods& methods, const ServiceContext& context);

}  // namespace kvstore
