#include "rpc/auth_service.hpp"

#include "rpc/unary_call.hpp"

namespace kvstore {

void add_auth_methods(Methods& methods, const ServiceContext& context) {
  // A client that was given a user name goes on without a token after this answer.
  methods.add("/etcdserverpb.Auth/Authenticate",
              unary<etcdserverpb::AuthenticateRequest, etcdserverpb::AuthenticateResponse>(
                  context, [](const auto& call) {
                    call->finish({StatusCode::failed_precondition,
                                  "etcdserver: authentication is not enabled"});
                  }));
  methods.add("/etcdserverpb.Auth/AuthStatus",
              unary<etcdserverpb::AuthStatusRequest, etcdserverpb::AuthStatusResponse>(
                  context, [&context](const auto& call) {
                    call->response.mutable_header()->set_revision(context.state_machine.revision());
                    call->response.set_authrevision(1);  // as in an etcd that never had a user
                    call->finish();
                  }));
}

}  // namespace kvstore
