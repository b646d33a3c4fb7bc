#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "raftkit/health.hpp"

namespace raftkit {

namespace {

class KnownDigest final : public DigestSource {
 public:
  explicit KnownDigest(std::uint64_t digest) : digest_(digest) {}
  Result<std::optional<std::uint64_t>> step(std::size_t /*bytes*/) override {
    return std::optional(digest_);
  }

 private:
  std::uint64_t digest_;
};

/// Uses 64-bit FNV-1a. A CRC would not see into records that end with their own CRC.
class ContentDigest final : public DigestSource {
 public:
  explicit ContentDigest(std::unique_ptr<SnapshotSource> content) : content_(std::move(content)) {}

  Result<std::optional<std::uint64_t>> step(std::size_t bytes) override {
    std::vector<std::byte> buffer(std::min(bytes, kBufferBytes));
    for (std::size_t done = 0; done < bytes;) {
      const auto count = content_->read(buffer);
      if (!count) return count.error();
      if (*count == 0) return std::optional(hash_);
      for (const std::byte each : std::span(buffer).first(*count))
        hash_ = (hash_ ^ std::to_integer<std::uint64_t>(each)) * kPrime;
      done += *count;
    }
    return std::optional<std::uint64_t>();
  }

 private:
  static constexpr std::size_t kBufferBytes = std::size_t{64} << 10;
  static constexpr std::uint64_t kOffsetBasis = 0xcbf29ce484222325;
  static constexpr std::uint64_t kPrime = 0x100000001b3;

  std::unique_ptr<SnapshotSource> content_;
  std::uint64_t hash_ = kOffsetBasis;
};

}  // namespace

std::unique_ptr<DigestSource> make_digest_source(std::uint64_t digest) {
  return std::make_unique<KnownDigest>(digest);
}

std::unique_ptr<DigestSource> make_digest_source(std::unique_ptr<SnapshotSource> content) {
  return std::make_unique<ContentDigest>(std::move(content));
}

}  // namespace raftkit
