// A shared pointer to a Policy, for headers that should not depend on protobuf.
#pragma once

#include <memory>

namespace kvstore::auth {

struct Policy;

/// Each change makes a new Policy, so equal pointers mean that nothing has changed.
using PolicyPtr = std::shared_ptr<const Policy>;

/// The policy of a new cluster: authentication is disabled, and there are no users and no roles.
[[nodiscard]] const PolicyPtr& initial_policy();

}  // namespace kvstore::auth
