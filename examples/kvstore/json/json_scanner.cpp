#include "json/json_scanner.hpp"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <utility>

#include <boost/nowide/utf/utf.hpp>

#include "raftkit/detail/text.hpp"

namespace kvstore::json {

namespace {

using Utf8 = boost::nowide::utf::utf_traits<char>;
using Utf16 = boost::nowide::utf::utf_traits<char16_t>;
using boost::nowide::utf::is_valid_codepoint;

constexpr std::size_t kCodeUnitLength = 6;  // a backslash, a "u" and four digits

/// Appends U+FFFD if `point` is no character.
void append_utf8(char32_t point, std::string& out) {
  Utf8::encode(is_valid_codepoint(point) ? point : U'\uFFFD', std::back_inserter(out));
}

}  // namespace

std::string valid_utf8(std::string_view text) {
  std::string valid;
  for (std::string_view::iterator at = text.begin(); at != text.end();) {
    std::string_view::iterator next = at;
    const char32_t point = Utf8::decode(next, text.end());
    append_utf8(point, valid);
    at = is_valid_codepoint(point) ? next : at + 1;  // as Go does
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
  const auto unit = code_unit_at(position_);
  if (!unit) return false;
  position_ += kCodeUnitLength;
  const std::uint16_t next = code_unit_at(position_).value_or(0);
  const bool is_pair = Utf16::is_first_surrogate(*unit) && Utf16::is_second_surrogate(next);
  if (is_pair) position_ += kCodeUnitLength;
  append_utf8(is_pair ? Utf16::combine_surrogate(*unit, next) : *unit, out);
  return true;
}

std::optional<std::uint16_t> Scanner::code_unit_at(std::size_t position) const {
  constexpr int hexadecimal = 16;
  const std::string_view escape = text_.substr(position, kCodeUnitLength);
  if (escape.size() < kCodeUnitLength || !escape.starts_with("\\u")) return std::nullopt;
  return raftkit::parse_number<std::uint16_t>(escape.substr(2), hexadecimal);
}

}  // namespace kvstore::json
