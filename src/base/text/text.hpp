// String helpers for option values.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace raftkit::config {

/// Removes Unicode white space from both ends, as Go's strings.TrimSpace does.
[[nodiscard]] std::string_view trim_space(std::string_view text);

/// Splits `text` at each separator. Returns at least one piece.
[[nodiscard]] std::vector<std::string_view> split(std::string_view text, char separator);

/// Returns the text before and after the first separator. The second part is empty if there is no
/// separator.
[[nodiscard]] std::pair<std::string_view, std::string_view> cut(std::string_view text,
                                                                char separator);

/// Joins the pieces with commas.
[[nodiscard]] std::string join(std::span<const std::string> pieces);

/// Puts text in double quotes and escapes control characters and invisible characters. It is an
/// object because argument-dependent lookup would prefer std::quoted to a function.
inline constexpr struct Quoted {
  [[nodiscard]] std::string operator()(std::string_view text) const;
} quoted;

/// Converts ASCII letters to lower case and leaves other bytes unchanged.
[[nodiscard]] std::string lower_case(std::string_view text);

}  // namespace raftkit::config
