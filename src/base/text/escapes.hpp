// JSON string escaping, which keeps text on one line and free of terminal control characters.
#pragma once

#include <string>
#include <string_view>

namespace raftkit::base {

[[nodiscard]] bool is_control(char character);

/// Appends `text` with its control characters escaped.
void append_escaped(std::string& line, std::string_view text);
/// Appends `text` escaped and in double quotes.
void append_quoted(std::string& line, std::string_view text);

/// Returns `text` as a quoted JSON string. Invalid UTF-8, which JSON cannot represent, becomes
/// U+FFFD.
[[nodiscard]] std::string json_string(std::string_view text);

}  // namespace raftkit::base
