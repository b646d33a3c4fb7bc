// The conversion of a JSON request into an encoded message, in one pass.
//
// Protobuf's own parser does not fit here: it limits the depth of objects but not of arrays, goes
// on after an error, ignores misspelt enum values together with unknown fields, and refuses base64
// that etcd accepts.
#include <charconv>
#include <cmath>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/detail/text.hpp"

#include "encoding/base64.hpp"
#include "json/json.hpp"
#include "json/json_scanner.hpp"

namespace kvstore::json {

namespace {

/// Older releases of protobuf return a std::string, newer ones a view.
template <class Descriptor>
std::string name_of(const Descriptor& described) {
  return std::string(described.name());
}

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

void put_varint(std::uint64_t value, std::string& out) {
  for (; value >= 0x80; value >>= 7)
    out += static_cast<char>(value | 0x80);
  out += static_cast<char>(value);
}

void put_number(const FieldDescriptor& field, std::uint64_t value, std::string& out) {
  put_varint(static_cast<std::uint64_t>(field.number()) << 3, out);
  put_varint(value, out);
}

void put_bytes(const FieldDescriptor& field, std::string_view bytes, std::string& out) {
  constexpr std::uint64_t with_length = 2;
  put_varint(static_cast<std::uint64_t>(field.number()) << 3 | with_length, out);
  put_varint(bytes.size(), out);
  out += bytes;
}

/// Whether `text` is a number, even one that fits no type.
bool is_number(std::string_view text) {
  double number = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number);
  return error != std::errc::invalid_argument && stop == end;
}

/// Also accepts 5.0 and 1e3, which languages without integers write. Returns the varint's value.
template <class Integer>
std::optional<std::uint64_t> parse_integer(std::string_view text) {
  using Limits = std::numeric_limits<Integer>;
  auto integer = raftkit::parse_number<Integer>(text);
  if (!integer && text.find_first_of(".eE") != text.npos) {
    const auto real = raftkit::parse_number<double>(text);
    if (real && std::trunc(*real) == *real && *real >= static_cast<double>(Limits::min()) &&
        *real < std::ldexp(1.0, Limits::digits))
      integer = static_cast<Integer>(*real);
  }
  return integer;
}

/// Returns nothing if `text` is not a value of `field`, or etcd's API does not use the field's
/// type.
std::optional<std::uint64_t> varint_of(const FieldDescriptor& field, const std::string& text) {
  switch (field.type()) {
    case FieldDescriptor::TYPE_INT64:
      return parse_integer<std::int64_t>(text);
    case FieldDescriptor::TYPE_UINT64:
      return parse_integer<std::uint64_t>(text);
    case FieldDescriptor::TYPE_INT32:
      return parse_integer<std::int32_t>(text);
    case FieldDescriptor::TYPE_UINT32:
      return parse_integer<std::uint32_t>(text);
    case FieldDescriptor::TYPE_BOOL:
      if (text != "true" && text != "false") return std::nullopt;
      return text == "true" ? 1 : 0;
    case FieldDescriptor::TYPE_ENUM:
      if (const auto* named = field.enum_type()->FindValueByName(text)) return named->number();
      return parse_integer<std::int32_t>(text);
    default:
      return std::nullopt;
  }
}

const FieldDescriptor* field_named(const Descriptor& type, const std::string& name) {
  for (int i = 0; i < type.field_count(); ++i) {
    const FieldDescriptor* field = type.field(i);
    if (field->name() == name || field->json_name() == name) return field;
  }
  return nullptr;
}

/// Shortens the client's text for an error message.
std::string excerpt(const std::string& text) {
  constexpr std::size_t most = 40;
  return string_literal(text.size() <= most ? text : text.substr(0, most) + "...");
}

/// Each function returns false after the first error, which error() describes. `depth` is the
/// number of objects and arrays around what it reads. Names without quotes and a comma before a
/// closing bracket are accepted.
class RequestReader {
 public:
  explicit RequestReader(std::string_view text) : in_(text) {}

  [[nodiscard]] bool read(const Descriptor& type, std::string& out) {
    if (!in_.take("null") && !read_object(type, 0, out)) return false;
    return in_.is_at_end() || expected("the end");
  }
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  bool fail(std::string why) {
    error_ = std::move(why);
    return false;
  }
  bool expected(const std::string& what) {
    return fail("invalid JSON: expected " + what + " at byte " + std::to_string(in_.position()));
  }

  /// Reads the items of an array or object after its opening bracket, and the closing one.
  template <class ReadItem>
  bool read_items(std::string_view closing, int depth, ReadItem read_item) {
    if (depth >= kMaxDepth) {
      return fail("the request has objects and arrays nested more than " +
                  std::to_string(kMaxDepth) + " deep");
    }
    while (!in_.take(closing)) {
      if (!read_item()) return false;
      if (!in_.take(","))
        return in_.take(closing) || expected("',' or '" + std::string(closing) + "'");
    }
    return true;
  }

  /// The same for an object. `read_value` is given the name of each member.
  template <class ReadValue>
  bool read_members(int depth, ReadValue read_value) {
    return read_items("}", depth, [&] {
      const auto name = in_.take_scalar();
      if (!name) return expected("a name");
      return in_.take(":") ? read_value(name->text) : expected("':'");
    });
  }

  bool read_object(const Descriptor& type, int depth, std::string& out) {
    if (!in_.take("{")) return expected("an object for " + name_of(type));
    std::vector<const FieldDescriptor*> chosen(static_cast<std::size_t>(type.oneof_decl_count()));
    return read_members(depth, [&](const std::string& name) {
      const FieldDescriptor* field = field_named(type, name);
      if (field == nullptr) return skip_value(depth + 1);
      if (in_.take("null")) return true;
      if (const auto* oneof = field->containing_oneof()) {
        const auto* other = std::exchange(chosen[static_cast<std::size_t>(oneof->index())], field);
        if (other != nullptr)
          return fail(name_of(type) + " has both " + name_of(*other) + " and " + name +
                      "; set only one of them");
      }
      return read_field(*field, depth + 1, out);
    });
  }

  bool read_field(const FieldDescriptor& field, int depth, std::string& out) {
    if (!field.is_repeated()) return read_value(field, depth, out);
    // A single value stands for an array of one, and counts as deep as that.
    if (!in_.take("[")) return read_value(field, depth + 1, out);
    return read_items(
        "]", depth, [&] { return in_.take("null") || read_value(field, depth + 1, out); });
  }

  bool read_value(const FieldDescriptor& field, int depth, std::string& out) {
    std::string nested;
    if (field.message_type() != nullptr) {
      if (!read_object(*field.message_type(), depth, nested)) return false;
    } else if (field.type() == FieldDescriptor::TYPE_BYTES && in_.take("[")) {
      if (!read_items("]", depth, [&] { return read_byte(nested); })) return false;
    } else {
      return read_scalar(field, out);
    }
    put_bytes(field, nested, out);
    return true;
  }

  /// Go accepts an array of numbers in place of base64.
  bool read_byte(std::string& out) {
    const auto number = in_.take_scalar();
    const auto byte = number ? raftkit::parse_number<std::uint8_t>(number->text) : std::nullopt;
    if (!byte) return expected("a number from 0 to 255");
    out += static_cast<char>(*byte);
    return true;
  }

  bool read_scalar(const FieldDescriptor& field, std::string& out) {
    const auto value = in_.take_scalar();
    if (!value) return expected("a value for " + name_of(field));
    if (field.cpp_type() != FieldDescriptor::CPPTYPE_STRING) {
      const auto number = varint_of(field, value->text);
      if (!number) return wrong_value(field, value->text);
      put_number(field, *number, out);
      return true;
    }
    if (!value->is_quoted) return expected("a string for " + name_of(field));
    // A password is declared as bytes only so that gRPC accepts one that is not UTF-8.
    const auto bytes = field.type() == FieldDescriptor::TYPE_BYTES && field.name() != "password"
                           ? encoding::decode_base64(value->text)
                           : valid_utf8(value->text);
    if (!bytes)
      return fail(name_of(field) + " must be in base64, but its value is " + excerpt(value->text));
    put_bytes(field, *bytes, out);
    return true;
  }

  bool wrong_value(const FieldDescriptor& field, const std::string& text) {
    if (field.enum_type() != nullptr)
      return fail("unknown value " + excerpt(text) + " for enum " +
                  std::string(field.enum_type()->full_name()));
    return fail(name_of(field) + " must be of type " + std::string(field.type_name()) +
                ", but its value is " + excerpt(text));
  }

  bool skip_value(int depth) {
    if (in_.take("[")) return read_items("]", depth, [&] { return skip_value(depth + 1); });
    if (in_.take("{"))
      return read_members(depth, [&](const std::string&) { return skip_value(depth + 1); });
    const auto value = in_.take_scalar();
    const bool is_valid =
        value && (value->is_quoted || value->text == "true" || value->text == "false" ||
                  value->text == "null" || is_number(value->text));
    return is_valid || expected("a value");
  }

  Scanner in_;
  std::string error_;
};

}  // namespace

raftkit::Result<std::string> to_message(std::string_view object, const Descriptor& type) {
  RequestReader reader(object);
  std::string message;
  if (reader.read(type, message)) return message;
  return raftkit::Error(raftkit::Errc::invalid_argument, reader.error());
}

}  // namespace kvstore::json
