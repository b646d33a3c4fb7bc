#include "auth/policy.hpp"

#include <algorithm>
#include <utility>

namespace kvstore::auth {

using authpb::Permission;

const PolicyPtr& initial_policy() {
  static const PolicyPtr policy = std::make_shared<const Policy>();
  return policy;
}

bool is_valid(const Permission& permission) {
  const std::string& end = permission.range_end();
  return Permission::Type_IsValid(permission.permtype()) && !permission.key().empty() &&
         (end.empty() || end == std::string_view("\0", 1) || end > permission.key());
}

bool holds(const StoredUser& user, std::string_view role) {
  return std::binary_search(user.roles().begin(), user.roles().end(), role);
}

Role::Role(StoredRole its_record) : record(std::move(its_record)) {
  for (const Permission& permission : record.permissions()) {
    if (!is_valid(permission)) continue;
    const Interval keys = Interval::of(permission.key(), permission.range_end());
    if (permission.permtype() != Permission::WRITE) readable.add(keys);
    if (permission.permtype() != Permission::READ) writable.add(keys);
  }
}

const StoredUser* Policy::find_user(std::string_view name) const {
  const auto found = users.find(name);
  return found == users.end() ? nullptr : found->second.get();
}

const Role* Policy::find_role(std::string_view name) const {
  const auto found = roles.find(name);
  return found == roles.end() ? nullptr : found->second.get();
}

}  // namespace kvstore::auth
