#include "auth/credentials/password.hpp"

#include <string>

#include <catch2/catch.hpp>

#include "fixtures.hpp"

namespace kvstore::auth::test {

namespace {

// The bcrypt hashes in this file come from golang.org/x/crypto/bcrypt, which etcd uses.
constexpr const char* kHorseHash = "$2a$04$LJiZnRrBLCJoeXs1b2kGO.vnBoKQUZ6hHiyPxqujVNg9FW.t7lOIa";

}  // namespace

TEST_CASE("A hash that etcd computed matches only its password", "[credentials]") {
  const auto [password, hash] = GENERATE(table<std::string, std::string>({
      {"correct horse", kHorseHash},
      {"", "$2a$04$HY9KiAM79JWhsDHqYlU5CepHtwD/mlM/mopLJL.gca95uqfNFwm/u"},
      {"p\xc3\xa4ss", "$2a$04$xqVDELDeU3Z.E8lERiOrF.C5pVNSF5qp0DqQiDJvcscwMaCC8hQu2"},
      // For this password, libxcrypt's own "$2a$" differs from etcd's.
      {"\xff\xff\xa3", "$2a$04$tnjRpxJzecNZkNjVP9A90ebVeX1UwR0IwcGDfYqBSgnfFF52fwdhS"},
  }));
  CHECK(verify_password(password, hash, 4));
  CHECK_FALSE(verify_password(password + "x", hash, 4));
}

TEST_CASE("Only the first 72 bytes of a password count at login", "[credentials]") {
  const std::string hash = "$2a$04$HOA0Ad1qB36beeGBmiFfbeHU.AoancWgRihTgu.iWoeHr1XF6cmu6";
  CHECK(verify_password(std::string(72, 'x'), hash, 4));
  CHECK(verify_password(std::string(72, 'x') + std::string(10000, 'y'), hash, 4));
  CHECK_FALSE(verify_password(std::string(71, 'x'), hash, 4));
}

TEST_CASE("A new hash has the given cost and its own salt", "[credentials]") {
  const std::string password(72, 'p');
  const std::string hash = hash_password(password, 5).value();
  CHECK(hash.starts_with("$2b$05$"));
  CHECK(verify_password(password, hash, 4));
  CHECK(hash_password(password, 5).value() != hash);
}

TEST_CASE("A password that bcrypt would truncate cannot be set", "[credentials]") {
  CHECK(hash_password(std::string(73, 'p'), 4).error().message() ==
        "bcrypt: password length exceeds 72 bytes");
  CHECK(hash_password(std::string("a\0b", 3), 4).error() == Errc::invalid_argument);
}

TEST_CASE("A cost outside bcrypt's range is refused", "[credentials]") {
  CHECK(hash_password("p", GENERATE(-1, 0, 3, 32)).error() == Errc::invalid_argument);
}

TEST_CASE("A NUL byte does not end a password at login", "[credentials]") {
  CHECK_FALSE(verify_password(std::string("correct horse\0x", 15), kHorseHash, 4));
}

TEST_CASE("Every correct variant and cost of bcrypt is a hash", "[credentials]") {
  const std::string prefix = GENERATE("$2a$04$", "$2b$10$", "$2y$31$");
  CHECK(is_bcrypt_hash(prefix + std::string(kHorseHash).substr(7)));
}

TEST_CASE("A hash with another prefix matches no password", "[credentials]") {
  const std::string prefix = GENERATE(
      "$2x$04$", "$2a$03$", "$2a$32$", "$2a$0:$", "$2a$+4$", "$2a$04.", "$2$04$", "$2a$04$.");
  const std::string hash = prefix + std::string(kHorseHash).substr(7);
  CHECK_FALSE(is_bcrypt_hash(hash));
  CHECK_FALSE(verify_password("correct horse", hash, 4));
}

TEST_CASE("Other formats of crypt match no password", "[credentials]") {
  // The last two are the hashes of "password" with DES and with MD5.
  const std::string hash = GENERATE(as<std::string>(),
                                    "",
                                    "*0",
                                    "$2a$04$" + std::string(53, '!'),
                                    "abJnggxhB/yWI",
                                    "$1$salt$qJH7.N4xYta3aEG/dfqo/0");
  CHECK_FALSE(is_bcrypt_hash(hash));
  CHECK_FALSE(verify_password("password", hash, 4));
}

TEST_CASE("A client's hash is accepted only as the base64 of a bcrypt hash", "[credentials]") {
  const std::string line =
      "JDJhJDA0JExKaVpuUnJCTENKb2VYczFiMmtHTy52bkJvS1FVWjZoSGl5UHhxdWpWTmc5RlcudDds";
  CHECK(decode_password_hash(line + "T0lh") == kHorseHash);
  CHECK(decode_password_hash(line + "\nT0lh\n") == kHorseHash);
  CHECK_FALSE(decode_password_hash(line).has_value());
  CHECK_FALSE(decode_password_hash(kHorseHash).has_value());
  CHECK_FALSE(decode_password_hash("").has_value());
}

}  // namespace kvstore::auth::test
