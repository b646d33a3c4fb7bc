// A simple model of users, roles and logins, which predicts the requests that meet a hole of etcd.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "differential/auth_step.hpp"

namespace kvstore::differential {

enum class Identity : std::uint8_t { anonymous, ended_token, user };
enum class Access : std::uint8_t { read, write };

/// Owner: the test's thread.
class AuthModel {
 public:
  using Range = std::pair<std::string, std::string>;  ///< key and range_end
  using Permissions = std::map<Range, authpb::Permission::Type>;

  /// Takes note of a step that both servers have carried out.
  void apply(const AuthStep& step);

  [[nodiscard]] bool is_enabled() const { return is_enabled_; }
  [[nodiscard]] Identity identity_of(const std::string& caller) const;
  [[nodiscard]] bool lacks_password(const std::string& user) const;
  [[nodiscard]] bool has_role(const std::string& caller, const std::string& role) const;
  /// Whether the caller may do everything, as everybody may while authentication is disabled.
  [[nodiscard]] bool is_unrestricted(const std::string& caller) const;
  [[nodiscard]] bool may(const std::string& caller, Access access, const Range& range) const;
  /// Returns null if the role does not exist.
  [[nodiscard]] const Permissions* permissions_of(const std::string& role) const;

 private:
  struct User {
    std::set<std::string> roles;
    bool lacks_password = false;
  };

  void apply_to_users(const AuthStep& step);
  void apply_to_roles(const AuthStep& step);
  void end_token(const std::string& user);

  bool is_enabled_ = false;
  std::map<std::string, User> users_;
  std::map<std::string, Permissions> roles_;
  std::map<std::string, Identity> logins_;  // what each user's last token stands for
};

}  // namespace kvstore::differential
