#include "auth/credentials/simple_token.hpp"

#include <cstddef>
#include <cstdint>

#include "raftkit/detail/endian.hpp"

#include "auth/credentials/base64.hpp"
#include "auth/credentials/mac.hpp"

namespace kvstore::auth {

using raftkit::append_big_endian;
using raftkit::Errc;
using raftkit::Error;
using raftkit::load_big_endian;
using raftkit::Result;

namespace {

constexpr char kSimpleVersion = 1;
constexpr std::size_t kSimpleRevisionOffset = 1;
constexpr std::size_t kSimpleTimeOffset = 9;
constexpr std::size_t kSimpleNonceOffset = 17;
constexpr std::size_t kSimpleUserOffset = 29;
constexpr std::size_t kSimpleMacBytes = 32;
/// Marks a nonce that begins with the password tag. kvstore 0.3.0 takes both for random bytes.
constexpr std::uint64_t kTagMark = 0x70776431;

}  // namespace

Result<std::string> make_simple_token(const Claims& claims,
                                      std::string_view secret,
                                      TokenTime now) {
  if (secret.empty())
    return Error(Errc::invalid_argument, "auth: the cluster has no secret to sign a token with");
  const auto nonce = random_bytes(kSimpleUserOffset - kSimpleNonceOffset);
  if (!nonce) return nonce.error();
  const std::chrono::nanoseconds issued = now.time_since_epoch();
  std::string payload(1, kSimpleVersion);
  append_big_endian(payload, claims.revision);
  append_big_endian(payload, static_cast<std::uint64_t>(issued.count()));
  if (claims.password_tag != 0) append_big_endian(payload, (kTagMark << 32) | claims.password_tag);
  payload.append(*nonce, 0, kSimpleUserOffset - payload.size()).append(claims.user);

  const std::string signed_part = to_base64url(payload);
  const auto mac = hmac_sha256(secret, signed_part);
  if (!mac) return mac.error();
  return signed_part + "." + to_base64url(*mac);
}

ParsedToken parse_simple_token(const TokenParts& token,
                               std::string_view secret,
                               std::chrono::nanoseconds ttl) {
  const auto payload = from_base64url(token.signed_part);
  const auto signature = from_base64url(token.signature);
  if (!payload || payload->size() <= kSimpleUserOffset || payload->front() != kSimpleVersion)
    return {};
  if (!signature || signature->size() != kSimpleMacBytes) return {};

  ParsedToken parsed;
  parsed.checked = {CheckedToken::Outcome::bad_signature,
                    {payload->substr(kSimpleUserOffset),
                     load_big_endian<std::uint64_t>(*payload, kSimpleRevisionOffset)}};
  if (const std::uint64_t marked = load_big_endian<std::uint64_t>(*payload, kSimpleNonceOffset);
      marked >> 32 == kTagMark)
    parsed.checked.claims.password_tag = static_cast<std::uint32_t>(marked);
  if (secret.empty()) return parsed;
  const auto mac = hmac_sha256(secret, token.signed_part);
  if (!mac || !equals_in_constant_time(*mac, *signature)) return parsed;

  const std::chrono::nanoseconds issued(
      static_cast<std::int64_t>(load_big_endian<std::uint64_t>(*payload, kSimpleTimeOffset)));
  parsed.checked.outcome = CheckedToken::Outcome::valid;
  parsed.expires =
      expiry_after(TokenTime(std::chrono::duration_cast<TokenTime::duration>(issued)), ttl);
  return parsed;
}

}  // namespace kvstore::auth
