#include "differential/auth_model.hpp"

#include <algorithm>
#include <vector>

namespace kvstore::differential {

namespace {

/// The keys from `first` up to but not including `second`.
AuthModel::Range interval_of(const AuthModel::Range& range) {
  const auto& [key, range_end] = range;
  if (range_end == std::string(1, '\0')) return {key, std::string(16, '\xff')};  // behind all keys
  // A range without an end, or with one that is not behind its key, needs the rights of that key.
  return {key, range_end > key ? range_end : key + '\0'};
}

}  // namespace

void AuthModel::apply(const AuthStep& step) {
  if (step.is<etcdserverpb::AuthEnableRequest>()) is_enabled_ = true;
  if (step.is<etcdserverpb::AuthDisableRequest>()) {
    is_enabled_ = false;
    for (auto& login : logins_)
      login.second = Identity::ended_token;
  }
  if (const auto* login = step.as<etcdserverpb::AuthenticateRequest>())
    logins_[login->name()] = Identity::user;
  apply_to_users(step);
  apply_to_roles(step);
}

void AuthModel::apply_to_users(const AuthStep& step) {
  if (const auto* addition = step.as<etcdserverpb::AuthUserAddRequest>())
    users_[addition->name()].lacks_password = addition->options().no_password();
  if (const auto* deletion = step.as<etcdserverpb::AuthUserDeleteRequest>()) {
    users_.erase(deletion->name());
    end_token(deletion->name());
  }
  if (const auto* change = step.as<etcdserverpb::AuthUserChangePasswordRequest>())
    end_token(change->name());
  if (const auto* grant = step.as<etcdserverpb::AuthUserGrantRoleRequest>())
    users_.at(grant->user()).roles.insert(grant->role());
  if (const auto* revocation = step.as<etcdserverpb::AuthUserRevokeRoleRequest>())
    users_.at(revocation->name()).roles.erase(revocation->role());
}

void AuthModel::apply_to_roles(const AuthStep& step) {
  if (const auto* addition = step.as<etcdserverpb::AuthRoleAddRequest>())
    roles_.try_emplace(addition->name());
  if (const auto* deletion = step.as<etcdserverpb::AuthRoleDeleteRequest>()) {
    roles_.erase(deletion->role());
    for (auto& user : users_)
      user.second.roles.erase(deletion->role());
  }
  if (const auto* grant = step.as<etcdserverpb::AuthRoleGrantPermissionRequest>()) {
    const authpb::Permission& permission = grant->perm();
    roles_.at(grant->name())[{permission.key(), permission.range_end()}] = permission.permtype();
  }
  if (const auto* revocation = step.as<etcdserverpb::AuthRoleRevokePermissionRequest>())
    roles_.at(revocation->role()).erase({revocation->key(), revocation->range_end()});
}

void AuthModel::end_token(const std::string& user) {
  if (logins_.contains(user)) logins_[user] = Identity::ended_token;
}

Identity AuthModel::identity_of(const std::string& caller) const {
  const auto login = logins_.find(caller);
  return login == logins_.end() ? Identity::anonymous : login->second;
}

bool AuthModel::lacks_password(const std::string& user) const {
  return users_.contains(user) && users_.at(user).lacks_password;
}

bool AuthModel::has_role(const std::string& caller, const std::string& role) const {
  return identity_of(caller) == Identity::user && users_.at(caller).roles.contains(role);
}

bool AuthModel::is_unrestricted(const std::string& caller) const {
  return !is_enabled_ || has_role(caller, kRoot);
}

bool AuthModel::may(const std::string& caller, Access access, const Range& range) const {
  if (is_unrestricted(caller)) return true;
  const auto useless =
      access == Access::read ? authpb::Permission::WRITE : authpb::Permission::READ;
  std::vector<Range> granted;
  for (const auto& [role, permissions] : roles_) {
    for (const auto& [permitted, type] : permissions) {
      if (has_role(caller, role) && type != useless) granted.push_back(interval_of(permitted));
    }
  }
  std::sort(granted.begin(), granted.end());
  Range uncovered = interval_of(range);
  for (const auto& [begin, end] : granted) {
    if (begin <= uncovered.first) uncovered.first = std::max(uncovered.first, end);
  }
  return uncovered.first >= uncovered.second;
}

const AuthModel::Permissions* AuthModel::permissions_of(const std::string& role) const {
  const auto found = roles_.find(role);
  return found == roles_.end() ? nullptr : &found->second;
}

}  // namespace kvstore::differential
