#include "grpc/request_head.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>

namespace kvstore::http2 {

namespace {

constexpr std::array<std::string_view, 4> kIgnoredFields = {
    "te", "user-agent", "grpc-accept-encoding", "accept-encoding"};
// Longer timeouts count as none, so that neither they nor the deadline can overflow.
constexpr std::chrono::nanoseconds kLongestTimeout = std::chrono::hours(24 * 365);

std::optional<std::chrono::nanoseconds> timeout_unit(char letter) {
  switch (letter) {
    case 'H':
      return std::chrono::hours(1);
    case 'M':
      return std::chrono::minutes(1);
    case 'S':
      return std::chrono::seconds(1);
    case 'm':
      return std::chrono::milliseconds(1);
    case 'u':
      return std::chrono::microseconds(1);
    case 'n':
      return std::chrono::nanoseconds(1);
    default:
      return std::nullopt;
  }
}

/// Reads up to eight digits and a unit, as in "100m".
std::optional<std::chrono::nanoseconds> parse_timeout(std::string_view text) {
  constexpr std::size_t max_digits = 8;
  std::uint32_t count = 0;
  const char* const end = text.data() + text.size();
  const auto [letter, error] = std::from_chars(text.data(), end, count);
  if (error != std::errc() || letter + 1 != end || text.size() > max_digits + 1)
    return std::nullopt;
  const auto unit = timeout_unit(*letter);
  if (!unit || count > kLongestTimeout / *unit) return std::nullopt;
  return *unit * count;
}

bool is_ignored_field(std::string_view name) {
  return name.empty() || name.starts_with(':') || std::ranges::contains(kIgnoredFields, name);
}

}  // namespace

void RequestHead::add(std::string_view name, std::string_view value) {
  bytes += field_bytes(name, value);
  if (name == "content-type") {  // also beyond the limit: it decides the form of the refusal
    is_grpc = value.starts_with("application/grpc");
    return;
  }
  if (is_too_large()) return;
  if (name == ":path") {
    path = value;
  } else if (name == ":method") {
    method = value;
  } else if (name == ":authority") {
    host = value;
  } else if (name == "grpc-encoding") {
    encoding = value;
  } else if (name == "grpc-timeout") {
    timeout = parse_timeout(value);
  } else if (!is_ignored_field(name)) {
    fields.push_back({std::string(name), std::string(value)});
  }
}

void RequestHead::clear() {
  method.clear();
  path.clear();
  host.clear();
  encoding.clear();
  timeout.reset();
  is_grpc = false;
  fields = std::vector<Field>();
  bytes = 0;
}

}  // namespace kvstore::http2
