// HMAC, random bytes and constant-time comparison, all from OpenSSL. Threads: any.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "raftkit/result.hpp"

namespace kvstore::auth {

inline constexpr std::size_t kSecretBytes = 32;

/// Errors: io_error.
[[nodiscard]] raftkit::Result<std::string> random_bytes(std::size_t count);
/// Errors: io_error, if OpenSSL fails.
[[nodiscard]] raftkit::Result<std::string> hmac_sha256(std::string_view key, std::string_view text);
/// `digest` is OpenSSL's name of a hash function, such as "SHA512". Errors: as hmac_sha256.
[[nodiscard]] raftkit::Result<std::string> hmac(const char* digest,
                                                std::string_view key,
                                                std::string_view text);
/// Takes a time that depends only on the lengths.
[[nodiscard]] bool equals_in_constant_time(std::string_view one, std::string_view other);

}  // namespace kvstore::auth
