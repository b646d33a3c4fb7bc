#include "auth/credentials/mac.hpp"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include "auth/credentials/openssl.hpp"

namespace kvstore::auth {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

Result<std::string> random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  if (RAND_bytes_ex(nullptr, output_bytes(bytes), count, 0) == 1) return bytes;
  ERR_clear_error();
  return Error(Errc::io_error, "OpenSSL cannot generate random bytes");
}

Result<std::string> hmac_sha256(std::string_view key, std::string_view text) {
  return hmac("SHA256", key, text);
}

Result<std::string> hmac(const char* digest, std::string_view key, std::string_view text) {
  std::string mac(EVP_MAX_MD_SIZE, '\0');
  std::size_t size = 0;
  if (EVP_Q_mac(nullptr,
                "HMAC",
                nullptr,
                digest,
                nullptr,
                input_bytes(key),
                key.size(),
                input_bytes(text),
                text.size(),
                output_bytes(mac),
                mac.size(),
                &size) == nullptr) {
    ERR_clear_error();
    return Error(Errc::io_error, "OpenSSL cannot compute an HMAC with " + std::string(digest));
  }
  mac.resize(size);
  return mac;
}

bool equals_in_constant_time(std::string_view one, std::string_view other) {
  return one.size() == other.size() &&
         CRYPTO_memcmp(input_bytes(one), input_bytes(other), one.size()) == 0;
}

}  // namespace kvstore::auth
