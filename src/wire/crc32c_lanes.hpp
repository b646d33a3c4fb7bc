// The constants and the table for computing CRC-32C in three parallel lanes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "wire/crc32c.hpp"

namespace raftkit::wire {

/// The CPU can start a CRC instruction in every cycle, but its result takes three. A long input is
/// therefore read in blocks of three lanes, whose checksums do not depend on each other. Three
/// blocks cover nearly all of 4 KiB.
inline constexpr std::size_t kLaneBytes = 448;
inline constexpr std::size_t kLaneBlockBytes = 3 * kLaneBytes;

/// A lookup table for crc32c_shift(crc, kLaneBytes). That function is linear, so each byte of `crc`
/// can be shifted separately. Immutable.
class LaneShift {
 public:
  LaneShift() {
    for (std::size_t place = 0; place < table_.size(); ++place) {
      for (std::uint32_t byte = 0; byte < table_[place].size(); ++byte)
        table_[place][byte] = crc32c_shift(byte << (8 * place), kLaneBytes);
    }
  }

  std::uint64_t operator()(std::uint64_t crc) const {
    return table_[0][crc & 0xFFU] ^ table_[1][(crc >> 8U) & 0xFFU] ^
           table_[2][(crc >> 16U) & 0xFFU] ^ table_[3][(crc >> 24U) & 0xFFU];
  }

 private:
  std::array<std::array<std::uint32_t, 256>, 4> table_{};
};

}  // namespace raftkit::wire
