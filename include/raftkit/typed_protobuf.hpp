// Lets a typed machine use protobuf's messages as requests, answers, rows and fields. The program
// links libprotobuf itself.
//
// A new field names its version in an option with the name `since`, which your own file declares:
//
//   import "google/protobuf/descriptor.proto";
//   extend google.protobuf.FieldOptions { uint32 since = 50000; }
//   message Object { string key = 1; string tier = 2 [(since) = 1]; }
//
// Tier: start.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message.h>

#include "raftkit/typed_codec.hpp"

namespace raftkit {

namespace detail {

inline std::uint32_t since_of_field(const google::protobuf::FieldDescriptor& field) {
  const google::protobuf::FieldOptions& options = field.options();
  std::vector<const google::protobuf::FieldDescriptor*> given;
  google::protobuf::FieldOptions::GetReflection()->ListFields(options, &given);
  for (const auto* option : given) {
    if (option->name() == "since" &&
        option->cpp_type() == google::protobuf::FieldDescriptor::CPPTYPE_UINT32)
      return google::protobuf::FieldOptions::GetReflection()->GetUInt32(options, option);
  }
  return 0;
}

inline void describe_message(const google::protobuf::Descriptor& type, Layout& out) {
  if (std::ranges::contains(out.open, &type)) return out.text.push_back('^');
  out.open.push_back(&type);
  std::map<int, const google::protobuf::FieldDescriptor*> fields;
  for (int i = 0; i < type.field_count(); ++i)
    fields[type.field(i)->number()] = type.field(i);
  out.text += '{';
  for (const auto& [number, field] : fields) {
    if (!out.level.admits(since_of_field(*field))) continue;
    out.text +=
        std::to_string(number) + (field->is_repeated() ? '*' : ':') + field->cpp_type_name();
    if (field->message_type() != nullptr) describe_message(*field->message_type(), out);
  }
  out.text += '}';
  out.open.pop_back();
}

inline void clear_newer_fields(google::protobuf::Message& message, FieldLevel& level) {
  const google::protobuf::Reflection& access = *message.GetReflection();
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  access.ListFields(message, &fields);
  for (const auto* field : fields) {
    if (!level.admits(since_of_field(*field))) {
      access.ClearField(&message, field);
    } else if (field->message_type() != nullptr && !field->is_repeated()) {
      clear_newer_fields(*access.MutableMessage(&message, field), level);
    } else if (field->message_type() != nullptr) {
      for (int i = 0; i < access.FieldSize(message, field); ++i)
        clear_newer_fields(*access.MutableRepeatedMessage(&message, field, i), level);
    }
  }
}

/// Writes the entries of a map in the order of their keys.
inline std::string serialize_in_order(const google::protobuf::Message& message) {
  std::string bytes(message.ByteSizeLong(), '\0');
  if (bytes.size() > INT32_MAX) throw std::length_error("a protobuf message has 2 GiB or more");
  google::protobuf::io::ArrayOutputStream array(bytes.data(), static_cast<int>(bytes.size()));
  {
    google::protobuf::io::CodedOutputStream out(&array);
    out.SetSerializationDeterministic(true);
    message.SerializeWithCachedSizes(&out);
  }
  return bytes;
}

}  // namespace detail

/// The codec of protobuf's messages.
template <std::derived_from<google::protobuf::Message> T>
struct Codec<T> {
  /// Returns the wire format of the fields that `level` admits.
  [[nodiscard]] static std::string encode(const T& value, FieldLevel& level) {
    static const bool has_new_fields = [] {
      detail::Layout layout{FieldLevel()};
      describe(layout);
      return layout.level.highest() > 0;
    }();
    if (!has_new_fields) return detail::serialize_in_order(value);
    T admitted = value;
    detail::clear_newer_fields(admitted, level);
    return detail::serialize_in_order(admitted);
  }
  /// Parses the wire format.
  [[nodiscard]] static Result<T> decode(std::string_view bytes, UnknownFields unknown) {
    Result<T> value(std::in_place);
    if (bytes.size() > INT32_MAX ||
        !value->ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
      return Error(Errc::malformed, "protobuf cannot parse it; a string field must be UTF-8");
    const std::size_t whole = value->ByteSizeLong();
    value->DiscardUnknownFields();
    if (unknown == UnknownFields::refuse && value->ByteSizeLong() != whole)
      return Error(
          Errc::malformed,
          "it has a field that this release does not know; give a new field the option (since)");
    return value;
  }
  /// Lets raftkit find the versions of the fields, and notice a forgotten one.
  static void describe(detail::Layout& out) { detail::describe_message(*T::descriptor(), out); }
};

}  // namespace raftkit
