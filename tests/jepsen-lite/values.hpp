// Small and large values that are derived from a number, so that a reader can verify every byte.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>

namespace raftkit::jepsen {

/// No client writes this number, so a workload's check fails when a read returns it.
constexpr std::int64_t kDamagedValue = -999'999'999;

/// Returns bits that look random and that depend only on `number`.
[[nodiscard]] inline std::uint64_t scrambled(std::uint64_t number) {
  for (int round = 0; round < 2; ++round) {
    number = number * 6364136223846793005U + 1442695040888963407U;
    number ^= number >> 32U;
  }
  return number;
}

/// Returns the number in decimal, a colon, and bytes that do not compress: 1 to 20 KiB in all.
/// Short values are more frequent than long ones, and one in six has exactly 1 KiB.
[[nodiscard]] inline std::string large_value_of(std::int64_t number) {
  constexpr std::size_t least = 1 << 10;
  constexpr std::size_t most = 20 << 10;
  std::uint64_t bits = scrambled(~static_cast<std::uint64_t>(number));
  const std::size_t halvings = bits % 6;
  const std::size_t more = halvings == 5 ? 0 : (bits >> 8U) % (most - least + 1) >> halvings;
  std::string value = std::to_string(number) + ":";
  std::size_t done = value.size();
  value.resize(least + more);
  for (; done < value.size(); done += sizeof bits) {
    bits = scrambled(bits);
    std::memcpy(&value[done], &bits, std::min(sizeof bits, value.size() - done));
  }
  return value;
}

/// Returns a large value for a third of all numbers, and the number in decimal for the others.
[[nodiscard]] inline std::string value_of(std::int64_t number) {
  const bool is_large = scrambled(static_cast<std::uint64_t>(number)) % 3 == 0;
  return is_large ? large_value_of(number) : std::to_string(number);
}

/// Reverses value_of(). Returns kDamagedValue if any byte is wrong, missing or added.
[[nodiscard]] inline std::int64_t number_in(const std::string& value) {
  std::int64_t number = 0;
  std::from_chars(value.data(), value.data() + value.size(), number);
  return value == value_of(number) ? number : kDamagedValue;
}

}  // namespace raftkit::jepsen
