// SHA-256 of data that arrive in pieces.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>

#include "raftkit/result.hpp"

namespace raftkit::config {

/// Owner: one thread at a time.
class Sha256 {
 public:
  Sha256();
  Sha256(const Sha256&) = delete;
  Sha256(Sha256&&) = delete;
  Sha256& operator=(const Sha256&) = delete;
  Sha256& operator=(Sha256&&) = delete;
  ~Sha256();

  void add(std::span<const std::byte> bytes);
  /// Returns the 32 bytes of the digest. Call it once. Errors: not_supported: OpenSSL failed.
  [[nodiscard]] Result<std::string> finish();

 private:
  struct Context;
  std::unique_ptr<Context> context_;  // null after a failure
};

}  // namespace raftkit::config
