// Numbers of fixed width in little-endian and big-endian byte order, for the library and for
// kvstore. `bytes` is any contiguous range of bytes, and the caller checks that it is long enough.
#pragma once

#include <array>
#include <bit>
#include <concepts>
#include <cstddef>
#include <cstring>
#include <span>
#include <string>

namespace raftkit {

/// Writes `number` to the front of `bytes`.
template <std::unsigned_integral Number>
void store_little_endian(auto&& bytes, Number number) {
  static_assert(sizeof bytes[0] == 1);
  if constexpr (std::endian::native == std::endian::big) number = std::byteswap(number);
  std::memcpy(std::span(bytes).first(sizeof number).data(), &number, sizeof number);
}

template <std::unsigned_integral Number>
[[nodiscard]] Number load_little_endian(const auto& bytes, std::size_t offset = 0) {
  static_assert(sizeof bytes[0] == 1);
  Number number = 0;
  std::memcpy(&number, std::span(bytes).subspan(offset, sizeof number).data(), sizeof number);
  return std::endian::native == std::endian::big ? std::byteswap(number) : number;
}

template <std::unsigned_integral Number>
void append_little_endian(std::string& out, Number number) {
  std::array<char, sizeof number> bytes{};
  store_little_endian(bytes, number);
  out.append(bytes.data(), bytes.size());
}

template <std::unsigned_integral Number>
void store_big_endian(auto&& bytes, Number number) {
  store_little_endian(bytes, std::byteswap(number));
}

template <std::unsigned_integral Number>
[[nodiscard]] Number load_big_endian(const auto& bytes, std::size_t offset = 0) {
  return std::byteswap(load_little_endian<Number>(bytes, offset));
}

template <std::unsigned_integral Number>
void append_big_endian(std::string& out, Number number) {
  append_little_endian(out, std::byteswap(number));
}

[[nodiscard]] std::string big_endian(std::unsigned_integral auto number) {
  std::string bytes;
  append_big_endian(bytes, number);
  return bytes;
}

}  // namespace raftkit
