#include "transport/http/json.hpp"

#include "base/text/escapes.hpp"
#include "base/utf8.hpp"

namespace raftkit::transport {

Result<JsonValue> parse_json(std::string_view text) try {
  return JsonValue::parse(base::valid_utf8(text));
} catch (const JsonValue::parse_error& error) {
  return Error(Errc::malformed, "JSON: syntax error at byte " + std::to_string(error.byte - 1));
} catch (const JsonValue::out_of_range&) {
  return Error(Errc::malformed, "JSON: a number is too large");
}

const JsonValue& field_of(const JsonValue& object, std::string_view name) {
  static const JsonValue absent;
  const auto found = object.find(std::string(name));
  return found == object.end() ? absent : *found;
}

std::string json_text(const JsonOutput& value) {
  std::string line;
  base::append_escaped(line, value.dump(-1, ' ', false, JsonOutput::error_handler_t::replace));
  return line;
}

}  // namespace raftkit::transport
