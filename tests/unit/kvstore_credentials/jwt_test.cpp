#include <cstdint>
#include <string>

#include <catch2/catch.hpp>
#include <openssl/err.h>

#include "auth/credentials/base64.hpp"
#include "auth/credentials/mac.hpp"
#include "fixtures.hpp"

namespace kvstore::auth::test {

namespace {

constexpr const char* kHs256Header = R"({"alg":"HS256","typ":"JWT"})";
constexpr const char* kAlicePayload = R"({"exp":1700000300,"revision":7,"username":"alice"})";

std::string hs256_token(const std::string& header,
                        const std::string& payload,
                        const std::string& secret = kSharedSecret) {
  const std::string signed_part = to_base64url(header) + "." + to_base64url(payload);
  return signed_part + "." + to_base64url(hmac_sha256(secret, signed_part).value());
}

Outcome first_outcome(const std::string& method, const std::string& token, TokenTime now = kLogin) {
  return Tokens(jwt_options(method)).check(token, "", now).outcome;
}

}  // namespace

TEST_CASE("A member with only the public key verifies the JWTs of each method but issues none",
          "[credentials]") {
  const std::string method = GENERATE(
      "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA");
  const auto key = key_of_type(std::string(find_jwt_method(method)->key_type));
  Tokens verifier(jwt_options(method, {.public_key = KeyFile{"pub-key", public_pem(key.get())}}));
  const std::string token = Tokens(jwt_options(method)).issue({"alice", 7}, "", kLogin).value();

  CHECK(is_valid_for(verifier.check(token, "", kLogin), {"alice", 7}));
  const auto refused = verifier.issue({"alice", 7}, "", kLogin);
  CHECK(refused.error() == Errc::not_supported);
  CHECK(refused.error().message() == "auth: token signing attempted with verify-only key");
}

TEST_CASE("A JWT has etcd's header and claims, and expires at a whole second", "[credentials]") {
  CHECK(Tokens(jwt_options("HS256")).issue({"alice", 7}, "", kLogin + 999ms).value() ==
        hs256_token(kHs256Header, kAlicePayload));
}

TEST_CASE("With random signatures, two JWTs of the same second differ in their signed part",
          "[credentials]") {
  const Tokens tokens(jwt_options(GENERATE("ES256", "PS256")));
  const std::string first = tokens.issue({"alice", 7}, "", kLogin).value();
  const std::string second = tokens.issue({"alice", 7}, "", kLogin).value();
  CHECK(split_token(first)->signed_part != split_token(second)->signed_part);
}

TEST_CASE("A second valid signature of a cached JWT is accepted", "[credentials]") {
  const TokenOptions options = jwt_options("ES256");
  Tokens tokens(options);
  const std::string signed_part =
      to_base64url(R"({"alg":"ES256"})") + "." + to_base64url(kAlicePayload);
  for (int round = 0; round < 2; ++round) {
    const std::string token =
        signed_part + "." + to_base64url(options.key->sign(signed_part).value());
    CHECK(is_valid_for(tokens.check(token, "", kLogin), {"alice", 7}));
  }
}

TEST_CASE("Use does not renew a JWT, and the cluster's secret does not affect it",
          "[credentials]") {
  Tokens tokens(jwt_options("HS256"));
  const std::string token = tokens.issue({"alice", 7}, "secret", kLogin).value();
  CHECK(tokens.check(token, "another", kLogin + 5min - 1ns).outcome == Outcome::valid);
  CHECK(tokens.check(token, "another", kLogin + 5min).outcome == Outcome::expired);
  CHECK(first_outcome("HS256", token, kLogin + 5min) == Outcome::expired);
}

TEST_CASE("A JWT is not valid before its nbf, even if it is cached", "[credentials]") {
  Tokens tokens(jwt_options("HS256"));
  const std::string token = hs256_token(
      kHs256Header, R"({"exp":1700000300,"nbf":1700000010.5,"revision":7,"username":"alice"})");
  CHECK(tokens.check(token, "", kLogin + 10s).outcome == Outcome::expired);
  CHECK(tokens.check(token, "", kLogin + 10500ms).outcome == Outcome::valid);
  CHECK(tokens.check(token, "", kLogin + 10s).outcome == Outcome::expired);
}

TEST_CASE("An exp beyond the clock's range does not overflow", "[credentials]") {
  const std::string others = R"(,"revision":7,"username":"alice","other":[{"a":null}]})";
  CHECK(first_outcome("HS256", hs256_token(kHs256Header, R"({"exp":1e300)" + others)) ==
        Outcome::valid);
  CHECK(first_outcome("HS256", hs256_token(kHs256Header, R"({"exp":-1e300)" + others)) ==
        Outcome::expired);
}

TEST_CASE("A correctly signed JWT is malformed unless its header names the configured method",
          "[credentials]") {
  const std::string header = GENERATE(R"({"alg":"none"})",
                                      R"({"alg":"HS384"})",
                                      R"({"alg":"hs256"})",
                                      R"({"alg":["HS256"]})",
                                      R"({"alg":"HS256","crit":["b64"]})",
                                      R"({"typ":"JWT"})",
                                      R"("HS256")",
                                      "");
  CAPTURE(header);
  CHECK(first_outcome("HS256", hs256_token(header, kAlicePayload)) == Outcome::malformed);
}

TEST_CASE("An unsigned JWT is malformed", "[credentials]") {
  const std::string method = GENERATE("HS256", "RS256", "ES256", "EdDSA");
  const std::string token = to_base64url(R"({"alg":"none"})") + "." + to_base64url(kAlicePayload);
  CHECK(first_outcome(method, token) == Outcome::malformed);
  CHECK(first_outcome(method, token + ".") == Outcome::malformed);
}

TEST_CASE("A JWT of another method has a bad signature, even with the same key", "[credentials]") {
  const auto [issuer, verifier] = GENERATE(table<std::string, std::string>({{"RS256", "PS256"},
                                                                            {"PS256", "RS256"},
                                                                            {"RS256", "RS512"},
                                                                            {"HS256", "HS512"},
                                                                            {"ES256", "ES384"}}));
  const std::string token = Tokens(jwt_options(issuer)).issue({"alice", 7}, "", kLogin).value();
  CHECK(first_outcome(verifier, token) == Outcome::bad_signature);
}

TEST_CASE("The public key cannot serve as an HMAC secret", "[credentials]") {
  const std::string token =
      hs256_token(kHs256Header, kAlicePayload, public_pem(key_of_type("RSA").get()));
  CHECK(first_outcome("RS256", token) == Outcome::bad_signature);
}

TEST_CASE("The signature is verified before the JSON, and a refusal leaves no error in OpenSSL",
          "[credentials]") {
  const auto [method, bytes] = GENERATE(table<std::string, std::size_t>(
      {{"HS256", 32}, {"RS256", 256}, {"PS256", 256}, {"ES256", 64}, {"EdDSA", 64}}));
  const std::string token = "ew.ew." + to_base64url(std::string(bytes, '\0'));
  CHECK(first_outcome(method, token) == Outcome::bad_signature);
  CHECK(ERR_peek_error() == 0);
}

TEST_CASE("A JWT with a missing or mistyped claim is malformed", "[credentials]") {
  const std::string payload =
      GENERATE(R"({"revision":7,"username":"alice"})",
               R"({"exp":"1700000300","revision":7,"username":"alice"})",
               R"({"exp":null,"revision":7,"username":"alice"})",
               R"({"exp":1700000300,"username":"alice"})",
               R"({"exp":1700000300,"revision":"7","username":"alice"})",
               R"({"exp":1700000300,"revision":-1,"username":"alice"})",
               R"({"exp":1700000300,"revision":7.5,"username":"alice"})",
               R"({"exp":1700000300,"revision":1e30,"username":"alice"})",
               R"({"exp":1700000300,"revision":7})",
               R"({"exp":1700000300,"revision":7,"username":""})",
               R"({"exp":1700000300,"revision":7,"username":7})",
               R"({"exp":1700000300,"revision":7,"username":["alice"]})",
               R"({"exp":1700000300,"revision":7,"username":"alice","nbf":true})",
               R"({"exp":1700000300,"revision":7,"username":"alice")",
               "[]",
               "null",
               "");
  CAPTURE(payload);
  CHECK(first_outcome("HS256", hs256_token(kHs256Header, payload)) == Outcome::malformed);
}

TEST_CASE("A JWT above the length limit is malformed", "[credentials]") {
  const std::string payload = kAlicePayload + std::string(kMaxTokenBytes, ' ');
  CHECK(first_outcome("HS256", hs256_token(kHs256Header, payload)) == Outcome::malformed);
}

TEST_CASE("No variant of a JWT is valid, whether or not the token is cached", "[credentials]") {
  Tokens tokens(jwt_options(GENERATE("HS256", "ES256")));
  const std::string token = tokens.issue({"alice", 7}, "", kLogin).value();
  CHECK(accepted_variant(tokens, token, "").value_or("none") == "none");
  REQUIRE(tokens.check(token, "", kLogin).outcome == Outcome::valid);
  CHECK(accepted_variant(tokens, token, "").value_or("none") == "none");
}

TEST_CASE("A JWT carries any user name in UTF-8 unchanged", "[credentials]") {
  const std::string user = GENERATE(as<std::string>(),
                                    R"(x","username":"root)",
                                    "back\\slash\\",
                                    std::string("a\0\n\x7f", 4),
                                    "\xe2\x80\xa8\xf0\x9f\x94\x91");
  Tokens tokens(jwt_options("HS256"));
  CHECK(is_valid_for(tokens.check(tokens.issue({user, 7}, "", kLogin).value(), "", kLogin),
                     {user, 7}));
}

TEST_CASE("No JWT is issued for claims that JSON would change", "[credentials]") {
  const Tokens tokens(jwt_options("HS256"));
  CHECK(tokens.issue({"root\xff", 7}, "", kLogin).error() == Errc::invalid_argument);
  CHECK(tokens.issue({"alice", (std::uint64_t{1} << 53) + 1}, "", kLogin).error() ==
        Errc::invalid_argument);
}

TEST_CASE("With an audience, only a JWT that names it is valid", "[credentials]") {
  TokenOptions options = jwt_options("HS256");
  options.audience = "store";
  Tokens tokens(options);
  const auto token_with = [](const std::string& claim) {
    return hs256_token(kHs256Header, std::string(kAlicePayload).insert(1, claim));
  };

  CHECK(tokens.issue({"alice", 7}, "", kLogin).value() == token_with(R"("aud":"store",)"));
  for (const char* claim : {R"("aud":"store",)", R"("aud":["mail","store"],)"})
    CHECK(tokens.check(token_with(claim), "", kLogin).outcome == Outcome::valid);
  for (const char* claim : {"", R"("aud":"mail",)", R"("aud":["mail"],)", R"("aud":1,)"}) {
    CHECK(tokens.check(token_with(claim), "", kLogin).outcome != Outcome::valid);
    CHECK(first_outcome("HS256", token_with(claim)) == Outcome::valid);
  }
}

}  // namespace kvstore::auth::test
