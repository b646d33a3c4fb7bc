// Characters that word processors, web pages and chats put in place of those on a keyboard.
#pragma once

#include <string>
#include <string_view>

namespace raftkit::config {

/// `text` as it would have been typed: hyphens for dashes, plain quotes for typographic ones,
/// blanks for other white space, and nothing for what cannot be seen. Tabs and line ends stay.
[[nodiscard]] std::string as_typed(std::string_view text);

/// " (it contains a no-break space, U+00A0)" about the first such character; empty if there is
/// none.
[[nodiscard]] std::string note_on_lookalike(std::string_view text);

/// True for what takes no ink, the blank aside, and for accents that are characters of their own,
/// as in the names that a Mac gives: beside the same text with one character for both they look
/// equal.
[[nodiscard]] bool is_hard_to_see(char32_t character);

/// Whether the first or the last character is a quote of any kind: the shell, or what else should
/// have removed them, did not.
[[nodiscard]] bool has_quotes_around(std::string_view text);
inline constexpr std::string_view kQuotesLeft =
    "the quotes are part of the value: write it without them";

/// "00A0", at least four digits.
[[nodiscard]] std::string code_point(char32_t character);

}  // namespace raftkit::config
