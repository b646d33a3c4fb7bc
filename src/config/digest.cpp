#include "config/digest.hpp"

#include <array>
#include <memory>

#include <openssl/evp.h>

#include "raftkit/detail/endian.hpp"

namespace raftkit::config {

Result<std::uint64_t> digest_prefix(std::string_view bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  if (EVP_Digest(bytes.data(), bytes.size(), digest.data(), nullptr, EVP_sha1(), nullptr) != 1)
    return Error(Errc::not_supported,
                 "OpenSSL does not provide SHA-1, which is needed to compute member IDs: enable "
                 "SHA-1 in OpenSSL's configuration");
  return load_big_endian<std::uint64_t>(digest);
}

Result<ClusterId> derived_cluster_id(ClusterId plain, std::string_view bytes) {
  const auto hash = digest_prefix(bytes);
  if (!hash) return hash.error();
  return ClusterId{(*hash & ~kKeptClusterIdBits) | (plain.value & kKeptClusterIdBits)};
}

Result<std::string> sha256(const std::function<Result<std::span<std::byte>>()>& next) {
  const Error failure(Errc::not_supported,
                      "OpenSSL cannot compute SHA-256: enable it in OpenSSL's configuration");
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> state(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  if (!state || EVP_DigestInit_ex(state.get(), EVP_sha256(), nullptr) != 1) return failure;
  while (true) {
    const auto piece = next();
    if (!piece) return piece.error();
    if (piece->empty()) break;
    if (EVP_DigestUpdate(state.get(), piece->data(), piece->size()) != 1) return failure;
  }
  std::array<unsigned char, 32> digest{};
  if (EVP_DigestFinal_ex(state.get(), digest.data(), nullptr) != 1) return failure;
  return std::string(digest.begin(), digest.end());
}

}  // namespace raftkit::config
