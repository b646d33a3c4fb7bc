// The methods of the Auth service that change users and roles, or enable and disable
// authentication.
#pragma once

#include <memory>

#include "grpc/methods.hpp"
#include "rpc/auth/password_worker.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// `context` must outlive the methods.
void add_auth_changes(Methods& methods,
                      const ServiceContext& context,
                      const std::shared_ptr<PasswordWorker>& worker);

}  // namespace kvstore
