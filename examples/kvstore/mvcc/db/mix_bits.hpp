// The bit mixer of the history hash and the lease hash.
#pragma once

#include <cstdint>

namespace kvstore::mvcc {

/// The finalizer of SplitMix64. Every bit of the result depends on every bit of `number`.
[[nodiscard]] constexpr std::uint64_t mix_bits(std::uint64_t number) {
  number = (number ^ (number >> 30)) * 0xbf58476d1ce4e5b9;
  number = (number ^ (number >> 27)) * 0x94d049bb133111eb;
  return number ^ (number >> 31);
}

}  // namespace kvstore::mvcc
