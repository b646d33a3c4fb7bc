// The sizes and the beginnings of protobuf fields, for responses that are encoded by hand.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include <google/protobuf/io/coded_stream.h>

#include "mvcc/types.hpp"

namespace kvstore {

// All fields here have numbers below 16, and so a tag of one byte. Protobuf leaves out zeros and
// empty strings.

/// The bytes of a field with this number as its value, or of the head of a field with this length.
template <class Number>
[[nodiscard]] std::size_t head_bytes(Number number) {
  return number == 0 ? 0
                     : 1 + google::protobuf::io::CodedOutputStream::VarintSize64(
                               static_cast<std::uint64_t>(number));
}

/// The bytes of a field whose contents have `length` bytes.
[[nodiscard]] inline std::size_t field_bytes(std::size_t length) {
  return head_bytes(length) + length;
}

/// The bytes of `version` as an mvccpb.KeyValue, with its value.
[[nodiscard]] inline std::size_t key_value_bytes(const mvcc::KeyValueView& version) {
  const mvcc::VersionInfo& info = version.info;
  return field_bytes(version.key.size()) + head_bytes(info.create_revision) +
         head_bytes(info.mod_revision) + head_bytes(info.version) +
         field_bytes(version.value_size()) + head_bytes(info.lease);
}

/// The bytes that `version` adds to a response.
[[nodiscard]] inline std::size_t encoded_size(const mvcc::KeyValueView& version) {
  return field_bytes(key_value_bytes(version));
}

/// Up to four numbers and heads of fields. Owner: one thread at a time.
class FieldHeads {
 public:
  FieldHeads& number(int field, std::int64_t value) {
    return add(field << 3, static_cast<std::uint64_t>(value));
  }
  FieldHeads& length(int field, std::size_t bytes) { return add(field << 3 | 2, bytes); }
  [[nodiscard]] std::string_view view() const {
    return {reinterpret_cast<const char*>(bytes_.data()), size_};
  }

 private:
  FieldHeads& add(int tag, std::uint64_t number) {
    if (number == 0) return *this;
    bytes_.at(size_) = static_cast<std::uint8_t>(tag);
    const std::uint8_t* const end = google::protobuf::io::CodedOutputStream::WriteVarint64ToArray(
        number, &bytes_.at(size_ + 1));
    size_ = static_cast<std::size_t>(end - bytes_.data());
    return *this;
  }

  std::array<std::uint8_t, 44> bytes_ = {};
  std::size_t size_ = 0;
};

}  // namespace kvstore
