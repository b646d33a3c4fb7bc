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

}  // namespace

bool is_control(char character) {
  return static_cast<unsigned char>(character) < 0x20 || character == 0x7f;
}

void append_escaped(std::string& line, std::string_view text) {
  for (const char character : text)
    append_byte(line, character);
}

void append_quoted(std::string& line, std::string_view text) {
  line += '"';
  for (const char character : text) {
    if (character == '"' || character == '\\') line += '\\';
    append_byte(line, character);
  }
  line += '"';
}

std::string json_string(std::string_view text) {
  std::string quoted;
  append_quoted(quoted, valid_utf8(text));
  return quoted;
}

}  // namespace raftkit::base
