// What one caller may do under one policy.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "auth/caller.hpp"
#include "auth/key_set.hpp"
#include "auth/policy.hpp"

namespace kvstore::auth {

enum class Access : std::uint8_t { read, write };

enum class Verdict : std::uint8_t {
  allowed,
  no_identity,
  bad_token,
  /// Since the login, the user was deleted, the password was changed, or authentication was
  /// disabled.
  ended_token,
  denied,
};

/// A user has the union of the permissions of all its roles. Immutable.
class Rights {
 public:
  /// `policy` must outlive this object.
  Rights(const Policy& policy, const Caller& caller);

  /// The verdict on a request that any valid identity may make.
  [[nodiscard]] Verdict identity() const { return identity_; }
  /// The verdict on a request that needs a valid identity and `condition`.
  [[nodiscard]] Verdict require(bool condition) const {
    return identity_ != Verdict::allowed || condition ? identity_ : Verdict::denied;
  }
  /// True for holders of the role root, for the server, and for everybody while authentication is
  /// disabled.
  [[nodiscard]] bool is_unrestricted() const { return is_unrestricted_; }
  [[nodiscard]] bool holds_role(std::string_view role) const;

  /// Whether the permissions cover the whole interval, regardless of which keys exist.
  [[nodiscard]] bool may(Access access, const Interval& keys) const;
  /// Like may(), with a key and a range end as in a request.
  [[nodiscard]] bool may(Access access, std::string_view key, std::string_view range_end) const;
  /// Returns the first key after `keys.begin` that the permissions do not cover, which is empty if
  /// there is none. Returns nothing if they do not cover `keys.begin`. It may stop looking at
  /// `keys.end`.
  [[nodiscard]] std::optional<std::string_view> covered_until(Access access,
                                                              const Interval& keys) const;

 private:
  /// Returns the furthest end among the roles' intervals that contain `key`.
  [[nodiscard]] std::optional<std::string_view> furthest_end(Access access,
                                                             std::string_view key) const;

  const Policy& policy_;
  const StoredUser* user_ = nullptr;  // Null unless the caller is a valid user.
  Verdict identity_ = Verdict::allowed;
  bool is_unrestricted_ = false;
};

}  // namespace kvstore::auth
