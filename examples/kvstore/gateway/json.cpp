#include "gateway/json.hpp"

#include <memory>
#include <optional>
#include <utility>

#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/reflection.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver_util.h>
#include <google/protobuf/wrappers.pb.h>

namespace kvstore::json {

namespace pb = google::protobuf;
using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

namespace {

const std::string kTypes = "type.googleapis.com";

pb::util::TypeResolver& types() {
  static const std::unique_ptr<pb::util::TypeResolver> made(
      pb::util::NewTypeResolverForDescriptorPool(kTypes, pb::DescriptorPool::generated_pool()));
  return *made;
}

std::string url_of(const pb::Descriptor& type) {
  return kTypes + "/" + type.full_name();
}

enum class Fields { known, any };

pb::util::Status parse(std::string_view object,
                       const pb::Descriptor& type,
                       Fields allowed,
                       std::string& message) {
  pb::util::JsonParseOptions options;
  options.ignore_unknown_fields = allowed == Fields::any;
  pb::io::ArrayInputStream in(object.data(), static_cast<int>(object.size()));
  message.clear();
  pb::io::StringOutputStream out(&message);
  return pb::util::JsonToBinaryStream(&types(), url_of(type), &in, &out, options);
}

const pb::FieldDescriptor* find_field(const pb::Descriptor& type, const std::string& name) {
  for (int i = 0; i < type.field_count(); ++i) {
    const pb::FieldDescriptor* field = type.field(i);
    if (field->name() == name || field->json_name() == name) return field;
  }
  return nullptr;
}

using Complaint = std::optional<std::string>;

Complaint unknown_value(const pb::Struct& object, const pb::Descriptor& type);

Complaint unknown_value(const pb::Value& value, const pb::FieldDescriptor& field) {
  for (const pb::Value& each : value.list_value().values()) {
    if (auto complaint = unknown_value(each, field)) return complaint;
  }
  if (value.has_struct_value() && field.message_type() != nullptr)
    return unknown_value(value.struct_value(), *field.message_type());
  if (!value.has_string_value() || field.enum_type() == nullptr) return std::nullopt;
  if (field.enum_type()->FindValueByName(value.string_value()) != nullptr) return std::nullopt;
  return "unknown value " + quoted(value.string_value()) + " for enum " +
         field.enum_type()->full_name();
}

Complaint unknown_value(const pb::Struct& object, const pb::Descriptor& type) {
  // Not fields(): under ThreadSanitizer protobuf's headers lay a map out unlike its library does.
  const auto entries = pb::Struct::GetReflection()->GetRepeatedFieldRef<pb::Message>(
      object, pb::Struct::descriptor()->field(0));
  for (const pb::Message& entry : entries) {
    const pb::Reflection& parts = *entry.GetReflection();
    const pb::FieldDescriptor* field =
        find_field(type, parts.GetString(entry, entry.GetDescriptor()->map_key()));
    if (field == nullptr) continue;
    const auto& value =
        static_cast<const pb::Value&>(parts.GetMessage(entry, entry.GetDescriptor()->map_value()));
    if (auto complaint = unknown_value(value, *field)) return complaint;
  }
  return std::nullopt;
}

}  // namespace

std::string_view take_object(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  if (!text.starts_with('{')) return std::exchange(text, {});
  int depth = 0;
  bool is_in_string = false;
  std::size_t end = 0;
  do {
    const char character = text[end];
    if (character == '"') {
      is_in_string = !is_in_string;
    } else if (is_in_string) {
      end += character == '\\' ? 1 : 0;  // what is escaped ends no string
    } else if (character == '{') {
      ++depth;
    } else if (character == '}') {
      --depth;
    }
    ++end;
  } while (depth > 0 && end < text.size());
  const std::string_view object = text.substr(0, end);
  text.remove_prefix(object.size());
  return object;
}

Result<std::string> to_message(std::string_view object, const pb::Descriptor& type) {
  std::string message;
  if (parse(object, type, Fields::known, message).ok()) return message;
  const auto parsed = parse(object, type, Fields::any, message);
  if (!parsed.ok()) return Error(Errc::invalid_argument, std::string(parsed.message()));
  // Protobuf ignores unknown values together with unknown fields. But the first value must not
  // stand in for a misspelt one: a transaction would compare something else.
  pb::Struct all;
  (void)pb::util::JsonStringToMessage(pb::StringPiece(object.data(), object.size()), &all);
  if (auto complaint = unknown_value(all, type))
    return Error(Errc::invalid_argument, *std::move(complaint));
  return message;
}

Result<std::string> from_message(std::string_view message, const pb::Descriptor& type) {
  pb::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string object;
  pb::io::ArrayInputStream in(message.data(), static_cast<int>(message.size()));
  pb::io::StringOutputStream out(&object);
  const auto printed = pb::util::BinaryToJsonStream(&types(), url_of(type), &in, &out, options);
  if (!printed.ok()) return Error(Errc::corrupt_data, std::string(printed.message()));
  return object;
}

std::string quoted(const std::string& text) {
  pb::StringValue value;
  value.set_value(text);
  std::string made;
  (void)pb::util::MessageToJsonString(value, &made);
  return made;
}

}  // namespace kvstore::json
