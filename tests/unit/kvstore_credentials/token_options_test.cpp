#include "auth/credentials/token_options.hpp"

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <string>
#include <vector>

#include <catch2/catch.hpp>
#include <openssl/encoder.h>
#include <openssl/err.h>

#include "fixtures.hpp"
#include "support/temporary_directory.hpp"

namespace kvstore::auth::test {

namespace {

using Catch::Contains;

class OptionParser {
 public:
  /// Writes a new file and returns its path.
  std::string file(const std::string& content) {
    std::string path = directory / std::to_string(++files_);
    std::ofstream(path, std::ios::binary) << content;
    return path;
  }
  TokenOptions parse(const std::string& text, std::uint64_t ttl_seconds = 300) {
    auto options = parse_token_options(text, ttl_seconds, warnings);
    if (!options) FAIL(options.error().message());
    return *options;
  }
  std::string refusal(const std::string& text, std::uint64_t ttl_seconds = 300) {
    const auto options = parse_token_options(text, ttl_seconds, warnings);
    REQUIRE_FALSE(options.has_value());
    CHECK(options.error() == Errc::invalid_option);
    CHECK(ERR_peek_error() == 0);
    return options.error().message();
  }
  /// Returns the value of --auth-token. It omits a key that is empty.
  std::string jwt(const std::string& method,
                  const std::string& private_key,
                  const std::string& public_key = "") {
    std::string text = "jwt,sign-method=" + method;
    if (!private_key.empty()) text += ",priv-key=" + file(private_key);
    if (!public_key.empty()) text += ",pub-key=" + file(public_key);
    return text;
  }

  raftkit::test::TemporaryDirectory directory;
  std::vector<std::string> warnings;

 private:
  int files_ = 0;
};

/// Writes a part of the key in the form of its type, which is PKCS #1 or SEC 1.
std::string type_specific_pem(const EVP_PKEY* key, int selection) {
  const OpensslPtr<OSSL_ENCODER_CTX, OSSL_ENCODER_CTX_free> encoder(
      OSSL_ENCODER_CTX_new_for_pkey(key, selection, "PEM", "type-specific", nullptr));
  return written_by([&](BIO* to) { return OSSL_ENCODER_to_bio(encoder.get(), to); });
}

std::string saved_on_windows(const std::string& pem) {
  std::string saved = "\xef\xbb\xbf";
  for (const char character : pem)
    saved += character == '\n' ? std::string("\r\n") : std::string(1, character);
  return saved;
}

}  // namespace

TEST_CASE_METHOD(OptionParser,
                 "Simple tokens take their TTL from --auth-token-ttl",
                 "[credentials]") {
  const TokenOptions options = parse("simple", 17);
  CHECK(options.kind == TokenOptions::Kind::simple);
  CHECK(options.ttl == 17s);
  CHECK(warnings.empty());
}

TEST_CASE_METHOD(OptionParser,
                 "A TTL of zero for simple tokens means the default, with a warning",
                 "[credentials]") {
  CHECK(parse("simple", 0).ttl == 300s);
  CHECK_THAT(warnings.at(0), Contains("--auth-token-ttl"));
}

TEST_CASE_METHOD(OptionParser,
                 "A TTL that the clock cannot represent is refused",
                 "[credentials]") {
  CHECK(parse("simple", 9223372036).ttl == 9223372036s);
  CHECK_THAT(refusal("simple", 9223372037), Contains("--auth-token-ttl: 9223372037 is too large"));
}

TEST_CASE_METHOD(OptionParser, "An empty --auth-token disables tokens", "[credentials]") {
  CHECK(parse("").kind == TokenOptions::Kind::none);
}

TEST_CASE_METHOD(OptionParser, "A JWT takes its TTL only from the setting ttl", "[credentials]") {
  const std::string text = jwt("HS256", kSharedSecret);
  CHECK(parse(text, 17).ttl == 5min);
  CHECK(parse(text + ",ttl=", 17).ttl == 5min);
  CHECK(parse(text + ",ttl=1h1.5s", 17).ttl == 3601500ms);
  CHECK(warnings.empty());
}

TEST_CASE_METHOD(OptionParser,
                 "The HMAC secret is the whole file, including its newline",
                 "[credentials]") {
  const std::string token =
      Tokens(parse(jwt("HS256", kSharedSecret))).issue({"alice", 7}, "", kLogin).value();
  CHECK(Tokens(jwt_options("HS256")).check(token, "", kLogin).outcome == Outcome::valid);
  CHECK(Tokens(parse(jwt("HS256", "a shared secret"))).check(token, "", kLogin).outcome ==
        Outcome::bad_signature);
}

TEST_CASE_METHOD(OptionParser,
                 "Each ignored setting gets a warning that does not quote its value",
                 "[credentials]") {
  parse("simple,ttl=1h");
  parse(jwt("HS256", kSharedSecret, "unused") + ",secret=hunter2");
  REQUIRE(warnings.size() == 3);
  CHECK_THAT(warnings[0], Contains("use --auth-token-ttl"));
  CHECK_THAT(warnings[1], Contains("HS256 uses only priv-key"));
  CHECK_THAT(warnings[2], Contains("\"secret\" is ignored") && !Contains("hunter2"));
}

TEST_CASE_METHOD(OptionParser,
                 "An error in --auth-token names the value and the fix",
                 "[credentials]") {
  const auto [text, message] = GENERATE(table<std::string, std::string>({
      {"JWT", "the token type \"JWT\" is unknown; begin the value with simple or jwt"},
      {"simple,", "the setting \"\" must have the form NAME=VALUE"},
      {"jwt,RS256", "the setting \"RS256\" must have the form NAME=VALUE"},
      {"jwt,ttl=1m,ttl=1m", "the setting \"ttl\" is repeated; give it once"},
      {"jwt", "jwt needs a sign-method; set sign-method to one of RS256, RS384"},
      {"jwt,sign-method=none", "sign-method=none is unknown; set sign-method to one of"},
      {"jwt,sign-method=RS256,ttl=300", "ttl=300 must be a duration of at least 1s"},
      {"jwt,sign-method=RS256,ttl=999ms", "ttl=999ms must be a duration of at least 1s"},
      {"jwt,sign-method=RS256,ttl=-5m", "ttl=-5m must be a duration of at least 1s"},
      {"jwt,sign-method=RS256", "sign-method=RS256 needs a key; add priv-key=FILE"},
      {"jwt,sign-method=HS256,pub-key=a", "sign-method=HS256 needs a shared secret; add priv-key"},
  }));
  CHECK_THAT(refusal(text), Catch::StartsWith("--auth-token: " + message));
}

TEST_CASE_METHOD(OptionParser,
                 "A key file that is unreadable, empty or too large is refused",
                 "[credentials]") {
  const std::string text = "jwt,sign-method=HS256,priv-key=";
  const std::string missing = directory / "missing";
  CHECK_THAT(refusal(text + missing), Contains(missing + " cannot be used: No such file"));
  CHECK_THAT(refusal(text + directory.path()), Contains("give the path of a readable key file"));
  CHECK_THAT(refusal(text + file("")), Contains("the file is empty"));
  CHECK_THAT(refusal(text + file(std::string(65537, 'k'))), Contains("larger than 64 KiB"));
}

TEST_CASE_METHOD(OptionParser,
                 "Keys are read in every PEM form, also with CRLF and a byte order mark",
                 "[credentials]") {
  const std::string method = GENERATE("RS256", "ES256");
  const auto key = key_of_type(std::string(find_jwt_method(method)->key_type));
  std::vector private_forms{private_pem(key.get()), type_specific_pem(key.get(), EVP_PKEY_KEYPAIR)};
  std::vector public_forms{
      public_pem(key.get()),
      raftkit::test::certificate_text(raftkit::test::Pki().make({.key = key}))};
  if (method == "RS256")
    public_forms.push_back(type_specific_pem(key.get(), EVP_PKEY_PUBLIC_KEY));
  else  // openssl ecparam -genkey writes the parameters first.
    private_forms.push_back(type_specific_pem(key.get(), EVP_PKEY_KEY_PARAMETERS) +
                            private_forms[1]);

  for (const std::string& private_key : private_forms) {
    for (const std::string& public_key : public_forms) {
      const TokenOptions signer = parse(jwt(method, private_key, public_key));
      const TokenOptions verifier =
          parse(jwt(method, saved_on_windows(private_key), saved_on_windows(public_key)));
      CHECK(verifier.key->verify("text", signer.key->sign("text").value()));
    }
  }
}

TEST_CASE_METHOD(OptionParser, "The lines of a key may end with a lone CR", "[credentials]") {
  const auto key = key_of_type("P-256");
  std::string private_key = private_pem(key.get());
  std::string public_key = public_pem(key.get());
  std::replace(private_key.begin(), private_key.end(), '\n', '\r');
  std::replace(public_key.begin(), public_key.end(), '\n', '\r');

  const TokenOptions options = parse(jwt("ES256", private_key, public_key));

  CHECK(options.key->verify("text", options.key->sign("text").value()));
}

TEST_CASE_METHOD(OptionParser,
                 "A key must have the type and the curve of the method",
                 "[credentials]") {
  const auto [method, type] = GENERATE(table<std::string, std::string>({{"RS256", "P-256"},
                                                                        {"PS256", "ED25519"},
                                                                        {"ES256", "RSA"},
                                                                        {"ES256", "P-384"},
                                                                        {"ES256", "secp256k1"},
                                                                        {"ES512", "P-256"},
                                                                        {"EdDSA", "P-256"}}));
  const auto key = key_of_type(type);
  const std::string message = "contains a key of type " + type + ", but sign-method=" + method;
  CHECK_THAT(refusal(jwt(method, private_pem(key.get()))), Contains(message));
  CHECK_THAT(refusal(jwt(method, "", public_pem(key.get()))), Contains(message));
}

TEST_CASE_METHOD(OptionParser, "The two keys must form a pair", "[credentials]") {
  const KeyPtr other(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  CHECK_THAT(
      refusal(jwt("ES256", private_pem(key_of_type("P-256").get()), public_pem(other.get()))),
      Contains("does not match priv-key="));
}

TEST_CASE_METHOD(OptionParser,
                 "A key that is too short for the method is refused at the start",
                 "[credentials]") {
  const KeyPtr key(EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", std::size_t{1024}));
  CHECK_THAT(refusal(jwt("PS512", private_pem(key.get()))), Contains("is too short"));
}

TEST_CASE_METHOD(OptionParser, "An encrypted key is refused without a prompt", "[credentials]") {
  const auto write = GENERATE(&PEM_write_bio_PrivateKey, &PEM_write_bio_PrivateKey_traditional);
  const std::string pem = written_by([&](BIO* to) {
    return write(to,
                 key_of_type("P-256").get(),
                 EVP_aes_128_cbc(),
                 input_bytes("word"),
                 4,
                 nullptr,
                 nullptr);
  });
  CHECK_THAT(refusal(jwt("ES256", pem)), Contains("the key is encrypted"));
}

TEST_CASE_METHOD(OptionParser,
                 "A misplaced or damaged key is refused without being quoted",
                 "[credentials]") {
  const auto key = key_of_type(GENERATE("RSA", "P-256"));
  const std::string pem = private_pem(key.get());
  const std::string excerpt = pem.substr(pem.find('\n') + 1, 16);
  CHECK_THAT(refusal(jwt("RS256", pem.substr(0, 100))),
             Contains("must contain a private key") && !Contains(excerpt));
  CHECK_THAT(refusal(jwt("RS256", public_pem(key.get()))), Contains("must contain a private key"));
  CHECK_THAT(refusal(jwt("RS256", "", pem)),
             Contains("must contain a public key") && !Contains(excerpt));
  CHECK_THAT(refusal("jwt,sign-method=RS256,priv-key=" + pem),
             Contains("write the key to a file") && !Contains(excerpt));
}

}  // namespace kvstore::auth::test
