// Ways to go through a text that may not be valid UTF-8. Boost.Nowide decodes the characters.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace raftkit::base {

/// Returns the length in bytes of the first character of `text`, or 0 if there is no valid one.
/// Overlong forms, surrogates and code points above U+10FFFF are invalid.
[[nodiscard]] std::size_t character_length(std::string_view text);

/// Returns the offset of the first invalid byte, or npos if there is none.
[[nodiscard]] std::size_t find_invalid_utf8(std::string_view text);

/// Returns `text` with each invalid byte replaced by U+FFFD.
[[nodiscard]] std::string valid_utf8(std::string_view text);

/// Removes and returns the first character of `text`, which must not be empty. An invalid byte is
/// removed on its own.
std::string_view take_character(std::string_view& text);

/// Returns the code point of the first character of `text`, which must be valid.
[[nodiscard]] char32_t first_character(std::string_view text);

}  // namespace raftkit::base
