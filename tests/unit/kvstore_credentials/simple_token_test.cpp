#include <cstdint>
#include <limits>
#include <string>
#include <thread>

#include <catch2/catch.hpp>

#include "fixtures.hpp"

namespace kvstore::auth::test {

namespace {

struct SimpleLogin {
  Claims claims{"alice", 7};
  Tokens tokens{TokenOptions{.ttl = 10s}};
  std::string token = tokens.issue(claims, "secret", kLogin).value();

  Outcome after(std::chrono::nanoseconds elapsed) {
    return tokens.check(token, "secret", kLogin + elapsed).outcome;
  }
};

}  // namespace

TEST_CASE("A simple token carries any name and revision to another member in header-safe ASCII",
          "[credentials]") {
  const Claims claims{std::string("a.\r\n\0\xff ", 7), std::numeric_limits<std::uint64_t>::max()};
  const std::string token = Tokens({}).issue(claims, "secret", kLogin).value();
  CHECK_THAT(token, Catch::Matchers::Matches("[-_A-Za-z0-9]+\\.[-_A-Za-z0-9]{43}"));
  CHECK(is_valid_for(Tokens({}).check(token, "secret", kLogin), claims));
}

TEST_CASE_METHOD(SimpleLogin,
                 "Two logins at the same time get different simple tokens",
                 "[credentials]") {
  CHECK(tokens.issue(claims, "secret", kLogin).value() != token);
}

TEST_CASE_METHOD(SimpleLogin,
                 "An unused simple token expires one TTL after the login",
                 "[credentials]") {
  CHECK(after(10s) == Outcome::expired);
  CHECK(after(10s - 1ns) == Outcome::valid);
}

TEST_CASE_METHOD(SimpleLogin,
                 "Each use renews a simple token until it has expired",
                 "[credentials]") {
  CHECK(after(9s) == Outcome::valid);
  CHECK(after(18s) == Outcome::valid);
  CHECK(after(28s) == Outcome::expired);
  CHECK(after(29s) == Outcome::expired);
}

TEST_CASE_METHOD(SimpleLogin,
                 "A simple token from the future is valid, and using it does not shorten its life",
                 "[credentials]") {
  CHECK(after(-1h) == Outcome::valid);
  CHECK(after(9s) == Outcome::valid);
}

TEST_CASE_METHOD(SimpleLogin, "A forged signature does not renew a simple token", "[credentials]") {
  REQUIRE(after(0s) == Outcome::valid);
  const std::string forged = token.substr(0, token.find('.') + 1) + std::string(43, 'A');
  CHECK(tokens.check(forged, "secret", kLogin + 9s).outcome == Outcome::bad_signature);
  CHECK(after(10s) == Outcome::expired);
}

TEST_CASE("The longest TTL does not overflow", "[credentials]") {
  Tokens tokens({.ttl = std::chrono::nanoseconds::max()});
  const std::string token = tokens.issue({"alice", 7}, "secret", kLogin).value();
  CHECK(tokens.check(token, "secret", kLogin + 24h).outcome == Outcome::valid);
}

TEST_CASE_METHOD(SimpleLogin,
                 "Under another secret or none, a cached simple token has a bad signature but "
                 "reports its claims",
                 "[credentials]") {
  REQUIRE(after(0s) == Outcome::valid);
  const CheckedToken checked = tokens.check(token, GENERATE("another", ""), kLogin);
  CHECK(checked.outcome == Outcome::bad_signature);
  CHECK(checked.claims == claims);
}

TEST_CASE_METHOD(SimpleLogin,
                 "No variant of a simple token is valid, whether or not the token is cached",
                 "[credentials]") {
  CHECK(accepted_variant(tokens, token, "secret").value_or("none") == "none");
  REQUIRE(after(0s) == Outcome::valid);
  CHECK(accepted_variant(tokens, token, "secret").value_or("none") == "none");
}

TEST_CASE("Text in another format is a malformed simple token", "[credentials]") {
  const std::string signature(43, 'A');
  const std::string user = "AQ" + std::string(38, 'A');
  Tokens tokens({});
  REQUIRE(tokens.check(user + "." + signature, "secret", kLogin).outcome == Outcome::bad_signature);

  const std::string token =
      GENERATE_COPY(as<std::string>(),
                    "",
                    ".",
                    "abcdefghijklmnop.18446744073709551615",
                    user + "." + signature.substr(3),
                    user.substr(0, 39) + "." + signature,     // The user name is empty.
                    "Ag" + user.substr(2) + "." + signature,  // The version is 2.
                    user + std::string(kMaxTokenBytes, 'A') + "." + signature);
  CHECK(tokens.check(token, "secret", kLogin).outcome == Outcome::malformed);
}

TEST_CASE_METHOD(SimpleLogin,
                 "A simple token needs a secret and a user name that fits",
                 "[credentials]") {
  CHECK(tokens.issue(claims, "", kLogin).error() == Errc::invalid_argument);
  CHECK(tokens.issue({"", 7}, "secret", kLogin).error() == Errc::invalid_argument);
  CHECK(tokens.issue({std::string(kMaxTokenBytes, 'a'), 7}, "secret", kLogin).error() ==
        Errc::invalid_argument);
}

TEST_CASE_METHOD(SimpleLogin,
                 "With tokens disabled, none is issued and every token is malformed",
                 "[credentials]") {
  Tokens disabled({.kind = TokenOptions::Kind::none});
  CHECK(disabled.issue(claims, "secret", kLogin).error() == Errc::not_supported);
  CHECK(disabled.check(token, "secret", kLogin).outcome == Outcome::malformed);
}

TEST_CASE_METHOD(SimpleLogin,
                 "Threads that check with different secrets each get the answer for their own",
                 "[credentials]") {
  const auto count_valid = [this](const char* secret, int& valid) {
    for (int round = 0; round < 2000; ++round)
      valid += tokens.check(token, secret, kLogin).outcome == Outcome::valid ? 1 : 0;
  };
  int with_right_secret = 0;
  int with_wrong_secret = 0;
  std::thread other([&] { count_valid("another", with_wrong_secret); });
  count_valid("secret", with_right_secret);
  other.join();
  CHECK(with_right_secret == 2000);
  CHECK(with_wrong_secret == 0);
}

}  // namespace kvstore::auth::test
