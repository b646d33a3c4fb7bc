// The signing methods of JWTs (RFC 7518 and RFC 8037), and a key that signs and verifies with one
// of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "raftkit/result.hpp"

#include "auth/credentials/key_file.hpp"
#include "auth/credentials/openssl.hpp"

namespace kvstore::auth {

struct JwtMethod {
  enum class Family : std::uint8_t { hmac, rsa, rsa_pss, ecdsa, eddsa };

  std::string_view name;  ///< The value of "alg".
  Family family = Family::hmac;
  const char* digest = nullptr;    ///< OpenSSL's name of the hash function. EdDSA has none.
  std::string_view key_type = {};  ///< "RSA", or the name of the curve. HMAC has none.
  std::size_t number_bytes = 0;    ///< For ECDSA, the size of each half of a signature.
};

[[nodiscard]] std::span<const JwtMethod> jwt_methods();
[[nodiscard]] std::optional<JwtMethod> find_jwt_method(std::string_view name);

/// Immutable.
class JwtKey {
 public:
  struct Files {
    std::optional<KeyFile> private_key =
        std::nullopt;                                  ///< For HMAC, every byte is part of the key.
    std::optional<KeyFile> public_key = std::nullopt;  ///< HMAC ignores it.
  };

  /// Errors: invalid_option if a key is missing or unusable, does not fit the method, or does not
  /// match the other key.
  [[nodiscard]] static raftkit::Result<std::shared_ptr<const JwtKey>> create(
      const JwtMethod& method, const Files& files);

  [[nodiscard]] const JwtMethod& method() const { return method_; }
  /// Returns a warning if the key is shorter than RFC 7518 requires, and otherwise nothing.
  [[nodiscard]] std::optional<std::string> weakness() const;
  /// Errors: not_supported if there is only a public key · io_error.
  [[nodiscard]] raftkit::Result<std::string> sign(std::string_view text) const;
  [[nodiscard]] bool verify(std::string_view text, std::string_view signature) const;

 private:
  explicit JwtKey(const JwtMethod& method) : method_(method) {}

  [[nodiscard]] raftkit::Result<void> load_secret(const Files& files);
  [[nodiscard]] raftkit::Result<void> load_key_pair(const Files& files);

  JwtMethod method_;
  std::string secret_;  ///< Set for HMAC.
  KeyPtr key_;          ///< Set for all other methods.
  bool can_sign_ = false;
};

}  // namespace kvstore::auth
