#include "rpc/auth/auth_service.hpp"

#include <memory>
#include <string>
#include <utility>

#include "rpc/access.hpp"
#include "rpc/auth/auth_changes.hpp"
#include "rpc/auth/logins.hpp"
#include "rpc/unary_call.hpp"
#include "state_machine/auth_commands.hpp"

namespace kvstore {

namespace {

using auth::Policy;
using auth::Rights;
using etcdserverpb::AuthRoleGetRequest;
using etcdserverpb::AuthRoleGetResponse;
using etcdserverpb::AuthRoleListRequest;
using etcdserverpb::AuthRoleListResponse;
using etcdserverpb::AuthStatusRequest;
using etcdserverpb::AuthStatusResponse;
using etcdserverpb::AuthUserGetRequest;
using etcdserverpb::AuthUserGetResponse;
using etcdserverpb::AuthUserListRequest;
using etcdserverpb::AuthUserListResponse;
using raftkit::Result;

/// One state of the policy, and a caller's view of it.
struct PolicyRead {
  const Policy& policy;
  const auth::Caller& caller;
  Rights rights{policy, caller};

  /// Fails unless the caller is root, or has a valid identity and `is_own` holds.
  [[nodiscard]] Result<void> require_root_or(bool is_own) const {
    const auth::Verdict verdict = rights.require(rights.is_unrestricted() || is_own);
    if (verdict == auth::Verdict::allowed) return {};
    return make_error(to_request_error(verdict));
  }
};

Result<void> get_user(const PolicyRead& read,
                      const AuthUserGetRequest& request,
                      AuthUserGetResponse& response) {
  if (auto allowed = read.require_root_or(request.name() == read.caller.user); !allowed)
    return allowed;
  const StoredUser* user = read.policy.find_user(request.name());
  if (user == nullptr) return make_error(RequestError::user_not_found);
  *response.mutable_roles() = user->roles();
  return {};
}

Result<void> get_role(const PolicyRead& read,
                      const AuthRoleGetRequest& request,
                      AuthRoleGetResponse& response) {
  if (auto allowed = read.require_root_or(read.rights.holds_role(request.role())); !allowed)
    return allowed;
  const auth::Role* role = read.policy.find_role(request.role());
  if (role == nullptr) return make_error(RequestError::role_not_found);
  if (request.role() != auth::kRoot) {
    *response.mutable_perm() = role->record.permissions();
    return {};
  }
  authpb::Permission& everything = *response.add_perm();
  everything.set_permtype(authpb::Permission::READWRITE);
  everything.set_range_end(std::string(1, '\0'));
  return {};
}

Result<void> list_users(const PolicyRead& read,
                        const AuthUserListRequest& /*request*/,
                        AuthUserListResponse& response) {
  if (auto allowed = read.require_root_or(false); !allowed) return allowed;
  for (const auto& [name, user] : read.policy.users)
    response.add_users(name);
  return {};
}

Result<void> list_roles(const PolicyRead& read,
                        const AuthRoleListRequest& /*request*/,
                        AuthRoleListResponse& response) {
  if (auto allowed = read.require_root_or(false); !allowed) return allowed;
  for (const auto& [name, role] : read.policy.roles)
    response.add_roles(name);
  return {};
}

Result<void> tell_auth_status(const PolicyRead& read,
                              const AuthStatusRequest& /*request*/,
                              AuthStatusResponse& response) {
  response.set_enabled(read.policy.is_enabled());
  response.set_authrevision(read.policy.settings.revision());
  return {};
}

/// Returns a method that answers with `fill` after a read round.
template <class Request, class Response>
Method reading_policy(const ServiceContext& context,
                      Result<void> (*fill)(const PolicyRead&, const Request&, Response&)) {
  return unary<Request, Response>(context, [&context, fill](const auto& call) {
    async_confirm_policy(context, [&context, fill, call](raftkit::error_code failed) {
      if (failed) return call->finish(to_status(raftkit::Error(failed)));
      const auth::PolicyPtr policy = context.state_machine.policy();
      const Call& untyped = *call->untyped();
      const Result<void> filled = fill({*policy, untyped.caller()}, call->request, call->response);
      if (!filled) return call->finish(report(context, untyped, filled.error()));
      call->response.mutable_header()->set_revision(context.state_machine.revision());
      call->finish();
    });
  });
}

}  // namespace

void add_auth_methods(Methods& methods,
                      const ServiceContext& context,
                      const Call::Executor& executor) {
  const std::string service = "/etcdserverpb.Auth/";
  const auto worker = std::make_shared<PasswordWorker>(executor);
  const auto logins = std::make_shared<Logins>(context, executor, worker);
  Method login = unary<LoginCall::Request, LoginCall::Response>(
      context, [logins](const auto& call) { logins->serve(call); });
  login.waits = true;  // In the login queue, which it leaves when its client disconnects.
  methods.add(service + "Authenticate", Rule::anyone, std::move(login));
  methods.add(service + "AuthStatus", Rule::anyone, reading_policy(context, tell_auth_status));
  methods.add(service + "UserGet", Rule::user, reading_policy(context, get_user));
  methods.add(service + "RoleGet", Rule::user, reading_policy(context, get_role));
  methods.add(service + "UserList", Rule::root, reading_policy(context, list_users));
  methods.add(service + "RoleList", Rule::root, reading_policy(context, list_roles));
  add_auth_changes(methods, context, worker);
}

}  // namespace kvstore
