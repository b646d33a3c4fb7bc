#include "base/text/escapes.hpp"

#include <cstdint>

#include "raftkit/detail/text.hpp"

#include "base/utf8.hpp"

namespace raftkit::base {

namespace {

/// Terminals also act on the C1 controls, and on the characters that reverse the order of text.
bool is_unprintable(char32_t number) {
  return (number >= 0x80 && number <= 0x9f) || (number >= 0x202a && number <= 0x202e) ||
         (number >= 0x2066 && number <= 0x2069);
}

void append_text(std::string& line, std::string_view text, bool is_quoted) {
  while (!text.empty()) {
    const std::string_view character = take_character(text);
    const bool is_byte = character.size() == 1;
    if (character == "\n") {
      line += "\\n";
    } else if (character == "\t") {
      line += "\\t";
    } else if (is_byte ? is_control(character.front())
                       : is_unprintable(first_character(character))) {
      line += format_text("\\u{:04x}", std::uint32_t{first_character(character)});
    } else {
      if (is_quoted && (character == "\"" || character == "\\")) line += '\\';
      line += character;
    }
  }
}

}  // namespace

bool is_control(char character) {
  return static_cast<unsigned char>(character) < 0x20 || character == 0x7f;
}

void append_escaped(std::string& line, std::string_view text) {
  append_text(line, text, false);
}

void append_quoted(std::string& line, std::string_view text) {
  line += '"';
  append_text(line, text, true);
  line += '"';
}

std::string json_string(std::string_view text) {
  std::string quoted;
  append_quoted(quoted, valid_utf8(text));
  return quoted;
}

}  // namespace raftkit::base
