// Hardware-accelerated CRC-32C for x86-64 (SSE 4.2) and AArch64.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

namespace raftkit::wire {

/// The signature and contract of raftkit::crc32c().
using Crc32cFunction = std::uint32_t (*)(std::span<const std::byte> bytes, std::uint32_t seed);

/// Returns null if this CPU has no CRC-32C instruction.
[[nodiscard]] Crc32cFunction crc32c_of_cpu();

}  // namespace raftkit::wire
