// Conversions between values and text, for the library and for kvstore.
#pragma once

#include <charconv>
#include <concepts>
#include <format>
#include <optional>
#include <string>
#include <string_view>

namespace raftkit {

namespace detail {
[[nodiscard]] std::string vformat_text(std::string_view pattern, std::format_args arguments);
}

/// Does what std::format does, with the same checks at compile time. The formatting itself is
/// compiled once, in the library, because it would cost each file about six seconds.
template <class... Arguments>
[[nodiscard]] std::string format_text(std::format_string<const Arguments&...> pattern,
                                      const Arguments&... arguments) {
  static_assert(
      (... && (!std::ranges::range<Arguments> || std::convertible_to<Arguments, std::string_view>)),
      "a range, such as Boost's string_view, would be formatted as a list: convert it first");
  return detail::vformat_text(pattern.get(), std::make_format_args(arguments...));
}

/// Returns the number if the whole text is one and it fits. It accepts no space, `+` or `0x`.
/// An integer may be given a base, which is 10 otherwise.
template <class Number>
[[nodiscard]] std::optional<Number> parse_number(std::string_view text,
                                                 std::same_as<int> auto... base) {
  Number number = 0;
  const auto [end, ec] = std::from_chars(text.data(), text.data() + text.size(), number, base...);
  if (ec != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

/// Replaces each escape such as `%2f` by its byte. Returns nothing if an escape is broken.
[[nodiscard]] std::optional<std::string> percent_decoded(std::string_view text);

}  // namespace raftkit
