// The etcdserverpb.Auth service: logins, users, roles and permissions.
#pragma once

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// `executor` is that of the calls. `context` must outlive the methods.
void add_auth_methods(Methods& methods,
                      const ServiceContext& context,
                      const Call::Executor& executor);

}  // namespace kvstore
