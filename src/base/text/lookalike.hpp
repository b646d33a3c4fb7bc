// Detection of Unicode lookalikes: characters that word processors, web pages and chats substitute
// for ASCII ones.
#pragma once

#include <string>
#include <string_view>

namespace raftkit::config {

/// Returns `text` with dashes replaced by hyphens, typographic quotes by plain quotes and other
/// white space by spaces, and with invisible characters removed. Tabs and line ends are kept.
[[nodiscard]] std::string as_typed(std::string_view text);

/// Returns a note on the first lookalike, such as " (it contains a no-break space, U+00A0)", or an
/// empty string if there is none.
[[nodiscard]] std::string note_on_lookalike(std::string_view text);

/// Returns whether the first or last character is a quote of any kind, which the shell or another
/// parser should have removed.
[[nodiscard]] bool has_quotes_around(std::string_view text);
inline constexpr std::string_view kQuotesLeft =
    "the quotes are part of the value: write it without them";

}  // namespace raftkit::config
