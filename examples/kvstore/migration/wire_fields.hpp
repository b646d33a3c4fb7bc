// Access by field number to the protobuf messages in etcd's log, for which kvstore has no schema.
#pragma once

#include <cstdint>
#include <string_view>

#include <google/protobuf/unknown_field_set.h>

namespace kvstore::migration {

/// The top-level fields of one message. Owner: one thread at a time.
class WireFields {
 public:
  /// `message` must be shorter than 2 GiB.
  explicit WireFields(std::string_view message)
      : is_valid_(fields_.ParseFromArray(message.data(), static_cast<int>(message.size()))) {}

  [[nodiscard]] bool is_valid() const { return is_valid_; }
  [[nodiscard]] bool has(int number) const { return find(number) != nullptr; }

  /// Returns 0 if the field is absent or is not a varint.
  [[nodiscard]] std::uint64_t integer(int number) const {
    const Field* const field = find(number);
    return field != nullptr && field->type() == Field::TYPE_VARINT ? field->varint() : 0;
  }

  /// Returns an empty string if the field is absent or is not a string.
  [[nodiscard]] std::string_view bytes(int number) const {
    const Field* const field = find(number);
    if (field == nullptr || field->type() != Field::TYPE_LENGTH_DELIMITED) return {};
    return field->length_delimited();
  }

 private:
  using Field = google::protobuf::UnknownField;

  /// The last occurrence of a field counts.
  [[nodiscard]] const Field* find(int number) const {
    for (int at = fields_.field_count(); at > 0; --at) {
      if (fields_.field(at - 1).number() == number) return &fields_.field(at - 1);
    }
    return nullptr;
  }

  google::protobuf::UnknownFieldSet fields_;
  bool is_valid_;
};

}  // namespace kvstore::migration
