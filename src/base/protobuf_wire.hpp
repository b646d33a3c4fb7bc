// Protocol-buffer encoding without libprotobuf, for the pure layers and for the peers' messages.
// The messages are those of src/wire/raftkit.proto, and tests compare both encoders.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "raftkit/bytes.hpp"

namespace raftkit::base {

/// Appends fields to a growing message. Zero numbers and empty strings are written only where asked
/// for, as proto3 does. Owner: one thread at a time.
class ProtoWriter {
 public:
  ProtoWriter() = default;
  /// Writes over `memory`, which take() has returned for an earlier message.
  explicit ProtoWriter(std::string memory) : bytes_(std::move(memory)) {}

  void varint(std::uint32_t field, std::uint64_t value) {
    if (value != 0) always_varint(field, value);
  }
  void always_varint(std::uint32_t field, std::uint64_t value);
  void fixed64(std::uint32_t field, std::uint64_t value);
  void text(std::uint32_t field, std::string_view value) {
    if (!value.empty()) always_text(field, value);
  }
  void always_text(std::uint32_t field, std::string_view value);
  /// Begins a text of `size` bytes, which must follow.
  void text_head(std::uint32_t field, std::size_t size);

  /// Writes a message or a packed list, whose content `fill` writes with this same writer.
  template <class Fill>
  void nested(std::uint32_t field, const Fill& fill) {
    text_head(field, 0);
    const std::size_t begin = size_;
    fill();
    set_length_before(begin);
  }
  /// Writes an element of a packed list.
  void packed(std::uint64_t value);

  [[nodiscard]] const std::string& bytes() const {
    bytes_.resize(size_);
    return bytes_;
  }
  [[nodiscard]] std::string take() {
    bytes_.resize(std::exchange(size_, 0));
    return std::move(bytes_);
  }

 private:
  /// Returns the end of the message, behind which a tag and a number have room.
  [[nodiscard]] char* end();
  void set_end(const char* at) { size_ = static_cast<std::size_t>(at - bytes_.data()); }
  void set_length_before(std::size_t begin);

  mutable std::string bytes_;  // the message, and room to grow
  std::size_t size_ = 0;
};

/// Walks over the fields of a message. A malformed message ends the walk with failed() set.
class ProtoReader {
 public:
  explicit ProtoReader(std::string_view bytes) : rest_(bytes) {}

  /// The number of the next field; empty at the end, or when failed.
  std::optional<std::uint32_t> next() {
    const std::uint32_t field = read_field();
    return field == 0 ? std::nullopt : std::optional(field);
  }
  /// The value of the current field, whatever type of number; 0 if it is none.
  [[nodiscard]] std::uint64_t number() const { return number_; }
  /// The value of the current field; empty if it is a number.
  [[nodiscard]] std::string_view text() const { return text_; }
  [[nodiscard]] bool is_text() const { return text_.data() != nullptr; }
  [[nodiscard]] bool failed() const { return failed_; }

  /// Returns the next element of a packed list. Beyond its end, it sets failed().
  std::uint64_t next_packed() {
    if (rest_.empty() || static_cast<unsigned char>(rest_.front()) >= 0x80) return long_varint();
    const auto value = static_cast<unsigned char>(rest_.front());
    rest_.remove_prefix(1);
    return value;
  }
  [[nodiscard]] bool is_used_up() const { return rest_.empty() && !failed_; }

 private:
  std::uint32_t read_field();
  std::uint64_t long_varint();
  template <class Number>
  std::uint64_t fixed();
  std::string_view take(std::uint64_t size);

  std::string_view rest_;
  std::uint64_t number_ = 0;
  std::string_view text_;
  bool failed_ = false;
};

}  // namespace raftkit::base
