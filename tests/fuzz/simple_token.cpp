// Fuzzes kvstore's simple tokens. Only a token with the right HMAC is valid, the cache does not
// change the outcome, and an issued token returns its claims.
#include <chrono>
#include <string>
#include <vector>

#include "auth/credentials/base64.hpp"
#include "auth/credentials/mac.hpp"
#include "auth/credentials/tokens.hpp"
#include "fuzz/input.hpp"
#include "fuzz/target.hpp"
#include "testing/check.hpp"

namespace raftkit::fuzz {

namespace {

namespace auth = kvstore::auth;
using testing::require;
using Outcome = auth::CheckedToken::Outcome;

/// What the rest of the input is.
enum class What : std::uint8_t { token = 0, payload = 1, user = 2 };
constexpr std::uint8_t kKinds = 3;
constexpr auth::TokenTime kNow{std::chrono::seconds(1'700'000'000)};
constexpr std::string_view kSecret = "secret";

std::string signed_token(std::string_view payload) {
  const std::string signed_part = auth::to_base64url(payload);
  return signed_part + "." + auth::to_base64url(auth::hmac_sha256(kSecret, signed_part).value());
}

std::string example_payload() {
  // The byte 0x18 begins an issue time shortly after kNow.
  return "\1" + std::string(8, '\0') + std::string(8, '\x18') + "twelve bytes" + "alice";
}

std::string payload_of(std::string_view token) {
  return auth::from_base64url(token.substr(0, token.find('.'))).value_or("");
}

auth::CheckedToken check_token(std::string_view token) {
  auth::CheckedToken checked = auth::Tokens({}).check(token, kSecret, kNow);
  // This cache holds the example, from which most inputs are derived.
  static const std::string example = signed_token(example_payload());
  auth::Tokens warm({});
  require(warm.check(example, kSecret, kNow).outcome == Outcome::valid, "the example is not valid");
  const auth::CheckedToken cached = warm.check(token, kSecret, kNow);
  require(cached.outcome == checked.outcome && cached.claims == checked.claims,
          "the cache changes the outcome");
  if (checked.outcome == Outcome::valid)
    require(token == signed_token(payload_of(token)), "a forged or non-canonical token is valid");
  return checked;
}

void check_issued(const auth::Claims& claims) {
  const auto token = auth::Tokens({}).issue(claims, kSecret, kNow);
  if (!token) return;
  const auth::CheckedToken checked = check_token(*token);
  require(checked.outcome == Outcome::valid && checked.claims == claims,
          "an issued token does not return its claims");
}

}  // namespace

std::vector<std::string> examples() {
  const std::string payload = example_payload();
  const auto example = [](What what, std::string_view text) -> std::string {
    return Recipe().byte(static_cast<std::uint8_t>(what)).number(7).rest(text);
  };
  return {example(What::token, signed_token(payload)),
          example(What::payload, payload),
          example(What::user, "alice")};
}

}  // namespace raftkit::fuzz

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace fuzz = raftkit::fuzz;
  fuzz::Input input(data, size);
  const auto what = static_cast<fuzz::What>(input.byte() % fuzz::kKinds);
  const std::uint64_t revision = input.number();
  const std::string_view text = input.rest();
  switch (what) {
    case fuzz::What::token:
      fuzz::check_token(text);
      break;
    case fuzz::What::payload:
      fuzz::check_token(fuzz::signed_token(text));
      break;
    case fuzz::What::user:
      fuzz::check_issued({std::string(text), revision});
      break;
  }
  return 0;
}
