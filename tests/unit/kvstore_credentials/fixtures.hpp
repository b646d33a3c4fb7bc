// Keys, times and comparisons that the tests of tokens share.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include "auth/credentials/jwt_key.hpp"
#include "auth/credentials/tokens.hpp"
#include "support/certificates.hpp"

namespace kvstore::auth::test {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace): only literals
using Outcome = CheckedToken::Outcome;
using raftkit::Errc;
using raftkit::test::written_by;

inline constexpr TokenTime kLogin{1'700'000'000s};
inline constexpr const char* kSharedSecret = "a shared secret\n";

/// Returns the same key for each call with a type, which is a value of JwtMethod::key_type.
inline std::shared_ptr<EVP_PKEY> key_of_type(const std::string& type) {
  static std::map<std::string, std::shared_ptr<EVP_PKEY>> keys;
  auto& key = keys[type];
  if (key != nullptr) return key;
  if (type == "RSA")
    key = KeyPtr(EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", std::size_t{2048}));
  else if (type == "ED25519")
    key = KeyPtr(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
  else
    key = KeyPtr(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", type.c_str()));
  return key;
}

/// Writes PKCS #8.
inline std::string private_pem(const EVP_PKEY* key) {
  return written_by([&](BIO* to) {
    return PEM_write_bio_PrivateKey(to, key, nullptr, nullptr, 0, nullptr, nullptr);
  });
}

inline std::string public_pem(const EVP_PKEY* key) {
  return written_by([&](BIO* to) { return PEM_write_bio_PUBKEY(to, key); });
}

/// Returns options with a TTL of five minutes.
inline TokenOptions jwt_options(const std::string& method, const JwtKey::Files& files) {
  auto key = JwtKey::create(find_jwt_method(method).value(), files);
  if (!key) throw std::runtime_error(key.error().message());
  return {.kind = TokenOptions::Kind::jwt, .key = *std::move(key)};
}

/// Returns options with a key that can sign.
inline TokenOptions jwt_options(const std::string& method) {
  const std::string type(find_jwt_method(method).value().key_type);
  const std::string content = type.empty() ? kSharedSecret : private_pem(key_of_type(type).get());
  return jwt_options(method, {.private_key = KeyFile{"priv-key", content}});
}

inline bool is_valid_for(const CheckedToken& checked, const Claims& claims) {
  return checked.outcome == Outcome::valid && checked.claims == claims;
}

/// Returns a variant of the valid `token` that `tokens` accepts, trying each truncation, some
/// suffixes, and several other characters at each position.
inline std::optional<std::string> accepted_variant(Tokens& tokens,
                                                   const std::string& token,
                                                   const std::string& secret) {
  std::optional<std::string> accepted;
  const auto attempt = [&](const std::string& variant) {
    if (variant != token && tokens.check(variant, secret, kLogin).outcome == Outcome::valid)
      accepted = variant;
  };
  for (std::size_t at = 0; at < token.size(); ++at) {
    attempt(token.substr(0, at));
    std::string variant = token;
    for (const int character : {token[at] + 1, int{'+'}, int{'/'}}) {
      variant[at] = static_cast<char>(character);
      attempt(variant);
    }
  }
  for (const char* const suffix : {"=", "==", "A", " ", "\n", ".", ".A"})
    attempt(token + suffix);
  return accepted;
}

}  // namespace kvstore::auth::test
