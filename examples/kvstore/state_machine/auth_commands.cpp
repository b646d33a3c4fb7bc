#include "state_machine/auth_commands.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "mvcc/leases.hpp"

namespace kvstore {

using auth::kRoot;
using authpb::Permission;
using raftkit::Result;

namespace {

/// Each user and each role is one record, and snapshots limit the size of a record.
constexpr std::size_t kMaxAuthRecordBytes = std::size_t{4} << 20;

/// Applies one change to a copy of a policy.
class PolicyEditor {
 public:
  using Refusal = std::optional<RequestError>;

  explicit PolicyEditor(const auth::Policy& before) : policy_(before) {}

  [[nodiscard]] Refusal apply(const AuthChange& change) {
    switch (change.change_case()) {
      case AuthChange::kEnable:
        return enable(change.enable());
      case AuthChange::kDisable:
        return disable();
      case AuthChange::kUserAdd:
        return add_user(change.user_add());
      case AuthChange::kUserDelete:
        return delete_user(change.user_delete().name());
      case AuthChange::kChangePassword:
        return change_password(change.change_password());
      case AuthChange::kGrantRole:
        return grant_role(change.grant_role());
      case AuthChange::kRevokeRole:
        return revoke_role(change.revoke_role());
      case AuthChange::kRoleAdd:
        return add_role(change.role_add().name());
      case AuthChange::kRoleDelete:
        return delete_role(change.role_delete().role());
      case AuthChange::kGrantPermission:
        return grant_permission(change.grant_permission());
      case AuthChange::kRevokePermission:
        return revoke_permission(change.revoke_permission());
      case AuthChange::kSetSecret:
        return set_secret(change.set_secret());
      case AuthChange::CHANGE_NOT_SET:
        break;
    }
    return RequestError::malformed_command;
  }

  [[nodiscard]] bool has_changed() const { return has_changed_; }
  [[nodiscard]] auth::PolicyPtr take() {
    return std::make_shared<const auth::Policy>(std::move(policy_));
  }

 private:
  std::uint64_t next_revision() {
    has_changed_ = true;
    policy_.settings.set_revision(policy_.settings.revision() + 1);
    return policy_.settings.revision();
  }

  /// As in etcd, enabling does not advance the auth revision.
  Refusal enable(const std::string& secret) {
    if (policy_.is_enabled()) return {};
    const StoredUser* root = policy_.find_user(kRoot);
    if (root == nullptr) return RequestError::root_user_missing;
    if (!auth::holds(*root, kRoot)) return RequestError::root_role_missing;
    policy_.settings.set_enabled(true);
    policy_.settings.set_secret(secret);
    has_changed_ = true;
    return {};
  }

  /// Only the first secret counts, so several members may propose one at the same time.
  Refusal set_secret(const std::string& secret) {
    if (!policy_.is_enabled() || !policy_.settings.secret().empty()) return {};
    policy_.settings.set_secret(secret);
    has_changed_ = true;
    return {};
  }

  Refusal disable() {
    if (!policy_.is_enabled()) return {};
    policy_.settings.set_enabled(false);
    policy_.settings.set_disabled_at(next_revision());
    return {};
  }

  Refusal add_user(const AuthChange::Password& added) {
    if (added.user().empty()) return RequestError::user_name_empty;
    if (policy_.users.contains(added.user())) return RequestError::user_exists;
    StoredUser user;
    user.set_no_password(added.no_password());
    return set_password(std::move(user), added);
  }

  Refusal change_password(const AuthChange::Password& changed) {
    const StoredUser* user = policy_.find_user(changed.user());
    if (user == nullptr) return RequestError::user_not_found;
    return set_password(*user, changed);
  }

  Refusal set_password(StoredUser user, const AuthChange::Password& password) {
    if (!user.no_password()) user.set_password_hash(password.hash());
    user.set_credentials_revision(next_revision());
    store_user(password.user(), std::move(user));
    return {};
  }

  Refusal delete_user(const std::string& name) {
    if (policy_.is_enabled() && name == kRoot) return RequestError::invalid_auth_management;
    if (policy_.users.erase(name) == 0) return RequestError::user_not_found;
    next_revision();
    return {};
  }

  Refusal grant_role(const etcdserverpb::AuthUserGrantRoleRequest& request) {
    const StoredUser* found = policy_.find_user(request.user());
    if (found == nullptr) return RequestError::user_not_found;
    if (request.role() != kRoot && !policy_.roles.contains(request.role()))
      return RequestError::role_not_found;
    if (auth::holds(*found, request.role())) return {};
    StoredUser user = *found;
    user.add_roles(request.role());
    std::sort(user.mutable_roles()->begin(), user.mutable_roles()->end());
    if (user.ByteSizeLong() > kMaxAuthRecordBytes) return RequestError::auth_record_too_large;
    store_user(request.user(), std::move(user));
    next_revision();
    return {};
  }

  Refusal revoke_role(const etcdserverpb::AuthUserRevokeRoleRequest& request) {
    if (policy_.is_enabled() && request.name() == kRoot && request.role() == kRoot)
      return RequestError::invalid_auth_management;
    const StoredUser* user = policy_.find_user(request.name());
    if (user == nullptr) return RequestError::user_not_found;
    if (!auth::holds(*user, request.role())) return RequestError::role_not_granted;
    store_user(request.name(), without_role(*user, request.role()));
    next_revision();
    return {};
  }

  Refusal add_role(const std::string& name) {
    if (name.empty()) return RequestError::role_name_empty;
    if (policy_.roles.contains(name)) return RequestError::role_exists;
    return store_role(name, {});
  }

  Refusal delete_role(const std::string& name) {
    if (policy_.is_enabled() && name == kRoot) return RequestError::invalid_auth_management;
    if (policy_.roles.erase(name) == 0) return RequestError::role_not_found;
    for (auto& [its_name, user] : policy_.users) {
      if (auth::holds(*user, name))
        user = std::make_shared<const StoredUser>(without_role(*user, name));
    }
    next_revision();
    return {};
  }

  Refusal grant_permission(const etcdserverpb::AuthRoleGrantPermissionRequest& request) {
    if (!request.has_perm()) return RequestError::permission_not_given;
    const Permission& granted = request.perm();
    if (!auth::is_valid(granted)) return RequestError::invalid_auth_management;
    const auth::Role* found = policy_.find_role(request.name());
    if (found == nullptr) return RequestError::role_not_found;
    StoredRole role = without_permission(found->record, granted.key(), granted.range_end());
    auto& permissions = *role.mutable_permissions();
    *permissions.Add() = granted;
    permissions.rbegin()->DiscardUnknownFields();
    // Only the pointers move, because a role can have thousands of permissions.
    std::stable_sort(
        permissions.pointer_begin(),
        permissions.pointer_end(),
        [](const Permission* one, const Permission* other) { return one->key() < other->key(); });
    if (role.ByteSizeLong() > kMaxAuthRecordBytes) return RequestError::auth_record_too_large;
    return store_role(request.name(), std::move(role));
  }

  Refusal revoke_permission(const etcdserverpb::AuthRoleRevokePermissionRequest& request) {
    const auth::Role* found = policy_.find_role(request.role());
    if (found == nullptr) return RequestError::role_not_found;
    StoredRole role = without_permission(found->record, request.key(), request.range_end());
    if (role.permissions_size() == found->record.permissions_size())
      return RequestError::permission_not_granted;
    return store_role(request.role(), std::move(role));
  }

  void store_user(const std::string& name, StoredUser user) {
    policy_.users[name] = std::make_shared<const StoredUser>(std::move(user));
  }

  Refusal store_role(const std::string& name, StoredRole role) {
    policy_.roles[name] = std::make_shared<const auth::Role>(std::move(role));
    next_revision();
    return {};
  }

  static StoredUser without_role(StoredUser user, const std::string& role) {
    auto& roles = *user.mutable_roles();
    roles.erase(std::remove(roles.begin(), roles.end(), role), roles.end());
    return user;
  }

  static StoredRole without_permission(const StoredRole& role,
                                       const std::string& key,
                                       const std::string& range_end) {
    StoredRole rest;
    for (const Permission& each : role.permissions()) {
      if (each.key() != key || each.range_end() != range_end) *rest.add_permissions() = each;
    }
    return rest;
  }

  auth::Policy policy_;
  bool has_changed_ = false;
};

}  // namespace

Result<auth::PolicyPtr> change_policy(const auth::PolicyPtr& policy, const AuthChange& change) {
  PolicyEditor editor(*policy);
  if (const auto refused = editor.apply(change)) return make_error(*refused);
  return editor.has_changed() ? editor.take() : policy;
}

bool allows_rollback(const auth::Policy& policy) {
  return policy.users.empty() && policy.roles.empty() && policy.settings.disabled_at() == 0;
}

Result<auth::Verdict> judge_lease(const mvcc::View& view,
                                  const auth::Rights& rights,
                                  auth::Access access,
                                  std::int64_t lease) {
  if (rights.identity() != auth::Verdict::allowed || rights.is_unrestricted())
    return rights.identity();
  std::string_view begin;
  for (;;) {
    // The end of the permitted interval around the next attached key. Empty: the scan is done.
    std::optional<std::string_view> end = std::string_view();
    const auto scanned = mvcc::scan_attached(view, {lease, begin}, [&](std::string_view key) {
      end = rights.covered_until(access, {std::string(key), ""});
      return false;
    });
    if (!scanned) return scanned.error();
    if (!end || end->empty()) return rights.require(end.has_value());
    begin = *end;
  }
}

RequestError to_request_error(auth::Verdict verdict) {
  switch (verdict) {
    case auth::Verdict::no_identity:
      return RequestError::no_identity;
    case auth::Verdict::bad_token:
      return RequestError::bad_token;
    case auth::Verdict::ended_token:
      return RequestError::ended_token;
    case auth::Verdict::allowed:
    case auth::Verdict::denied:
      break;
  }
  return RequestError::permission_denied;
}

}  // namespace kvstore
