// Fuzzes the value of kvstore's --auth-token and the key file that it names. The parser either
// reports an invalid option or returns options whose tokens are valid.
#include <chrono>
#include <string>
#include <sys/mman.h>
#include <unistd.h>
#include <vector>

#include <openssl/err.h>
#include <openssl/pem.h>

#include "auth/credentials/openssl.hpp"
#include "auth/credentials/tokens.hpp"
#include "fuzz/input.hpp"
#include "fuzz/target.hpp"
#include "support/certificates.hpp"
#include "testing/check.hpp"

namespace raftkit::fuzz {

namespace {

namespace auth = kvstore::auth;
using testing::require;

constexpr auth::TokenTime kNow{std::chrono::seconds(1'700'000'000)};

/// Replaces each path in `text` with that of a file in memory that holds `content`, so that the
/// target reads no file of the machine.
std::string with_key_file(std::string text, std::string_view content) {
  static const int file = ::memfd_create("fuzz", 0);
  require(::ftruncate(file, 0) == 0 && ::pwrite(file, content.data(), content.size(), 0) >= 0,
          "the key file cannot be written");
  const std::string path = "/proc/self/fd/" + std::to_string(file);
  constexpr std::string_view marker = "-key=";
  for (auto at = text.find(marker); at != std::string::npos; at = text.find(marker, at)) {
    at += marker.size();
    text.replace(at, text.find(',', at) - at, path);
  }
  return text;
}

void check_options(const std::string& text, std::uint64_t ttl_seconds) {
  std::vector<std::string> warnings;
  const auto options = auth::parse_token_options(text, ttl_seconds, warnings);
  require(ERR_peek_error() == 0, "an error stays in OpenSSL's queue");
  if (!options) {
    require(options.error() == Errc::invalid_option, "the error has another code");
    require(options.error().message().starts_with("--auth-token"), "the error names no option");
    return;
  }
  auth::Tokens tokens(*options);
  const auto token = tokens.issue({"alice", 7}, "secret", kNow);
  if (!token) {
    require(token.error() == Errc::not_supported, "accepted options cannot sign");
    return;
  }
  require(tokens.check(*token, "secret", kNow).outcome == auth::CheckedToken::Outcome::valid,
          "a new token is not valid");
}

}  // namespace

std::vector<std::string> examples() {
  // The key is fixed, so that a seed always yields the same inputs.
  const std::string seed(32, 'k');
  const auth::KeyPtr key(EVP_PKEY_new_raw_private_key(
      EVP_PKEY_ED25519, nullptr, auth::input_bytes(seed), seed.size()));
  const std::string private_key = test::written_by([&](BIO* to) {
    return PEM_write_bio_PrivateKey(to, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
  const std::string public_key =
      test::written_by([&](BIO* to) { return PEM_write_bio_PUBKEY(to, key.get()); });
  const auto example = [](std::string_view text, std::string_view content) -> std::string {
    return Recipe().number(300).text(text).rest(content);
  };
  return {example("simple,ttl=5m", ""),
          example("jwt,sign-method=HS256,priv-key=,ttl=1h1.5s,other=1", "secret\n"),
          example("jwt,sign-method=EdDSA,pub-key=", public_key),
          example("jwt,sign-method=EdDSA,priv-key=,pub-key=", private_key + public_key)};
}

}  // namespace raftkit::fuzz

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace fuzz = raftkit::fuzz;
  fuzz::Input input(data, size);
  const std::uint64_t ttl_seconds = input.number();
  const std::string text(input.text());
  fuzz::check_options(fuzz::with_key_file(text, input.rest()), ttl_seconds);
  return 0;
}
