#include "backup/import_auth.hpp"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "mvcc/records.hpp"
#include "proto/auth.pb.h"

namespace kvstore::backup {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

namespace {

Result<void> import_setting(const bolt::Record& record, AuthSettings& settings) {
  if (record.key == "authEnabled") {
    // A damaged flag must not count as "disabled", which would admit every client.
    if (record.value.size() != 1 || static_cast<unsigned char>(record.value[0]) > 1)
      return Error(Errc::corrupt_data, "the record authEnabled is damaged");
    settings.set_enabled(record.value[0] == 1);
  } else if (record.key == "authRevision") {
    const auto revision = mvcc::decode_number(record.value);
    if (!revision) return Error(Errc::corrupt_data, "the record authRevision is damaged");
    settings.set_revision(std::max<std::uint64_t>(*revision, 1));
  }
  return {};
}

Result<void> import_user(const bolt::Record& record, auth::Policy& policy) {
  authpb::User found;
  if (!found.ParseFromArray(record.value.data(), static_cast<int>(record.value.size())) ||
      found.name() != record.key)
    return Error(Errc::corrupt_data, "the record of a user is damaged");
  auto user = std::make_shared<StoredUser>();
  user->set_no_password(found.options().no_password());
  if (!user->no_password()) user->set_password_hash(found.password());
  for (const std::string& role : std::set(found.roles().begin(), found.roles().end()))
    user->add_roles(role);
  user->set_credentials_revision(policy.settings.revision());
  policy.users.emplace(record.key, std::move(user));
  return {};
}

/// Duplicate and invalid permissions stay, as in etcd. auth::Role ignores the invalid ones.
Result<void> import_role(const bolt::Record& record, auth::Policy& policy) {
  authpb::Role found;
  if (!found.ParseFromArray(record.value.data(), static_cast<int>(record.value.size())) ||
      found.name() != record.key)
    return Error(Errc::corrupt_data, "the record of a role is damaged");
  found.DiscardUnknownFields();
  StoredRole role;
  role.mutable_permissions()->Swap(found.mutable_keypermission());
  policy.roles.emplace(record.key, std::make_shared<auth::Role>(std::move(role)));
  return {};
}

}  // namespace

Result<auth::Policy> read_etcd_policy(const bolt::Reader& file) {
  auth::Policy policy;
  auto read = file.for_each(
      "auth", [&](const bolt::Record& each) { return import_setting(each, policy.settings); });
  if (!read) return read.error();
  read = file.for_each("authUsers",
                       [&](const bolt::Record& each) { return import_user(each, policy); });
  if (!read) return read.error();
  read = file.for_each("authRoles",
                       [&](const bolt::Record& each) { return import_role(each, policy); });
  if (!read) return read.error();
  return policy;
}

}  // namespace kvstore::backup
