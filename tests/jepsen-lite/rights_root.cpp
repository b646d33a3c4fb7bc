#include "jepsen-lite/rights_root.hpp"

#include <chrono>
#include <stdexcept>
#include <thread>
#include <utility>

#include "jepsen-lite/client.hpp"
#include "jepsen-lite/token.hpp"

namespace raftkit::jepsen::rights {

namespace {

using AuthStub = etcdserverpb::Auth::Stub;

constexpr int kRootAttempts = 20;
constexpr std::chrono::milliseconds kBetweenRootAttempts{25};
constexpr std::chrono::seconds kLatestEnabling{60};
constexpr std::int64_t kLeaseBeyondTheRunSeconds = 1'000'000;

}  // namespace

RootClient::RootClient(const std::vector<std::string>& endpoints,
                       std::string token,
                       std::uint64_t seed)
    : token_(std::move(token)), random_(seed) {
  for (const std::string& endpoint : endpoints)
    channels_.push_back(connect(endpoint));
}

template <class Stub, class Sent, class Response>
std::optional<Response> RootClient::call(Method<Stub, Sent, Response> method, const Sent& request) {
  for (int attempt = 0; attempt < kRootAttempts; ++attempt) {
    std::size_t member = random_() % channels_.size();
    if (member == failed_member_) member = (member + 1) % channels_.size();
    grpc::ClientContext context;
    set_deadline(context);
    add_token(context, token_);
    Stub stub(channels_[member]);
    Response response;
    status_ = (stub.*method)(&context, request, &response);
    if (status_.ok()) return response;
    failed_member_ = member;
    const std::string error = status_.error_message();
    if (is_denial(error) || error.ends_with("invalid user ID or password")) {
      denials_.push_back("n" + std::to_string(member) + " refused a valid " +
                         std::string(Sent::descriptor()->name()) + ": " + error);
    }
    std::this_thread::sleep_for(kBetweenRootAttempts);
    if (outcome_of(status_) != Outcome::did_not_happen) break;
  }
  return std::nullopt;
}

std::string RootClient::enable_auth(const std::vector<std::string>& endpoints) {
  RootClient client(endpoints, "", 0);
  const auto latest = std::chrono::steady_clock::now() + kLatestEnabling;
  // Each step may fail because an earlier round has done it. A login proves that all are done.
  while (std::chrono::steady_clock::now() < latest) {
    client.add_user("root");
    client.grant_role("root");
    client.call(&AuthStub::AuthEnable, {});
    if (const auto token = client.log_in("root")) return *token;
  }
  throw std::runtime_error("cannot enable authentication: " + client.status_.error_message());
}

std::optional<Account> RootClient::create(const std::string& user) {
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(kLeaseBeyondTheRunSeconds);
  const auto lease = call(&etcdserverpb::Lease::Stub::LeaseGrant, grant);
  if (!lease) return std::nullopt;
  Account account{.user = user, .lease = lease->id()};

  etcdserverpb::PutRequest put;
  put.set_key(account.prefix() + "leased");
  put.set_value(value_written_at(elapsed()));
  put.set_lease(account.lease);
  const auto written = call(&etcdserverpb::KV::Stub::Put, put);
  if (!written) return std::nullopt;
  account.first_revision = written->header().revision();

  etcdserverpb::AuthRoleAddRequest role;
  role.set_name(user);
  const bool is_complete = call(&AuthStub::RoleAdd, role) && grant_permission(account) &&
                           add_user(user) && grant_role(user);
  return is_complete ? std::optional(account) : std::nullopt;
}

std::optional<std::string> RootClient::log_in(const std::string& user) {
  etcdserverpb::AuthenticateRequest request;
  request.set_name(user);
  request.set_password(password_);
  const auto response = call(&AuthStub::Authenticate, request);
  return response ? std::optional(response->token()) : std::nullopt;
}

bool RootClient::revoke(ChangeKind kind, const Account& account) {
  if (send_revocation(kind, account)) return true;
  const std::string error = status_.error_message();
  return error.ends_with("is not granted to the role") ||
         error.ends_with("is not granted to the user") || error.ends_with("user name not found");
}

bool RootClient::send_revocation(ChangeKind kind, const Account& account) {
  switch (kind) {
    case ChangeKind::revoke_permission: {
      etcdserverpb::AuthRoleRevokePermissionRequest request;
      request.set_role(account.user);
      request.set_key(account.prefix());
      request.set_range_end(account.prefix_end());
      return call(&AuthStub::RoleRevokePermission, request).has_value();
    }
    case ChangeKind::revoke_role: {
      etcdserverpb::AuthUserRevokeRoleRequest request;
      request.set_name(account.user);
      request.set_role(account.user);
      return call(&AuthStub::UserRevokeRole, request).has_value();
    }
    case ChangeKind::change_password: {
      password_ = std::to_string(random_());
      etcdserverpb::AuthUserChangePasswordRequest request;
      request.set_name(account.user);
      request.set_password(password_);
      return call(&AuthStub::UserChangePassword, request).has_value();
    }
    case ChangeKind::delete_user: {
      etcdserverpb::AuthUserDeleteRequest request;
      request.set_name(account.user);
      return call(&AuthStub::UserDelete, request).has_value();
    }
    case ChangeKind::grant:
      break;
  }
  throw std::logic_error("a grant is not a revocation");
}

bool RootClient::restore(ChangeKind kind, const Account& account) {
  switch (kind) {
    case ChangeKind::revoke_permission:
      return grant_permission(account);
    case ChangeKind::revoke_role:
      return grant_role(account.user);
    case ChangeKind::delete_user:
      return add_user(account.user) && grant_role(account.user);
    case ChangeKind::change_password:
    case ChangeKind::grant:
      break;
  }
  return true;
}

void RootClient::write(Session& session) {
  const Time begin = elapsed();
  etcdserverpb::PutRequest request;
  request.set_key(session.account().prefix() + "news");
  request.set_value(value_written_at(begin));
  if (call(&etcdserverpb::KV::Stub::Put, request)) session.record_write(begin);
}

bool RootClient::add_user(const std::string& user) {
  etcdserverpb::AuthUserAddRequest request;
  request.set_name(user);
  request.set_password(password_);
  return call(&AuthStub::UserAdd, request).has_value();
}

bool RootClient::grant_role(const std::string& user) {
  etcdserverpb::AuthUserGrantRoleRequest request;
  request.set_user(user);
  request.set_role(user);
  return call(&AuthStub::UserGrantRole, request).has_value();
}

bool RootClient::grant_permission(const Account& account) {
  etcdserverpb::AuthRoleGrantPermissionRequest request;
  request.set_name(account.user);
  request.mutable_perm()->set_permtype(authpb::Permission::READWRITE);
  request.mutable_perm()->set_key(account.prefix());
  request.mutable_perm()->set_range_end(account.prefix_end());
  return call(&AuthStub::RoleGrantPermission, request).has_value();
}

}  // namespace raftkit::jepsen::rights
