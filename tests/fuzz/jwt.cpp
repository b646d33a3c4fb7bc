// Fuzzes kvstore's JWTs. No token is valid without the key's signature, the cache does not change
// the outcome, and an issued token returns its claims. The target signs some inputs itself, so that
// they reach the JSON parser.
#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include <openssl/evp.h>

#include "auth/credentials/base64.hpp"
#include "auth/credentials/jwt_key.hpp"
#include "auth/credentials/tokens.hpp"
#include "fuzz/input.hpp"
#include "fuzz/target.hpp"
#include "support/certificates.hpp"
#include "testing/check.hpp"

#if __has_include(<google/protobuf/stubs/logging.h>)
#include <google/protobuf/stubs/logging.h>
#endif

namespace raftkit::fuzz {

namespace {

namespace auth = kvstore::auth;
using testing::require;
using Outcome = auth::CheckedToken::Outcome;

/// What the rest of the input is.
enum class What : std::uint8_t { token = 0, header = 1, payload = 2, user = 3, signature = 4 };
constexpr std::uint8_t kKinds = 5;
constexpr auth::TokenTime kNow{std::chrono::seconds(1'700'000'000)};
constexpr std::string_view kHeader = R"({"alg":"HS256","typ":"JWT"})";
constexpr std::string_view kPayload = R"({"exp":1700000300,"revision":7,"username":"alice"})";

auth::TokenOptions options_for(std::string_view method, const std::string& private_key) {
  const auth::JwtKey::Files files{.private_key = auth::KeyFile{"priv-key", private_key}};
  return {.kind = auth::TokenOptions::Kind::jwt,
          .key = auth::JwtKey::create(auth::find_jwt_method(method).value(), files).value()};
}

const auth::TokenOptions& hs256() {
  static const auth::TokenOptions options = options_for("HS256", "secret");
  return options;
}

template <class... Parameters>
std::string new_private_key(const char* type, Parameters... parameters) {
  return test::key_text(
      {nullptr, auth::KeyPtr(EVP_PKEY_Q_keygen(nullptr, nullptr, type, parameters...))});
}

std::string with_signature(std::string_view signed_part) {
  return std::string(signed_part) + "." +
         auth::to_base64url(hs256().key->sign(signed_part).value());
}

std::string signed_token(std::string_view header, std::string_view payload) {
  return with_signature(auth::to_base64url(header) + "." + auth::to_base64url(payload));
}

auth::CheckedToken check_token(std::string_view token) {
  auth::CheckedToken checked = auth::Tokens(hs256()).check(token, "", kNow);
  // This cache holds the example, from which most inputs are derived.
  static const std::string example = signed_token(kHeader, kPayload);
  auth::Tokens warm(hs256());
  require(warm.check(example, "", kNow).outcome == Outcome::valid, "the example is not valid");
  const auth::CheckedToken cached = warm.check(token, "", kNow);
  require(cached.outcome == checked.outcome && cached.claims == checked.claims,
          "the cache changes the outcome");
  if (checked.outcome == Outcome::valid) {
    require(token == with_signature(token.substr(0, token.rfind('.'))), "a forged token is valid");
    require(!checked.claims.user.empty(), "a valid token names no user");
  }
  return checked;
}

void check_issued(const auth::Claims& claims) {
#if __has_include(<google/protobuf/stubs/logging.h>)
  const google::protobuf::LogSilencer silencer;  // Protobuf logs each name that is not UTF-8.
#endif
  const auto token = auth::Tokens(hs256()).issue(claims, "", kNow);
  if (!token) return;
  const auth::CheckedToken checked = check_token(*token);
  require(checked.outcome == Outcome::valid && checked.claims == claims,
          "an issued token does not return its claims");
}

void check_signature(std::uint64_t choice, std::string_view signature) {
  static const std::string rsa = new_private_key("RSA", std::size_t{1024});
  static const std::vector keys = {options_for("RS256", rsa).key,
                                   options_for("PS256", rsa).key,
                                   options_for("ES256", new_private_key("EC", "P-256")).key,
                                   options_for("EdDSA", new_private_key("ED25519")).key};
  require(!keys[choice % keys.size()]->verify(kPayload, signature), "a forged signature is valid");
}

}  // namespace

std::vector<std::string> examples() {
  const auto example =
      [](What what, std::string_view text, std::uint64_t number = 7) -> std::string {
    return Recipe().byte(static_cast<std::uint8_t>(what)).number(number).rest(text);
  };
  return {
      example(What::token, signed_token(kHeader, kPayload)),
      example(What::header, kHeader),
      example(What::payload, kPayload),
      example(
          What::payload,
          R"({"exp":1.8e9,"nbf":-1.5,"revision":0,"username":"\u00e4\n","a":[{"b":null},true]})"),
      example(What::user, "zo\xc3\xab \"\\"),
      example(What::signature, std::string(128, 's'), 1),
      example(What::signature, std::string(64, 's'), 2)};
}

}  // namespace raftkit::fuzz

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace fuzz = raftkit::fuzz;
  fuzz::Input input(data, size);
  const auto what = static_cast<fuzz::What>(input.byte() % fuzz::kKinds);
  const std::uint64_t number = input.number();
  const std::string_view text = input.rest();
  switch (what) {
    case fuzz::What::token:
      fuzz::check_token(text);
      break;
    case fuzz::What::header:
      fuzz::check_token(fuzz::signed_token(text, fuzz::kPayload));
      break;
    case fuzz::What::payload:
      fuzz::check_token(fuzz::signed_token(fuzz::kHeader, text));
      break;
    case fuzz::What::user:
      fuzz::check_issued({std::string(text), number});
      break;
    case fuzz::What::signature:
      fuzz::check_signature(number, text);
      break;
  }
  return 0;
}
