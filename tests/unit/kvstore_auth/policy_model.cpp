#include "policy_model.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

namespace kvstore::test {

namespace {

/// The accesses that a request needs.
class Needs {
 public:
  explicit Needs(const Model& store) : store_(store) {}

  void add_lease(std::int64_t lease) {
    if (lease == 0) return;
    for (const std::string& key : store_.keys_of(lease))
      all_.push_back({Access::write, {key}});
  }
  void add(const PutRequest& request) {
    all_.push_back({Access::write, {request.key()}});
    if (request.prev_kv()) all_.push_back({Access::read, {request.key()}});
    add_lease(request.lease());
  }
  void add(const DeleteRangeRequest& request) {
    all_.push_back({Access::write, {request.key(), request.range_end()}});
    if (request.prev_kv()) all_.push_back({Access::read, {request.key(), request.range_end()}});
  }
  void add(const RequestOp& operation) {
    const RangeRequest& range = operation.request_range();
    if (operation.has_request_range())
      all_.push_back({Access::read, {range.key(), range.range_end()}});
    if (operation.has_request_put()) add(operation.request_put());
    if (operation.has_request_delete_range()) add(operation.request_delete_range());
    if (operation.has_request_txn()) add(operation.request_txn());
  }
  void add(const TxnRequest& request) {
    for (const Compare& compare : request.compare())
      all_.push_back({Access::read, {compare.key(), compare.range_end()}});
    for (const RequestOp& operation : request.success())
      add(operation);
    for (const RequestOp& operation : request.failure())
      add(operation);
  }

  [[nodiscard]] const std::vector<std::pair<Access, Span>>& all() const { return all_; }

 private:
  const Model& store_;
  std::vector<std::pair<Access, Span>> all_;
};

}  // namespace

PolicyModel::Refusal PolicyModel::apply(const AuthChange& change) {
  if (change.has_disable()) return disable();
  if (change.has_user_add()) return add(change.user_add());
  if (change.has_change_password()) return set_password(change.change_password());
  if (change.has_user_delete()) return edit(change.user_delete());
  if (change.has_grant_role()) return edit(change.grant_role());
  if (change.has_revoke_role()) return edit(change.revoke_role());
  if (change.has_role_add()) return edit(change.role_add());
  if (change.has_role_delete()) return edit(change.role_delete());
  if (change.has_grant_permission()) return edit(change.grant_permission());
  if (change.has_revoke_permission()) return edit(change.revoke_permission());
  return enable(change.enable());
}

PolicyModel::Refusal PolicyModel::next_revision() {
  ++revision_;
  return {};
}

PolicyModel::Refusal PolicyModel::enable(const std::string& secret) {
  if (is_enabled_) return {};
  if (!users_.contains("root")) return RequestError::root_user_missing;
  if (!users_.at("root").roles.contains("root")) return RequestError::root_role_missing;
  is_enabled_ = true;
  secret_ = secret;
  return {};
}

PolicyModel::Refusal PolicyModel::disable() {
  if (!is_enabled_) return {};
  is_enabled_ = false;
  logouts_.push_back({++revision_, std::nullopt});
  return {};
}

PolicyModel::Refusal PolicyModel::add(const AuthChange::Password& request) {
  if (request.user().empty()) return RequestError::user_name_empty;
  if (users_.contains(request.user())) return RequestError::user_exists;
  users_[request.user()] = {request.hash(), request.no_password()};
  logouts_.push_back({++revision_, request.user()});
  return {};
}

PolicyModel::Refusal PolicyModel::set_password(const AuthChange::Password& request) {
  if (!users_.contains(request.user())) return RequestError::user_not_found;
  User& user = users_.at(request.user());
  if (!user.has_no_password) user.hash = request.hash();
  logouts_.push_back({++revision_, request.user()});
  return {};
}

PolicyModel::Refusal PolicyModel::edit(const etcdserverpb::AuthUserDeleteRequest& request) {
  if (is_enabled_ && request.name() == "root") return RequestError::invalid_auth_management;
  if (users_.erase(request.name()) == 0) return RequestError::user_not_found;
  return next_revision();
}

PolicyModel::Refusal PolicyModel::edit(const etcdserverpb::AuthUserGrantRoleRequest& request) {
  if (!users_.contains(request.user())) return RequestError::user_not_found;
  if (request.role() != "root" && !roles_.contains(request.role()))
    return RequestError::role_not_found;
  if (!users_.at(request.user()).roles.insert(request.role()).second) return {};
  return next_revision();
}

PolicyModel::Refusal PolicyModel::edit(const etcdserverpb::AuthUserRevokeRoleRequest& request) {
  if (is_enabled_ && request.name() == "root" && request.role() == "root")
    return RequestError::invalid_auth_management;
  if (!users_.contains(request.name())) return RequestError::user_not_found;
  if (users_.at(request.name()).roles.erase(request.role()) == 0)
    return RequestError::role_not_granted;
  return next_revision();
}

PolicyModel::Refusal PolicyModel::edit(const etcdserverpb::AuthRoleAddRequest& request) {
  if (request.name().empty()) return RequestError::role_name_empty;
  if (!roles_.try_emplace(request.name()).second) return RequestError::role_exists;
  return next_revision();
}

PolicyModel::Refusal PolicyModel::edit(const etcdserverpb::AuthRoleDeleteRequest& request) {
  if (is_enabled_ && request.role() == "root") return RequestError::invalid_auth_management;
  if (roles_.erase(request.role()) == 0) return RequestError::role_not_found;
  for (auto& [name, user] : users_)
    user.roles.erase(request.role());
  return next_revision();
}

PolicyModel::Refusal PolicyModel::edit(
    const etcdserverpb::AuthRoleGrantPermissionRequest& request) {
  if (!request.has_perm()) return RequestError::permission_not_given;
  const Span span = {request.perm().key(), request.perm().range_end()};
  if (span.key.empty() || !span.contains(span.key) ||
      !Permission::Type_IsValid(request.perm().permtype()))
    return RequestError::invalid_auth_management;
  if (!roles_.contains(request.name())) return RequestError::role_not_found;
  roles_.at(request.name())[span] = request.perm().permtype();
  return next_revision();
}

PolicyModel::Refusal PolicyModel::edit(
    const etcdserverpb::AuthRoleRevokePermissionRequest& request) {
  if (!roles_.contains(request.role())) return RequestError::role_not_found;
  if (roles_.at(request.role()).erase({request.key(), request.range_end()}) == 0)
    return RequestError::permission_not_granted;
  return next_revision();
}

PolicyModel::Grants PolicyModel::grants_of(const std::string& role) const {
  return roles_.contains(role) ? roles_.at(role) : Grants();
}

Verdict PolicyModel::identity(const Caller& caller) const {
  if (!is_enabled_ || caller.kind == Caller::Kind::server) return Verdict::allowed;
  if (caller.kind == Caller::Kind::anonymous) return Verdict::no_identity;
  if (caller.kind == Caller::Kind::bad_token) return Verdict::bad_token;
  if (caller.kind == Caller::Kind::certificate)
    return users_.contains(caller.user) ? Verdict::allowed : Verdict::denied;
  for (const Logout& logout : logouts_) {
    if (logout.revision > caller.token_revision && logout.user.value_or(caller.user) == caller.user)
      return Verdict::ended_token;
  }
  return users_.contains(caller.user) ? Verdict::allowed : Verdict::ended_token;
}

bool PolicyModel::is_root(const Caller& caller) const {
  if (!is_enabled_ || caller.kind == Caller::Kind::server) return true;
  return identity(caller) == Verdict::allowed && users_.at(caller.user).roles.contains("root");
}

bool PolicyModel::is_granted(const User& user, Access access, const std::string& key) const {
  const auto other_type = access == Access::read ? Permission::WRITE : Permission::READ;
  for (const std::string& role : user.roles) {
    for (const auto& [span, type] : roles_.at(role)) {
      if (type != other_type && span.contains(key)) return true;
    }
  }
  return false;
}

bool PolicyModel::may(const Caller& caller, Access access, const Span& span) const {
  if (identity(caller) != Verdict::allowed) return false;
  if (is_root(caller)) return true;
  const auto keys = keys_in(span);
  return std::all_of(keys.begin(), keys.end(), [&](const std::string& key) {
    return is_granted(users_.at(caller.user), access, key);
  });
}

Verdict PolicyModel::judge(const Caller& caller, Access access, const Span& span) const {
  if (identity(caller) != Verdict::allowed) return identity(caller);
  return may(caller, access, span) ? Verdict::allowed : Verdict::denied;
}

Verdict PolicyModel::judge(const Caller& caller, const Command& command, const Model& store) const {
  // An empty transaction needs no identity. One that holds empty ones does, as it is logged.
  const bool is_empty_txn = command.has_txn() && command.txn().ByteSizeLong() == 0;
  if (is_empty_txn && caller.kind == Caller::Kind::anonymous) return Verdict::allowed;
  if (identity(caller) != Verdict::allowed) return identity(caller);
  Needs needs(store);
  if (command.has_put()) {
    needs.add(command.put());
  } else if (command.has_delete_range()) {
    needs.add(command.delete_range());
  } else if (command.has_txn()) {
    needs.add(command.txn());
  } else if (command.has_lease_revoke()) {
    needs.add_lease(command.lease_revoke().id());
  } else if (!command.has_lease_grant() && !is_root(caller)) {
    return Verdict::denied;
  }
  for (const auto& [access, span] : needs.all()) {
    if (!may(caller, access, span)) return Verdict::denied;
  }
  return Verdict::allowed;
}

std::string PolicyModel::describe() const {
  std::ostringstream text;
  text << "revision " << revision_ << (is_enabled_ ? ", enabled with " + secret_ : "");
  for (const auto& [name, user] : users_) {
    text << "\nuser " << name << (user.has_no_password ? " without password " : " ") << user.hash;
    for (const std::string& role : user.roles)
      text << ", " << role;
  }
  for (const auto& [name, grants] : roles_) {
    text << "\nrole " << name;
    for (const auto& [span, type] : grants)
      text << ", " << type << " [" << span.key << ' ' << span.range_end << ')';
  }
  return text.str();
}

std::string PolicyModel::describe(const auth::Policy& policy) {
  PolicyModel copy;
  copy.is_enabled_ = policy.is_enabled();
  copy.revision_ = policy.settings.revision();
  copy.secret_ = policy.settings.secret();
  std::string flaws;
  for (const auto& [name, user] : policy.users) {
    const std::set<std::string> roles(user->roles().begin(), user->roles().end());
    if (!std::equal(roles.begin(), roles.end(), user->roles().begin(), user->roles().end()))
      flaws += "\nthe roles of " + name + " are repeated or not sorted";
    copy.users_[name] = {user->password_hash(), user->no_password(), roles};
  }
  for (const auto& [name, role] : policy.roles) {
    Grants& grants = copy.roles_[name];
    for (const Permission& granted : role->record.permissions()) {
      const bool is_sorted = grants.empty() || grants.rbegin()->first.key <= granted.key();
      const Span span = {granted.key(), granted.range_end()};
      if (!grants.emplace(span, granted.permtype()).second || !is_sorted)
        flaws += "\nthe permissions of " + name + " are repeated or not sorted";
    }
  }
  return copy.describe() + flaws;
}

}  // namespace kvstore::test
