// Fixed-width numbers in files: little-endian. Only keys are big-endian, so that they sort.
#pragma once

#include <array>
#include <concepts>
#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>

#include "raftkit/detail/endian.hpp"

namespace raftkit::storage {

[[nodiscard]] inline std::span<const std::byte> bytes_of(std::string_view text) {
  return std::as_bytes(std::span(text.data(), text.size()));
}
[[nodiscard]] inline std::string_view text_of(std::span<const std::byte> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

template <class Number>
  requires std::is_unsigned_v<Number>
void put(std::string& target, std::type_identity_t<Number> value) {
  append_little_endian(target, value);
}

/// Returns the numbers one after another, each in its own width.
template <std::unsigned_integral... Number>
[[nodiscard]] std::array<std::byte, (sizeof(Number) + ...)> pack(Number... values) {
  std::array<std::byte, (sizeof(Number) + ...)> bytes;
  std::size_t at = 0;
  ((store_little_endian(std::span(bytes).subspan(at), values), at += sizeof values), ...);
  return bytes;
}

/// Takes a record apart from the front. Reading past its end yields zeros and sets failed().
class RecordReader {
 public:
  explicit RecordReader(std::string_view bytes) : rest_(bytes) {}

  template <class Number>
    requires std::is_unsigned_v<Number>
  Number take() {
    if (rest_.size() < sizeof(Number)) {
      rest_ = {};
      failed_ = true;
      return 0;
    }
    const auto value = load_little_endian<Number>(rest_);
    rest_.remove_prefix(sizeof(Number));
    return value;
  }

  std::string_view take_bytes(std::size_t size) {
    if (rest_.size() < size) {
      rest_ = {};
      failed_ = true;
      return {};
    }
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }

  [[nodiscard]] std::string_view rest() const { return rest_; }
  [[nodiscard]] bool failed() const { return failed_; }

 private:
  std::string_view rest_;
  bool failed_ = false;
};

}  // namespace raftkit::storage
