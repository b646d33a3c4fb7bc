#include "wire/crc32c.hpp"

#include <array>

#include <boost/crc.hpp>

#include "wire/crc32c_cpu.hpp"

namespace raftkit::wire {

namespace {

// Polynomials over GF(2) modulo CRC-32C's; the highest bit is the factor of x^0.
constexpr std::uint32_t kPolynomial = 0x82F63B78;
constexpr std::uint32_t kOne = 0x80000000;
constexpr std::uint32_t kX = kOne >> 1U;

constexpr std::uint32_t times(std::uint32_t left, std::uint32_t right) {
  std::uint32_t product = 0;
  for (; left != 0; left <<= 1U) {
    if ((left & kOne) != 0) product ^= right;
    right = (right >> 1U) ^ ((right & 1U) != 0 ? kPolynomial : 0);
  }
  return product;
}

/// x to the power of 8 * 2^n.
constexpr auto kShifts = [] {
  std::array<std::uint32_t, 64> shifts{};
  std::uint32_t power = times(kX, kX);
  power = times(power, power);
  for (std::uint32_t& shift : shifts) {
    power = times(power, power);
    shift = power;
  }
  return shifts;
}();

}  // namespace

std::uint32_t crc32c_by_table(std::span<const std::byte> bytes, std::uint32_t seed) {
  // Boost takes the polynomial and the first remainder with their bits in the opposite order.
  std::uint32_t remainder = 0;
  for (unsigned bit = 0; bit < 32; ++bit)
    remainder = (remainder << 1U) | ((~seed >> bit) & 1U);
  boost::crc_optimal<32, 0x1EDC6F41, 0xFFFFFFFF, 0xFFFFFFFF, true, true> crc(remainder);
  crc.process_bytes(bytes.data(), bytes.size());
  return crc.checksum();
}

std::uint32_t crc32c_shift(std::uint32_t difference, std::uint64_t size) {
  for (const std::uint32_t shift : kShifts) {
    if (size == 0) break;
    if ((size & 1U) != 0) difference = times(shift, difference);
    size >>= 1U;
  }
  return difference;
}

}  // namespace raftkit::wire

std::uint32_t raftkit::crc32c(std::span<const std::byte> bytes, std::uint32_t seed) {
  static const wire::Crc32cFunction fastest = [] {
    const wire::Crc32cFunction of_cpu = wire::crc32c_of_cpu();
    return of_cpu != nullptr ? of_cpu : wire::crc32c_by_table;
  }();
  return fastest(bytes, seed);
}
