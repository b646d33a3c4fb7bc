// Small things done to option texts.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace raftkit::config {

/// Without Unicode white space at both ends, as Go's strings.TrimSpace.
[[nodiscard]] std::string_view trim_space(std::string_view text);

/// What stands between separators, at least one piece.
[[nodiscard]] std::vector<std::string_view> split(std::string_view text, char separator);

/// What stands before and after the first separator; the second is empty if there is none.
[[nodiscard]] std::pair<std::string_view, std::string_view> cut(std::string_view text,
                                                                char separator);

/// With a comma between the pieces.
[[nodiscard]] std::string join(std::span<const std::string> pieces);

/// In double quotes, with escapes for what would break a line or a terminal, or cannot be seen.
/// An object, because argument-dependent lookup would prefer std::quoted to a function.
inline constexpr struct Quoted {
  [[nodiscard]] std::string operator()(std::string_view text) const;
} quoted;

/// ASCII letters only; other bytes stay.
[[nodiscard]] std::string lower_case(std::string_view text);

/// An IPv6 address, or an IPv4 address in its IPv4-mapped form.
using IpAddress = std::array<std::uint8_t, 16>;
inline constexpr IpAddress kAnyIpv4Address = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
inline constexpr std::size_t kIpv4Offset = 12;

/// Returns nothing for a name, and for an address with brackets, a zone or leading zeros.
[[nodiscard]] std::optional<IpAddress> parse_ip_address(std::string_view host);

}  // namespace raftkit::config
