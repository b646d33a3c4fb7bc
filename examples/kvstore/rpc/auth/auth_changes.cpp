#include "rpc/auth/auth_changes.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <boost/asio/dispatch.hpp>

#include "auth/credentials/mac.hpp"
#include "auth/credentials/password.hpp"
#include "rpc/access.hpp"
#include "rpc/auth/login_queue.hpp"
#include "rpc/propose.hpp"

namespace kvstore {

namespace {

namespace pb = etcdserverpb;
using EnableCall = UnaryCall<pb::AuthEnableRequest, pb::AuthEnableResponse>;
using UserAddCall = UnaryCall<pb::AuthUserAddRequest, pb::AuthUserAddResponse>;
using ChangePasswordCall =
    UnaryCall<pb::AuthUserChangePasswordRequest, pb::AuthUserChangePasswordResponse>;

/// What a change is about, for the log.
struct Subject {
  std::string user = {};
  std::string role = {};
};

Subject subject_of(const AuthChange& change) {
  switch (change.change_case()) {
    case AuthChange::kUserAdd:
      return {change.user_add().user()};
    case AuthChange::kUserDelete:
      return {change.user_delete().name()};
    case AuthChange::kChangePassword:
      return {change.change_password().user()};
    case AuthChange::kGrantRole:
      return {change.grant_role().user(), change.grant_role().role()};
    case AuthChange::kRevokeRole:
      return {change.revoke_role().name(), change.revoke_role().role()};
    case AuthChange::kRoleAdd:
      return {.role = change.role_add().name()};
    case AuthChange::kRoleDelete:
      return {.role = change.role_delete().role()};
    case AuthChange::kGrantPermission:
      return {.role = change.grant_permission().name()};
    case AuthChange::kRevokePermission:
      return {.role = change.revoke_permission().role()};
    case AuthChange::kEnable:
    case AuthChange::kDisable:
    case AuthChange::kSetSecret:
    case AuthChange::CHANGE_NOT_SET:
      break;
  }
  return {};
}

template <class Unary>
void propose_auth_change(const ServiceContext& context,
                         const std::shared_ptr<Unary>& call,
                         Command command) {
  propose(context, command, call, [&context, call, subject = subject_of(command.auth())] {
    const Call& untyped = *call->untyped();
    context.log->log(raftkit::LogLevel::info,
                     "auth_changed",
                     "carried out a change of users, roles or authentication",
                     {{"method", std::string(untyped.path())},
                      {"user", subject.user},
                      {"role", subject.role},
                      {"by", untyped.caller().user},
                      {"address", untyped.client_info().address}});
    call->finish();
  });
}

std::optional<Status> password_refusal(std::string_view password) {
  if (password.size() > auth::kMaxPasswordBytes)
    return Status{StatusCode::unknown, "bcrypt: password length exceeds 72 bytes"};
  if (password.contains('\0'))
    return Status{StatusCode::invalid_argument, "kvstore: a password cannot contain a NUL byte"};
  return std::nullopt;
}

/// Hashes the request's password on the worker, or checks the hash that it has instead, and passes
/// the hash to `then`.
template <class Unary, class Then>
void with_password_hash(const ServiceContext& context,
                        PasswordWorker& worker,
                        const std::shared_ptr<Unary>& call,
                        const Then& then) {
  std::optional<std::string> given;
  if (call->request.password().empty() && !call->request.hashedpassword().empty()) {
    given = auth::decode_password_hash(call->request.hashedpassword());
    if (!given)
      return call->finish({StatusCode::invalid_argument,
                           "kvstore: hashedPassword must be a bcrypt hash, encoded in base64"});
  }
  if (auto refused = password_refusal(call->request.password()))
    return call->finish(*std::move(refused));
  // An empty hash stands for an empty password.
  const auto hash = std::make_shared<raftkit::Result<std::string>>(raftkit::Errc::overloaded);
  PasswordWorker::Job job = {
      .work =
          [hash, given, password = call->request.password(), cost = context.bcrypt_cost] {
            if (!password.empty()) {
              *hash = auth::hash_password(password, cost);
            } else {
              // A costlier hash would hold up all logins. If it is empty, its logins can do
              // nothing.
              const bool is_empty = !given || (given->substr(4, 2) <= "14" &&
                                               auth::verify_password("", *given, cost));
              *hash = is_empty ? std::string() : *given;
            }
          },
      .done =
          [call, hash, then](bool /*has_run*/) {
            if (!*hash) return call->finish(to_status(hash->error()));
            if (!(*hash)->empty()) return then(**hash);
            call->finish({StatusCode::invalid_argument,
                          "kvstore: the password is empty; give one, or add the user with "
                          "--no-password"});
          },
      .is_given_up = [call] { return call->is_over(); }};
  boost::asio::dispatch(call->executor(), [&worker, call, job = std::move(job)]() mutable {
    worker.add(network_of(call->untyped()->client_info().address), std::move(job));
  });
}

void add_user(const ServiceContext& context,
              PasswordWorker& worker,
              const std::shared_ptr<UserAddCall>& call) {
  const pb::AuthUserAddRequest& request = call->request;
  if (request.name().empty()) return call->finish(to_status(RequestError::user_name_empty));
  const auto add = [&context, call](const std::string& hash) {
    Command command;
    AuthChange::Password& added = *command.mutable_auth()->mutable_user_add();
    added.set_user(call->request.name());
    added.set_hash(hash);
    added.set_no_password(call->request.options().no_password());
    propose_auth_change(context, call, std::move(command));
  };
  if (request.options().no_password()) return add("");
  with_password_hash(context, worker, call, add);
}

void change_password(const ServiceContext& context,
                     PasswordWorker& worker,
                     const std::shared_ptr<ChangePasswordCall>& call) {
  const auto change = [&context, call](const std::string& hash) {
    Command command;
    AuthChange::Password& changed = *command.mutable_auth()->mutable_change_password();
    changed.set_user(call->request.name());
    changed.set_hash(hash);
    propose_auth_change(context, call, std::move(command));
  };
  const auth::Caller& caller = call->untyped()->caller();
  if (caller.has_empty_password && caller.user != call->request.name())
    return call->finish(to_status(RequestError::permission_denied));
  with_password_hash(context, worker, call, change);
}

void enable_auth(const ServiceContext& context, const std::shared_ptr<EnableCall>& call) {
  const auto secret = auth::random_bytes(auth::kSecretBytes);
  if (!secret) return call->finish(to_status(secret.error()));
  Command command;
  command.mutable_auth()->set_enable(*secret);
  propose_auth_change(context, call, std::move(command));
}

/// Registers the methods. Each begins with a read round, so that nobody but root can make this
/// member hash a password, and so that a prepared rollback is not overlooked.
class ChangeMethods {
 public:
  ChangeMethods(Methods& methods, const ServiceContext& context)
      : methods_(methods), context_(context) {}

  template <class Unary, class Serve>
  void add(const std::string& name, const Serve& serve) {
    methods_.add("/etcdserverpb.Auth/" + name,
                 Rule::root,
                 unary<typename Unary::Request, typename Unary::Response>(
                     context_, [&context = context_, serve](const std::shared_ptr<Unary>& call) {
                       if_confirmed(context, call, needs_root, [serve, call] { serve(call); });
                     }));
  }

  /// Adds a method whose request goes into the log as it is, in `field`.
  template <class Response, class Request>
  void add_plain(const std::string& name, Request* (AuthChange::*field)()) {
    add<UnaryCall<Request, Response>>(name, [&context = context_, field](const auto& call) {
      Command command;
      *(command.mutable_auth()->*field)() = call->request;
      propose_auth_change(context, call, std::move(command));
    });
  }

 private:
  Methods& methods_;
  const ServiceContext& context_;
};

}  // namespace

void add_auth_changes(Methods& methods,
                      const ServiceContext& context,
                      const std::shared_ptr<PasswordWorker>& worker) {
  ChangeMethods all(methods, context);
  all.add<EnableCall>("AuthEnable", [&context](const auto& call) { enable_auth(context, call); });
  all.add<UserAddCall>("UserAdd",
                       [&context, worker](const auto& call) { add_user(context, *worker, call); });
  all.add<ChangePasswordCall>("UserChangePassword", [&context, worker](const auto& call) {
    change_password(context, *worker, call);
  });
  all.add_plain<pb::AuthDisableResponse>("AuthDisable", &AuthChange::mutable_disable);
  all.add_plain<pb::AuthUserDeleteResponse>("UserDelete", &AuthChange::mutable_user_delete);
  all.add_plain<pb::AuthUserGrantRoleResponse>("UserGrantRole", &AuthChange::mutable_grant_role);
  all.add_plain<pb::AuthUserRevokeRoleResponse>("UserRevokeRole", &AuthChange::mutable_revoke_role);
  all.add_plain<pb::AuthRoleAddResponse>("RoleAdd", &AuthChange::mutable_role_add);
  all.add_plain<pb::AuthRoleDeleteResponse>("RoleDelete", &AuthChange::mutable_role_delete);
  all.add_plain<pb::AuthRoleGrantPermissionResponse>("RoleGrantPermission",
                                                     &AuthChange::mutable_grant_permission);
  all.add_plain<pb::AuthRoleRevokePermissionResponse>("RoleRevokePermission",
                                                      &AuthChange::mutable_revoke_permission);
}

}  // namespace kvstore
