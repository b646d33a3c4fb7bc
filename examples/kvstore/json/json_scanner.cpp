#include "json/json_scanner.hpp"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstdint>
#include <utility>

namespace kvstore::json {

namespace {

constexpr char32_t kReplacement = 0xFFFD;
constexpr char32_t kHighSurrogates = 0xD800;
constexpr char32_t kLowSurrogates = 0xDC00;
constexpr char32_t kAfterSurrogates = 0xE000;
constexpr char32_t kAfterUnicode = 0x110000;
constexpr std::size_t kCodeUnitLength = 6;  // a backslash, a "u" and four digits

/// The number of bytes that follow the first in UTF-8.
std::size_t continuation_count(char32_t point) {
  if (point < 0x80) return 0;
  if (point < 0x800) return 1;
  return point < 0x10000 ? 2 : 3;
}

bool is_character(char32_t point) {
  return point < kHighSurrogates || (point >= kAfterSurrogates && point < kAfterUnicode);
}

void append_utf8(char32_t point, std::string& out) {
  std::size_t more = continuation_count(point);
  const char32_t marker = more == 0 ? 0 : 0xFF80U >> more;
  out += static_cast<char>(marker | (point >> (6 * more)));
  while (more-- > 0)
    out += static_cast<char>(0x80U | ((point >> (6 * more)) & 0x3FU));
}

/// The length of the UTF-8 sequence that `text` begins with; 0 if there is none.
std::size_t sequence_length(std::string_view text) {
  const auto first = static_cast<unsigned char>(text.front());
  if (first < 0x80) return 1;
  const auto length = static_cast<std::size_t>(std::countl_one(first));
  if (length < 2 || length > 4 || length > text.size()) return 0;
  char32_t point = first & (0x7FU >> length);
  for (const char next : text.substr(1, length - 1)) {
    const auto byte = static_cast<unsigned char>(next);
    if ((byte & 0xC0U) != 0x80U) return 0;
    point = (point << 6) | (byte & 0x3FU);
  }
  return is_character(point) && continuation_count(point) == length - 1 ? length : 0;
}

}  // namespace

std::string valid_utf8(std::string_view text) {
  std::string valid;
  while (!text.empty()) {
    const std::size_t length = sequence_length(text);
    if (length == 0) append_utf8(kReplacement, valid);
    valid += text.substr(0, length);
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return valid;
}

bool Scanner::is_at_end() {
  position_ = std::min(text_.find_first_not_of(" \t\r\n", position_), text_.size());
  return position_ == text_.size();
}

bool Scanner::take(std::string_view token) {
  if (is_at_end() || !text_.substr(position_).starts_with(token)) return false;
  position_ += token.size();
  return true;
}

std::optional<Scalar> Scanner::take_scalar() {
  if (is_at_end()) return std::nullopt;
  if (text_[position_] == '"' || text_[position_] == '\'') return take_string();
  const std::size_t end =
      std::min(text_.find_first_of(" \t\r\n{}[]:,\"'", position_), text_.size());
  if (end == position_) return std::nullopt;
  const std::size_t begin = std::exchange(position_, end);
  return Scalar{std::string(text_.substr(begin, end - begin))};
}

std::optional<Scalar> Scanner::take_string() {
  const char quote = text_[position_++];
  Scalar string{{}, true};
  while (position_ < text_.size()) {
    const std::size_t begin = position_;
    while (position_ < text_.size() && text_[position_] != quote && text_[position_] != '\\')
      ++position_;
    string.text += text_.substr(begin, position_ - begin);
    if (position_ == text_.size()) break;
    if (text_[position_] == quote) {
      ++position_;
      return string;
    }
    if (!take_escape(string.text)) break;
  }
  return std::nullopt;
}

bool Scanner::take_escape(std::string& out) {
  constexpr std::string_view letters = "bfnrt\"'\\/";
  constexpr std::string_view meanings = "\b\f\n\r\t\"'\\/";
  if (position_ + 1 == text_.size()) return false;
  if (const std::size_t found = letters.find(text_[position_ + 1]); found != letters.npos) {
    out += meanings[found];
    position_ += 2;
    return true;
  }
  auto point = code_unit_at(position_);
  if (!point) return false;
  position_ += kCodeUnitLength;
  const char32_t next = code_unit_at(position_).value_or(0);
  if (*point >= kHighSurrogates && *point < kLowSurrogates && next >= kLowSurrogates &&
      next < kAfterSurrogates) {
    point = 0x10000 + ((*point - kHighSurrogates) << 10) + (next - kLowSurrogates);
    position_ += kCodeUnitLength;
  }
  append_utf8(is_character(*point) ? *point : kReplacement, out);
  return true;
}

std::optional<char32_t> Scanner::code_unit_at(std::size_t position) const {
  constexpr int hexadecimal = 16;
  const std::string_view escape = text_.substr(position, kCodeUnitLength);
  if (escape.size() < kCodeUnitLength || !escape.starts_with("\\u")) return std::nullopt;
  std::uint16_t unit = 0;
  const char* const end = escape.data() + escape.size();
  if (std::from_chars(escape.data() + 2, end, unit, hexadecimal).ptr != end) return std::nullopt;
  return unit;
}

}  // namespace kvstore::json
