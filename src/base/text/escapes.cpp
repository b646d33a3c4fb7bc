#include "base/text/escapes.hpp"

#include "base/utf8.hpp"

namespace raftkit::base {

namespace {

void append_byte(std::string& line, char character) {
  constexpr std::string_view digits = "0123456789abcdef";
  if (character == '\n') {
    line += "\\n";
  } else if (character == '\t') {
    line += "\\t";
  } else if (is_control(character)) {
    const auto byte = static_cast<unsigned char>(character);
    line += "\\u00";
    line += digits[byte >> 4U];
    line += digits[byte & 0xfU];
  } else {
    line += character;
  }
}

/// Terminals also act on the C1 controls, and on the characters that reverse the order of text.
bool is_unprintable(char32_t number) {
  return (number >= 0x80 && number <= 0x9f) || (number >= 0x202a && number <= 0x202e) ||
         (number >= 0x2066 && number <= 0x2069);
}

void append_text(std::string& line, std::string_view text, bool is_quoted) {
  constexpr std::string_view digits = "0123456789abcdef";
  while (!text.empty()) {
    const std::string_view character = take_character(text);
    if (character.size() == 1) {
      if (is_quoted && (character == "\"" || character == "\\")) line += '\\';
      append_byte(line, character.front());
    } else if (const char32_t number = first_character(character); is_unprintable(number)) {
      line += "\\u";
      for (const unsigned shift : {12U, 8U, 4U, 0U})
        line += digits[(number >> shift) & 0xfU];
    } else {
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
