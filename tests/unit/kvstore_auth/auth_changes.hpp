// Functions that build the changes of users and roles.
#pragma once

#include <string>

#include "proto/kvstore.pb.h"

namespace kvstore::test {

using authpb::Permission;

[[nodiscard]] inline Command command_of(const AuthChange& change) {
  Command command;
  *command.mutable_auth() = change;
  return command;
}

[[nodiscard]] inline Permission permission_of(Permission::Type type,
                                              const std::string& key,
                                              const std::string& range_end = "") {
  Permission permission;
  permission.set_permtype(type);
  permission.set_key(key);
  permission.set_range_end(range_end);
  return permission;
}

[[nodiscard]] inline AuthChange enable_auth(const std::string& secret = "secret") {
  AuthChange change;
  change.set_enable(secret);
  return change;
}

[[nodiscard]] inline AuthChange disable_auth() {
  AuthChange change;
  change.mutable_disable();
  return change;
}

/// An empty `hash` adds a user without a password.
[[nodiscard]] inline AuthChange add_user(const std::string& user,
                                         const std::string& hash = "hash") {
  AuthChange change;
  change.mutable_user_add()->set_user(user);
  change.mutable_user_add()->set_hash(hash);
  change.mutable_user_add()->set_no_password(hash.empty());
  return change;
}

[[nodiscard]] inline AuthChange delete_user(const std::string& user) {
  AuthChange change;
  change.mutable_user_delete()->set_name(user);
  return change;
}

[[nodiscard]] inline AuthChange change_password(const std::string& user, const std::string& hash) {
  AuthChange change;
  change.mutable_change_password()->set_user(user);
  change.mutable_change_password()->set_hash(hash);
  return change;
}

[[nodiscard]] inline AuthChange grant_role(const std::string& user, const std::string& role) {
  AuthChange change;
  change.mutable_grant_role()->set_user(user);
  change.mutable_grant_role()->set_role(role);
  return change;
}

[[nodiscard]] inline AuthChange revoke_role(const std::string& user, const std::string& role) {
  AuthChange change;
  change.mutable_revoke_role()->set_name(user);
  change.mutable_revoke_role()->set_role(role);
  return change;
}

[[nodiscard]] inline AuthChange add_role(const std::string& role) {
  AuthChange change;
  change.mutable_role_add()->set_name(role);
  return change;
}

[[nodiscard]] inline AuthChange delete_role(const std::string& role) {
  AuthChange change;
  change.mutable_role_delete()->set_role(role);
  return change;
}

[[nodiscard]] inline AuthChange grant_permission(const std::string& role,
                                                 const Permission& permission) {
  AuthChange change;
  change.mutable_grant_permission()->set_name(role);
  *change.mutable_grant_permission()->mutable_perm() = permission;
  return change;
}

[[nodiscard]] inline AuthChange revoke_permission(const std::string& role,
                                                  const std::string& key,
                                                  const std::string& range_end) {
  AuthChange change;
  change.mutable_revoke_permission()->set_role(role);
  change.mutable_revoke_permission()->set_key(key);
  change.mutable_revoke_permission()->set_range_end(range_end);
  return change;
}

}  // namespace kvstore::test
