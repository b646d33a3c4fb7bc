#include "config/sha256.hpp"

#include <array>

#include <openssl/evp.h>

namespace raftkit::config {

struct Sha256::Context {
  std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> state{EVP_MD_CTX_new(), EVP_MD_CTX_free};
};

Sha256::Sha256() : context_(std::make_unique<Context>()) {
  EVP_MD_CTX* const state = context_->state.get();
  if (state == nullptr || EVP_DigestInit_ex(state, EVP_sha256(), nullptr) != 1) context_.reset();
}

Sha256::~Sha256() = default;  // Context is complete only here

void Sha256::add(std::span<const std::byte> bytes) {
  if (context_ && EVP_DigestUpdate(context_->state.get(), bytes.data(), bytes.size()) != 1)
    context_.reset();
}

Result<std::string> Sha256::finish() {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  if (!context_ || EVP_DigestFinal_ex(context_->state.get(), digest.data(), &size) != 1) {
    return Error(Errc::not_supported,
                 "OpenSSL cannot compute SHA-256: enable it in OpenSSL's configuration");
  }
  return std::string(digest.begin(), digest.begin() + size);
}

}  // namespace raftkit::config
