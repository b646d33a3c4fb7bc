// SHA-256 of data that arrive in pieces.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <openssl/evp.h>

#include "raftkit/result.hpp"

namespace kvstore::backup {

/// Owner: one thread at a time.
class Sha256 {
 public:
  Sha256();

  void add(std::string_view bytes);
  /// Returns the 32 bytes of the hash. Errors: not_supported: OpenSSL has failed at any step.
  [[nodiscard]] raftkit::Result<std::string> finish();

 private:
  std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context_;
  bool is_sound_;
};

}  // namespace kvstore::backup
