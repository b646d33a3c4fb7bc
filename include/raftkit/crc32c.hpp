// CRC-32C, the checksum of raftkit's files and frames. A state machine can use it for its own data.
//
// Tier: extend.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

namespace raftkit {

/// Returns the CRC-32C (Castagnoli) of `bytes`, with the CPU's instruction where it has one. `seed`
/// continues an earlier checksum: crc32c(a ‖ b) == crc32c(b, crc32c(a)). Link raftkit::wire.
/// Threads: any.
[[nodiscard]] std::uint32_t crc32c(std::span<const std::byte> bytes, std::uint32_t seed = 0);

}  // namespace raftkit
