// The users and roles of a cluster, and whether authentication is enabled.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "auth/key_set.hpp"
#include "auth/policy_ptr.hpp"
#include "proto/kvstore.pb.h"

namespace kvstore::auth {

/// The name of the user that must exist while authentication is enabled, and of the role whose
/// holders may do everything.
inline constexpr std::string_view kRoot = "root";

/// Whether etcd 3.5 accepts the type and the range of `permission`. Others grant nothing.
[[nodiscard]] bool is_valid(const authpb::Permission& permission);
[[nodiscard]] bool holds(const StoredUser& user, std::string_view role);

/// A role's permissions, and the keys that they cover. Immutable.
struct Role {
  explicit Role(StoredRole its_record);

  StoredRole record;
  KeySet readable;
  KeySet writable;
};

/// A copy shares the users and roles with the original. Immutable once it is in a PolicyPtr.
struct Policy {
  template <class Value>
  using ByName = std::map<std::string, std::shared_ptr<const Value>, std::less<>>;

  Policy() { settings.set_revision(1); }

  /// These return null if there is no such name.
  [[nodiscard]] const StoredUser* find_user(std::string_view name) const;
  [[nodiscard]] const Role* find_role(std::string_view name) const;
  [[nodiscard]] bool is_enabled() const { return settings.enabled(); }

  AuthSettings settings;
  ByName<StoredUser> users;  ///< Each user's roles are sorted.
  ByName<Role> roles;
};

}  // namespace kvstore::auth
