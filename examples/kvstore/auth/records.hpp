// The encoding of a Policy as records of the store. The messages are in proto/kvstore.proto.
//
//   ur NAME -> StoredRole
//   us      -> AuthSettings
//   uu NAME -> StoredUser
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "auth/policy.hpp"

namespace kvstore::auth {

/// The first byte of the keys of these records.
inline constexpr char kAuthTable = 'u';

/// Adds one record to `policy`. Returns false if the record is damaged.
[[nodiscard]] bool load_record(Policy& policy, std::string_view key, std::string_view value);

/// A record without a value is to be deleted.
using RecordVisitor =
    std::function<void(const std::string& key, const std::optional<std::string>& value)>;
/// Visits the records that differ between `before` and `after`, which was made from a copy of it.
void for_each_changed_record(const Policy& before, const Policy& after, const RecordVisitor& visit);

}  // namespace kvstore::auth
