// SHA-1, which names members and clusters, and SHA-256, which identifies the data of a seed.
// Nothing depends on SHA-1 being secure.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

namespace raftkit::config {

/// The first eight bytes of the SHA-1 digest, read big-endian. Errors: not_supported: the OpenSSL
/// library refuses SHA-1.
[[nodiscard]] Result<std::uint64_t> digest_prefix(std::string_view bytes);

/// A derived cluster ID keeps these bits, so that a member can relate it to --initial-cluster
/// without knowing what else went into it.
inline constexpr std::uint64_t kKeptClusterIdBits = 0xffff;

/// Returns the digest of `bytes`, with the kept bits of `plain`. Errors: as digest_prefix().
[[nodiscard]] Result<ClusterId> derived_cluster_id(ClusterId plain, std::string_view bytes);

/// Returns the 32 bytes of the SHA-256 of the pieces that `next` gives, up to the first empty one.
/// Errors: those of `next` · not_supported: OpenSSL failed.
[[nodiscard]] Result<std::string> sha256(const std::function<Result<std::span<std::byte>>()>& next);

}  // namespace raftkit::config
