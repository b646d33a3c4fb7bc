// Percent encoding that matches Go's net/url. Member IDs are computed from re-serialised URLs, so
// the result must match byte for byte.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace raftkit::config {

/// The part of a URL. Each part has its own set of characters that need no escape.
enum class UrlPart { host, zone, user_info, fragment };

[[nodiscard]] bool must_escape(char character, UrlPart part);

[[nodiscard]] std::string escape(std::string_view text, UrlPart part);

/// Returns nullopt if `text` has a malformed escape, or a character or escape that is not allowed
/// in `part`.
[[nodiscard]] std::optional<std::string> unescape(std::string_view text, UrlPart part);

}  // namespace raftkit::config
