// Password hashing with bcrypt. Hashing takes tens of milliseconds, so it must not run on the main
// thread. Threads: any.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "raftkit/result.hpp"

namespace kvstore::auth {

inline constexpr int kMinBcryptCost = 4;
inline constexpr int kMaxBcryptCost = 31;
inline constexpr int kDefaultBcryptCost = 10;
/// bcrypt ignores all later bytes.
inline constexpr std::size_t kMaxPasswordBytes = 72;

/// Returns a hash that etcd can verify too. Errors: invalid_argument if the password is longer than
/// kMaxPasswordBytes or contains a NUL byte, or if the cost is out of range · io_error if the
/// system cannot provide a salt.
[[nodiscard]] raftkit::Result<std::string> hash_password(std::string_view password, int cost);

/// Whether `hash` has the form of a bcrypt hash. This function is cheap.
[[nodiscard]] bool is_bcrypt_hash(std::string_view hash);
/// Returns the bcrypt hash in `base64`, which is how clients send one, or nothing if there is none.
[[nodiscard]] std::optional<std::string> decode_password_hash(std::string_view base64);

/// Whether the first kMaxPasswordBytes of `password` match `hash`. If `hash` is no bcrypt hash, or
/// the password contains a NUL byte, it returns false after computing a hash of `dummy_cost`, so
/// that the response time does not tell whether a user exists.
[[nodiscard]] bool verify_password(std::string_view password,
                                   std::string_view hash,
                                   int dummy_cost);

/// Returns a number other than 0 that differs for each new hash. It says nothing about the
/// password, because the hash is salted. But a login with the empty password gets another number.
[[nodiscard]] std::uint32_t password_tag(std::string_view hash, bool is_empty = false);

}  // namespace kvstore::auth
