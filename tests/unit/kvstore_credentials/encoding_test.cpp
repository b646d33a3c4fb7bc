#include <string>

#include <catch2/catch.hpp>

#include "auth/credentials/base64.hpp"
#include "auth/credentials/mac.hpp"

namespace kvstore::auth::test {

TEST_CASE("Base64url has no padding and uses the URL-safe alphabet", "[credentials]") {
  const auto [bytes, text] = GENERATE(table<std::string, std::string>(
      {{"", ""}, {"f", "Zg"}, {"fo", "Zm8"}, {"foo", "Zm9v"}, {"\xfb\xff\xfe", "-__-"}}));
  CHECK(to_base64url(bytes) == text);
  CHECK(from_base64url(text) == bytes);
}

TEST_CASE("Base64url is decoded only in its canonical form", "[credentials]") {
  const std::string text = GENERATE("Z",
                                    "Zh",
                                    "Zm9",
                                    "Zg==",
                                    "+__-",
                                    "-/_-",
                                    "Zm9v    ",
                                    "    Zm9v",
                                    "Zm9v\n",
                                    "Zm.v",
                                    "Zm9\xff",
                                    "    ");
  CAPTURE(text);
  CHECK_FALSE(from_base64url(text).has_value());
}

TEST_CASE("Standard base64 needs exactly its padding", "[credentials]") {
  CHECK(from_base64("Zg==") == "f");
  for (const char* const text : {"Zg", "Zg=", "Z===", "====", "Zg==Zg==", "=Zg="})
    CHECK_FALSE(from_base64(text).has_value());
}

TEST_CASE("The constant-time comparison notices a different length or byte", "[credentials]") {
  CHECK(equals_in_constant_time({}, ""));
  CHECK(equals_in_constant_time("abc", "abc"));
  CHECK_FALSE(equals_in_constant_time("abc", "abd"));
  CHECK_FALSE(equals_in_constant_time("ab", "abc"));
}

TEST_CASE("Each call returns new random bytes of the requested length", "[credentials]") {
  CHECK(random_bytes(kSecretBytes)->size() == kSecretBytes);
  CHECK(*random_bytes(kSecretBytes) != *random_bytes(kSecretBytes));
}

}  // namespace kvstore::auth::test
