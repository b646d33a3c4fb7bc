#include <cstring>

#include "wire/crc32c_cpu.hpp"
#include "wire/crc32c_lanes.hpp"

#if defined(__x86_64__)
#include <nmmintrin.h>
#elif defined(__AARCH64EL__) && !defined(__clang__)
#include <arm_acle.h>
#include <sys/auxv.h>
#endif

namespace raftkit::wire {

#if defined(__x86_64__)

namespace {

[[gnu::target("sse4.2")]] std::uint64_t add_word(std::uint64_t crc, const std::byte* bytes) {
  std::uint64_t word = 0;
  std::memcpy(&word, bytes, sizeof word);
  return _mm_crc32_u64(crc, word);
}

[[gnu::target("sse4.2")]] std::uint64_t add_block(std::uint64_t crc, const std::byte* block) {
  static const LaneShift shift;
  std::uint64_t second = 0;
  std::uint64_t third = 0;
  for (std::size_t at = 0; at < kLaneBytes; at += sizeof crc) {
    crc = add_word(crc, block + at);
    second = add_word(second, block + kLaneBytes + at);
    third = add_word(third, block + 2 * kLaneBytes + at);
  }
  return shift(shift(crc) ^ second) ^ third;
}

[[gnu::target("sse4.2")]] std::uint32_t crc32c_by_instruction(std::span<const std::byte> bytes,
                                                              std::uint32_t seed) {
  std::uint64_t wide = ~seed;
  for (; bytes.size() >= kLaneBlockBytes; bytes = bytes.subspan(kLaneBlockBytes))
    wide = add_block(wide, bytes.data());
#pragma GCC unroll 4
  for (; bytes.size() >= sizeof wide; bytes = bytes.subspan(sizeof wide))
    wide = add_word(wide, bytes.data());
  auto crc = static_cast<std::uint32_t>(wide);
  for (const std::byte byte : bytes)
    crc = _mm_crc32_u8(crc, std::to_integer<std::uint8_t>(byte));
  return ~crc;
}

}  // namespace

Crc32cFunction crc32c_of_cpu() {
  __builtin_cpu_init();  // a static constructor may call this before the runtime's own has run
  return __builtin_cpu_supports("sse4.2") ? crc32c_by_instruction : nullptr;
}

#elif defined(__AARCH64EL__) && !defined(__clang__)

namespace {

[[gnu::target("+crc")]] std::uint32_t crc32c_by_instruction(std::span<const std::byte> bytes,
                                                            std::uint32_t seed) {
  std::uint32_t crc = ~seed;
  for (std::uint64_t word = 0; bytes.size() >= sizeof word; bytes = bytes.subspan(sizeof word)) {
    std::memcpy(&word, bytes.data(), sizeof word);
    crc = __crc32cd(crc, word);
  }
  for (const std::byte byte : bytes)
    crc = __crc32cb(crc, std::to_integer<std::uint8_t>(byte));
  return ~crc;
}

}  // namespace

Crc32cFunction crc32c_of_cpu() {
  return (::getauxval(AT_HWCAP) & HWCAP_CRC32) != 0 ? crc32c_by_instruction : nullptr;
}

#else

Crc32cFunction crc32c_of_cpu() {
  return nullptr;
}

#endif

}  // namespace raftkit::wire
