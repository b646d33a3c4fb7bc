#include "auth/credentials/password.hpp"

#include <algorithm>
#include <array>
#include <crypt.h>
#include <memory>

#include <openssl/crypto.h>

#include "raftkit/crc32c.hpp"

#include "auth/credentials/base64.hpp"
#include "auth/credentials/mac.hpp"

namespace kvstore::auth {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

namespace {

// A hash consists of "$2b$", a cost of two digits, "$", 22 characters of salt and a checksum of 31.
constexpr std::size_t kBcryptCostOffset = 4;
constexpr std::size_t kBcryptSaltOffset = 7;
constexpr std::size_t kBcryptChecksumOffset = 29;
constexpr std::size_t kBcryptHashBytes = 60;
constexpr std::string_view kBcryptAlphabet =
    "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

/// etcd computes this variant, although it labels its hashes "$2a$". Under that label, libxcrypt
/// computes another hash for some passwords that contain the byte 0xff.
constexpr const char* kBcryptVariant = "$2b$";

/// Hashes the first kMaxPasswordBytes of `password` with the cost and the salt in `setting`.
std::optional<std::string> run_bcrypt(std::string_view password, const std::string& setting) {
  const auto scratch = std::make_unique<crypt_data>();
  std::array<char, kMaxPasswordBytes + 1> phrase{};
  password.copy(phrase.data(), kMaxPasswordBytes);
  const char* const output =
      crypt_rn(phrase.data(), setting.c_str(), scratch.get(), sizeof(crypt_data));
  OPENSSL_cleanse(phrase.data(), phrase.size());
  std::optional<std::string> hash;
  if (output != nullptr && is_bcrypt_hash(output)) hash = output;
  OPENSSL_cleanse(scratch.get(), sizeof(crypt_data));
  return hash;
}

std::string dummy_setting(int cost) {
  const int bounded = std::clamp(cost, kMinBcryptCost, kMaxBcryptCost);
  std::string setting = kBcryptVariant;
  setting.append(bounded < 10 ? "0" : "").append(std::to_string(bounded)).append("$");
  setting.resize(kBcryptChecksumOffset, '.');
  return setting;
}

}  // namespace

Result<std::string> hash_password(std::string_view password, int cost) {
  if (password.size() > kMaxPasswordBytes)
    return Error(Errc::invalid_argument, "bcrypt: password length exceeds 72 bytes");
  if (password.contains('\0'))
    return Error(Errc::invalid_argument, "bcrypt: password contains a NUL byte");
  if (cost < kMinBcryptCost || cost > kMaxBcryptCost)
    return Error(Errc::invalid_argument,
                 "bcrypt: the cost is " + std::to_string(cost) + ", but it must be from 4 to 31");

  // Without random bytes from the caller, libxcrypt takes the salt from the operating system.
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting{};
  if (crypt_gensalt_rn(kBcryptVariant,
                       static_cast<unsigned long>(cost),
                       nullptr,
                       0,
                       setting.data(),
                       CRYPT_GENSALT_OUTPUT_SIZE) == nullptr)
    return Error(Errc::io_error, "bcrypt: libxcrypt cannot generate a salt");
  auto hash = run_bcrypt(password, setting.data());
  if (!hash) return Error(Errc::io_error, "bcrypt: libxcrypt cannot compute the hash");
  return *std::move(hash);
}

bool is_bcrypt_hash(std::string_view hash) {
  if (hash.size() != kBcryptHashBytes || hash[kBcryptSaltOffset - 1] != '$') return false;
  if (!hash.starts_with("$2a$") && !hash.starts_with("$2b$") && !hash.starts_with("$2y$"))
    return false;
  const std::string_view digits = hash.substr(kBcryptCostOffset, 2);
  if (digits.find_first_not_of("0123456789") != std::string_view::npos) return false;
  const int cost = (digits[0] - '0') * 10 + (digits[1] - '0');
  return cost >= kMinBcryptCost && cost <= kMaxBcryptCost &&
         hash.find_first_not_of(kBcryptAlphabet, kBcryptSaltOffset) == std::string_view::npos;
}

std::optional<std::string> decode_password_hash(std::string_view base64) {
  // Like etcd, this skips line breaks. The base64 command inserts one after 76 characters.
  std::string text(base64);
  std::erase_if(text, [](char character) { return character == '\r' || character == '\n'; });
  auto hash = from_base64(text);
  if (!hash || !is_bcrypt_hash(*hash)) return std::nullopt;
  return hash;
}

bool verify_password(std::string_view password, std::string_view hash, int dummy_cost) {
  if (!is_bcrypt_hash(hash) || password.contains('\0')) {
    run_bcrypt(password, dummy_setting(dummy_cost));
    return false;
  }
  std::string setting = kBcryptVariant;
  setting.append(hash.substr(kBcryptCostOffset, kBcryptChecksumOffset - kBcryptCostOffset));
  const auto computed = run_bcrypt(password, setting);
  return computed &&
         equals_in_constant_time(std::string_view(*computed).substr(kBcryptChecksumOffset),
                                 hash.substr(kBcryptChecksumOffset));
}

std::uint32_t password_tag(std::string_view hash, bool is_empty) {
  const std::uint32_t odd = raftkit::crc32c(std::as_bytes(std::span(hash))) | 1U;
  return is_empty ? odd << 1U : odd;
}

}  // namespace kvstore::auth
