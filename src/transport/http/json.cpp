#include "transport/http/json.hpp"

#include <algorithm>
#include <utility>

#define BOOST_BIND_GLOBAL_PLACEHOLDERS  // Boost 1.74 warns of its own use of them
#include <boost/property_tree/json_parser.hpp>

#include "base/utf8.hpp"
#include "transport/parse_number.hpp"

namespace raftkit::transport {

namespace {

namespace boost_json = boost::property_tree::json_parser;

constexpr std::size_t kMaxDepth = 16;

/// Makes a JsonValue of what Boost's parser finds. Boost's own tree would not tell 5 from "5", and
/// sets no limit to the parser's recursion.
class ValueBuilder {
 public:
  using char_type = char;  // NOLINT(readability-identifier-naming): Boost's name
  using Kind = JsonValue::Kind;

  void on_null() { add(Kind::null); }
  void on_boolean(bool value) { add(Kind::boolean).text = value ? "true" : "false"; }
  void on_number(const auto& digits) {
    add(Kind::number).text.assign(digits.begin(), digits.end());
  }

  void on_begin_string() {
    const bool is_name = !open_.empty() && open_.back()->kind == Kind::object && !has_name_;
    text_ = is_name ? &open_.back()->fields.emplace_back().name : &add(Kind::string).text;
    has_name_ = is_name;
  }
  void on_code_units(const auto& units) { text_->append(units.begin(), units.end()); }
  void on_code_unit(char unit) { text_->push_back(unit); }
  void on_end_string() {}

  void on_begin_array() { open_.push_back(&add(Kind::array)); }
  void on_end_array() { open_.pop_back(); }
  void on_begin_object() { open_.push_back(&add(Kind::object)); }
  void on_end_object() { open_.pop_back(); }

  JsonValue take() { return std::move(root_); }

 private:
  JsonValue& add(Kind kind) {
    if (open_.size() > kMaxDepth) throw boost_json::json_parser_error("nested too deeply", "", 0);
    JsonValue* value = &root_;
    if (std::exchange(has_name_, false)) {
      value = &open_.back()->fields.back().value;
    } else if (!open_.empty()) {
      value = &open_.back()->items.emplace_back();
    }
    value->kind = kind;
    return *value;
  }

  JsonValue root_;
  std::vector<JsonValue*> open_;  // arrays and objects, the innermost last
  std::string* text_ = nullptr;   // of the string that is being read
  bool has_name_ = false;         // a field's value comes next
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
  ValueBuilder builder;
  boost_json::detail::utf8_utf8_encoding encoding;
  try {
    boost_json::detail::read_json_internal(valid.begin(), valid.end(), encoding, builder, "");
  } catch (const boost_json::json_parser_error& error) {
    return Error(Errc::malformed, "JSON: " + error.message());
  }
  return builder.take();
}

}  // namespace raftkit::transport
