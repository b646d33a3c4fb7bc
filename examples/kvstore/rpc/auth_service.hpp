// The part of the etcdserverpb.Auth service that tells clients that authentication is disabled.
#pragma once

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// `context` must outlive the methods.
void add_auth_methods(Methods& methods, const ServiceContext& context);

}  // namespace kvstore
