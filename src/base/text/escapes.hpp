// JSON's escapes, which keep a text on one line and away from the terminal's control.
#pragma once

#include <string>
#include <string_view>

namespace raftkit::base {

[[nodiscard]] bool is_control(char character);

/// Appends `text` with its control characters escaped.
void append_escaped(std::string& line, std::string_view text);
/// The same in double quotes.
void append_quoted(std::string& line, std::string_view text);

/// With quotes and escapes. What is no UTF-8 becomes U+FFFD: JSON has no other way to say it.
[[nodiscard]] std::string json_string(std::string_view text);

}  // namespace raftkit::base
