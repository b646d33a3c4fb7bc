#include "json/json.hpp"

#include <algorithm>
#include <utility>

#include "raftkit/detail/text.hpp"

#include "json/json_scanner.hpp"

namespace kvstore::json {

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

std::string string_literal(const std::string& text) {
  std::string made = "\"";
  for (const char character : valid_utf8(text)) {
    const auto byte = static_cast<unsigned char>(character);
    if (character == '"' || character == '\\') {
      made += {'\\', character};
    } else if (byte < ' ') {
      made += raftkit::format_text("\\u{:04x}", byte);
    } else {
      made += character;
    }
  }
  return made + '"';
}

}  // namespace kvstore::json
