// A naive model of users, roles and permissions. It shares no logic with kvstore.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "auth/rights.hpp"
#include "auth_changes.hpp"
#include "key_universe.hpp"
#include "state_machine/request_error.hpp"
#include "unit/kvstore/model.hpp"

namespace kvstore::test {

using auth::Access;
using auth::Caller;
using auth::Verdict;

/// Keeps the grants as they were made, and searches all of them for each key.
class PolicyModel {
 public:
  using Refusal = std::optional<RequestError>;
  using Grants = std::map<Span, Permission::Type>;

  /// Does not ask who wants the change.
  Refusal apply(const AuthChange& change);

  [[nodiscard]] bool is_enabled() const { return is_enabled_; }
  [[nodiscard]] std::uint64_t revision() const { return revision_; }
  [[nodiscard]] Grants grants_of(const std::string& role) const;

  [[nodiscard]] Verdict identity(const Caller& caller) const;
  [[nodiscard]] bool may(const Caller& caller, Access access, const Span& span) const;
  [[nodiscard]] Verdict judge(const Caller& caller, Access access, const Span& span) const;
  /// `store` tells which keys are attached to leases.
  [[nodiscard]] Verdict judge(const Caller& caller,
                              const Command& command,
                              const Model& store) const;

  /// Both return the same text if the model and the policy agree.
  [[nodiscard]] std::string describe() const;
  [[nodiscard]] static std::string describe(const auth::Policy& policy);

 private:
  struct User {
    std::string hash;
    bool has_no_password = false;
    std::set<std::string> roles = {};
  };
  /// Ends the tokens that were issued before `revision`: those of `user`, or those of everybody.
  struct Logout {
    std::uint64_t revision = 0;
    std::optional<std::string> user;
  };

  Refusal enable(const std::string& secret);
  Refusal disable();
  Refusal add(const AuthChange::Password& request);
  Refusal set_password(const AuthChange::Password& request);
  Refusal edit(const etcdserverpb::AuthUserDeleteRequest& request);
  Refusal edit(const etcdserverpb::AuthUserGrantRoleRequest& request);
  Refusal edit(const etcdserverpb::AuthUserRevokeRoleRequest& request);
  Refusal edit(const etcdserverpb::AuthRoleAddRequest& request);
  Refusal edit(const etcdserverpb::AuthRoleDeleteRequest& request);
  Refusal edit(const etcdserverpb::AuthRoleGrantPermissionRequest& request);
  Refusal edit(const etcdserverpb::AuthRoleRevokePermissionRequest& request);
  Refusal next_revision();

  [[nodiscard]] bool is_root(const Caller& caller) const;
  [[nodiscard]] bool is_granted(const User& user, Access access, const std::string& key) const;

  bool is_enabled_ = false;
  std::uint64_t revision_ = 1;
  std::string secret_;
  std::map<std::string, User> users_;
  std::map<std::string, Grants> roles_;
  std::vector<Logout> logouts_;
};

}  // namespace kvstore::test
