#include "http/target.hpp"

#include <algorithm>
#include <charconv>

namespace kvstore {

namespace {

constexpr std::string_view kAfterScheme = "://";
constexpr std::size_t kEscapeLength = 3;  // %41

std::optional<char> decode_escape(std::string_view escape) {
  constexpr int hexadecimal = 16;
  unsigned char byte = 0;
  const char* const end = escape.data() + escape.size();
  if (escape.size() != kEscapeLength) return std::nullopt;
  const auto [stop, error] = std::from_chars(escape.data() + 1, end, byte, hexadecimal);
  if (error != std::errc() || stop != end) return std::nullopt;
  return static_cast<char>(byte);
}

std::optional<std::string> decode(std::string_view text) {
  std::string decoded;
  while (!text.empty()) {
    const bool is_escape = text.front() == '%';
    const auto next = is_escape ? decode_escape(text.substr(0, kEscapeLength)) : text.front();
    if (!next) return std::nullopt;
    decoded += *next;
    text.remove_prefix(is_escape ? kEscapeLength : 1);
  }
  return decoded;
}

}  // namespace

std::optional<std::string> path_of(std::string_view target) {
  target = target.substr(0, target.find('?'));
  if (const auto scheme = target.find(kAfterScheme);
      !target.starts_with('/') && scheme != target.npos) {
    target.remove_prefix(scheme + kAfterScheme.size());
    target.remove_prefix(std::min(target.find('/'), target.size()));
    if (target.empty()) return "/";
  }
  return decode(target);
}

std::vector<std::string> query_values(std::string_view query, std::string_view name) {
  std::vector<std::string> values;
  while (!query.empty()) {
    std::string_view pair = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(pair.size() + 1, query.size()));
    const std::string_view key = pair.substr(0, pair.find('='));
    if (key != name) continue;
    pair.remove_prefix(std::min(key.size() + 1, pair.size()));
    if (auto value = decode(pair)) values.push_back(*std::move(value));
  }
  return values;
}

}  // namespace kvstore
