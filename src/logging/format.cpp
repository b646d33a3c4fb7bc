#include "logging/format.hpp"

#include <algorithm>

#include "base/text/escapes.hpp"
#include "base/utf8.hpp"

namespace raftkit::logging {

namespace {

void append_value(std::string& line, std::string_view value) {
  const bool needs_quotes =
      value.empty() || std::any_of(value.begin(), value.end(), [](char character) {
        return character == ' ' || character == '"' || character == '=' ||
               base::is_control(character);
      });
  if (needs_quotes) {
    base::append_quoted(line, value);
  } else {
    line += value;
  }
}

void append_member(std::string& line, std::string_view key, std::string_view value) {
  if (!line.empty()) line += ',';
  line += base::json_string(key) + ':' + base::json_string(value);
}

}  // namespace

std::string capnslog_text(const LogRecord& record) {
  std::string line;
  base::append_escaped(line, record.event);
  if (!record.event.empty() && !record.text.empty()) line += ": ";
  base::append_escaped(line, record.text);
  for (const LogField& field : record.fields) {
    line += ' ';
    base::append_escaped(line, field.key);
    line += '=';
    append_value(line, field.value);
  }
  return base::valid_utf8(line);
}

std::string zap_members(const LogRecord& record) {
  std::string line;
  append_member(line, "msg", record.text.empty() ? record.event : record.text);
  append_member(line, "event", record.event);
  for (const LogField& field : record.fields) {
    // Parsers keep only one value of a key.
    const bool is_taken =
        field.key == "level" || field.key == "ts" || field.key == "msg" || field.key == "event";
    append_member(
        line, is_taken ? "field_" + std::string(field.key) : std::string(field.key), field.value);
  }
  return line;
}

}  // namespace raftkit::logging
