#include "transport/http/json.hpp"

#include <algorithm>
#include <charconv>

#include "base/utf8.hpp"
#include "transport/parse_number.hpp"

namespace raftkit::transport {

namespace {

constexpr std::size_t kMaxDepth = 16;

/// A parser of RFC 8259 for valid UTF-8. Boost 1.74 offers only the property tree, which does not
/// tell 5 from "5" and sets no limit to its recursion. Each function returns whether it succeeded.
struct JsonParser {
  using Kind = JsonValue::Kind;

  bool read_value(JsonValue& value, std::size_t depth) {
    is_too_deep = depth > kMaxDepth;
    if (is_too_deep) return false;
    if (take_token("null")) return true;
    if (const bool is_array = take("["); is_array || take("{")) {
      value.kind = is_array ? Kind::array : Kind::object;
      return read_elements(value, is_array ? "]" : "}", depth + 1);
    }
    value.kind = Kind::string;
    if (take("\"")) return read_string(value.text);
    const std::string_view start = rest;
    value.kind = take("true") || take("false") ? Kind::boolean : Kind::number;
    if (value.kind == Kind::number && !take_number()) return false;
    value.text = start.substr(0, start.size() - rest.size());
    return true;
  }

  bool read_elements(JsonValue& parent, std::string_view end, std::size_t depth) {
    if (take_token(end)) return true;
    do {
      if (parent.kind == Kind::array ? !read_value(parent.items.emplace_back(), depth)
                                     : !read_field(parent.fields.emplace_back(), depth))
        return false;
    } while (take_token(","));
    return take(end);
  }

  bool read_field(JsonValue::Field& field, std::size_t depth) {
    return take_token("\"") && read_string(field.name) && take_token(":") &&
           read_value(field.value, depth);
  }

  bool read_string(std::string& text) {
    while (!take("\"")) {
      if (rest.empty() || static_cast<unsigned char>(rest.front()) < ' ') return false;
      if (!take("\\")) {
        text += base::take_character(rest);
      } else if (!read_escape(text)) {
        return false;
      }
    }
    return true;
  }

  bool read_escape(std::string& text) {
    if (std::uint32_t code = 0, low = 0; take("u")) {
      if (!read_code_unit(code)) return false;
      if (code >= 0xD800 && code < 0xE000) {  // Surrogates are valid only as a pair.
        if (code >= 0xDC00 || !take("\\u") || !read_code_unit(low)) return false;
        if (low < 0xDC00 || low >= 0xE000) return false;
        code = 0x10000 + ((code - 0xD800) << 10) + (low - 0xDC00);
      }
      base::append_character(text, code);
      return true;
    }
    if (rest.empty()) return false;
    const std::size_t at = std::string_view(R"("\/bfnrt)").find(base::take_character(rest));
    if (at != std::string_view::npos) text += "\"\\/\b\f\n\r\t"[at];
    return at != std::string_view::npos;
  }

  bool read_code_unit(std::uint32_t& unit) {
    const std::string_view hex = rest.substr(0, 4);
    rest.remove_prefix(hex.size());
    return std::from_chars(hex.data(), hex.data() + hex.size(), unit, 16).ptr - hex.data() == 4;
  }

  bool take_number() {
    take("-");
    if (!take("0") && !skip(kDigits)) return false;
    if (take(".") && !skip(kDigits)) return false;
    if (!take("e") && !take("E")) return true;
    if (!take("+")) take("-");
    return skip(kDigits);
  }

  bool take_token(std::string_view token) {
    skip(kSpace);
    return take(token);
  }

  bool take(std::string_view prefix) { return rest.starts_with(prefix) && drop(prefix.size()); }
  bool skip(std::string_view set) {
    return drop(std::min(rest.find_first_not_of(set), rest.size()));
  }
  bool drop(std::size_t count) {
    rest.remove_prefix(count);
    return count > 0;
  }

  static constexpr std::string_view kSpace = " \t\r\n";
  static constexpr std::string_view kDigits = "0123456789";
  std::string_view rest;
  bool is_too_deep = false;
};

}  // namespace

const JsonValue* JsonValue::find(std::string_view name) const {
  const auto at = std::find_if(
      fields.begin(), fields.end(), [&](const auto& field) { return field.name == name; });
  return at == fields.end() ? nullptr : &at->value;
}

std::optional<std::uint64_t> JsonValue::number() const {
  return kind == Kind::number ? parse_number<std::uint64_t>(text) : std::nullopt;
}

Result<JsonValue> parse_json(std::string_view text) {
  const std::string valid = base::valid_utf8(text);
  JsonParser parser{valid};
  parser.take("\uFEFF");  // a byte order mark
  JsonValue value;
  if (parser.read_value(value, 0) &&
      parser.rest.find_first_not_of(JsonParser::kSpace) == std::string_view::npos)
    return value;
  const std::string why = parser.is_too_deep ? "nested too deeply" : "syntax error";
  const std::size_t offset = valid.size() - parser.rest.size();
  return Error(Errc::malformed, "JSON: " + why + " at byte " + std::to_string(offset));
}

}  // namespace raftkit::transport
