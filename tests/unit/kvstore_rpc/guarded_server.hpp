// A LoneServer with authentication enabled, and with the user "ann", who may use the prefix "a/".
#pragma once

#include <string>

#include "lone_server.hpp"

namespace kvstore::test {

inline const Status kNoIdentity = {StatusCode::invalid_argument, "etcdserver: user name is empty"};
inline const Status kBadToken = {StatusCode::unauthenticated, "etcdserver: invalid auth token"};
inline const Status kDenied = {StatusCode::permission_denied, "etcdserver: permission denied"};

class GuardedServer : public LoneServer {
 public:
  GuardedServer() {
    context().bcrypt_cost = auth::kMinBcryptCost;
    add_user("root");
    add_user("ann");
    AuthChange change;
    change.mutable_role_add()->set_name("team");
    apply(change);
    grant_role("root", "root");
    grant_role("ann", "team");
    grant("a/", "a0");
    change.set_enable(std::string(32, 's'));
    apply(change);
    token = log_in("ann");
  }

  /// The password is the user's name.
  void add_user(const std::string& name) {
    etcdserverpb::AuthUserAddRequest request;
    request.set_name(name);
    request.set_password(name);
    (void)wait_for(ask<etcdserverpb::AuthUserAddResponse>("/etcdserverpb.Auth/UserAdd", request));
  }
  auto ask_login(const std::string& name, const std::string& password) {
    etcdserverpb::AuthenticateRequest request;
    request.set_name(name);
    request.set_password(password);
    return ask<etcdserverpb::AuthenticateResponse>("/etcdserverpb.Auth/Authenticate", request);
  }
  std::string log_in(const std::string& name) { return wait_for(ask_login(name, name)).token(); }
  auto ask_put(const PutRequest& request) {
    return ask<PutResponse>("/etcdserverpb.KV/Put", request);
  }
  auto ask_range(const RangeRequest& request) {
    return ask<RangeResponse>("/etcdserverpb.KV/Range", request);
  }
  auto ask_watch(const std::string& key, const std::string& range_end = "") {
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key(key);
    request.mutable_create_request()->set_range_end(range_end);
    auto watch = ask<etcdserverpb::WatchResponse>("/etcdserverpb.Watch/Watch", request);
    run_until([&] { return !watch->responses.empty() || watch->status; });
    return watch;
  }

  // The following functions change the store directly, as commands from another member do.

  void apply(Command command) {
    command.mutable_proposer()->set_is_server(true);
    if (is_refusal(machine.apply({command}).front())) throw std::runtime_error("it was refused");
  }
  void apply(const AuthChange& change) {
    Command command;
    *command.mutable_auth() = change;
    apply(command);
  }
  void grant_role(const std::string& user, const std::string& role) {
    AuthChange change;
    change.mutable_grant_role()->set_user(user);
    change.mutable_grant_role()->set_role(role);
    apply(change);
  }
  void grant(const std::string& key, const std::string& range_end) {
    AuthChange change;
    change.mutable_grant_permission()->set_name("team");
    authpb::Permission& permission = *change.mutable_grant_permission()->mutable_perm();
    permission.set_permtype(authpb::Permission::READWRITE);
    permission.set_key(key);
    permission.set_range_end(range_end);
    apply(change);
  }
  void revoke(const std::string& key, const std::string& range_end) {
    AuthChange change;
    change.mutable_revoke_permission()->set_role("team");
    change.mutable_revoke_permission()->set_key(key);
    change.mutable_revoke_permission()->set_range_end(range_end);
    apply(change);
  }
  void remove_password(const std::string& user) {
    AuthChange change;
    change.mutable_change_password()->set_user(user);
    apply(change);
  }
};

}  // namespace kvstore::test
