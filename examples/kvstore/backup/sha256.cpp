#include "backup/sha256.hpp"

#include <array>

namespace kvstore::backup {

Sha256::Sha256()
    : context_(EVP_MD_CTX_new(), EVP_MD_CTX_free),
      is_sound_(context_ != nullptr &&
                EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1) {}

void Sha256::add(std::string_view bytes) {
  is_sound_ = is_sound_ && EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1;
}

raftkit::Result<std::string> Sha256::finish() {
  std::array<unsigned char, 32> hash = {};
  if (!is_sound_ || EVP_DigestFinal_ex(context_.get(), hash.data(), nullptr) != 1)
    return raftkit::Error(raftkit::Errc::not_supported, "OpenSSL cannot compute SHA-256");
  return std::string(hash.begin(), hash.end());
}

}  // namespace kvstore::backup
