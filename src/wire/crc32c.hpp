// The checksum of frames and records.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "raftkit/crc32c.hpp"

namespace raftkit::wire {

using raftkit::crc32c;

/// crc32c() for a CPU without an instruction for it.
[[nodiscard]] std::uint32_t crc32c_by_table(std::span<const std::byte> bytes, std::uint32_t seed);

/// What `size` bytes make of a difference between two seeds: crc32c(a, x) ^ crc32c(a, y) ==
/// crc32c_shift(x ^ y, a.size()), whatever `a` is.
[[nodiscard]] std::uint32_t crc32c_shift(std::uint32_t difference, std::uint64_t size);

}  // namespace raftkit::wire
