#include "auth/records.hpp"

#include <memory>
#include <utility>

namespace kvstore::auth {

namespace {

constexpr std::string_view kRolePrefix = "ur";
constexpr std::string_view kSettingsKey = "us";
constexpr std::string_view kUserPrefix = "uu";

bool parse_record(std::string_view value, google::protobuf::MessageLite& message) {
  return message.ParseFromArray(value.data(), static_cast<int>(value.size()));
}

std::string encode_record(const StoredUser& user) {
  return user.SerializeAsString();
}
std::string encode_record(const Role& role) {
  return role.record.SerializeAsString();
}

template <class Map>
void visit_changes(std::string_view prefix,
                   const Map& before,
                   const Map& after,
                   const RecordVisitor& visit) {
  for (const auto& [name, value] : before) {
    if (!after.contains(name)) visit(std::string(prefix) + name, std::nullopt);
  }
  for (const auto& [name, value] : after) {
    const auto old = before.find(name);
    if (old == before.end() || old->second != value)
      visit(std::string(prefix) + name, encode_record(*value));
  }
}

}  // namespace

bool load_record(Policy& policy, std::string_view key, std::string_view value) {
  if (key == kSettingsKey) return parse_record(value, policy.settings);
  if (key.starts_with(kUserPrefix)) {
    auto user = std::make_shared<StoredUser>();
    if (!parse_record(value, *user)) return false;
    policy.users.emplace(key.substr(kUserPrefix.size()), std::move(user));
    return true;
  }
  StoredRole role;
  if (!key.starts_with(kRolePrefix) || !parse_record(value, role)) return false;
  policy.roles.emplace(key.substr(kRolePrefix.size()), std::make_shared<Role>(std::move(role)));
  return true;
}

void for_each_changed_record(const Policy& before,
                             const Policy& after,
                             const RecordVisitor& visit) {
  visit_changes(kUserPrefix, before.users, after.users, visit);
  visit_changes(kRolePrefix, before.roles, after.roles, visit);
  const std::string settings = after.settings.SerializeAsString();
  if (settings == before.settings.SerializeAsString()) return;
  const bool is_initial = settings == initial_policy()->settings.SerializeAsString();
  visit(std::string(kSettingsKey), is_initial ? std::nullopt : std::optional(settings));
}

}  // namespace kvstore::auth
