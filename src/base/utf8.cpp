#include "base/utf8.hpp"

#include <algorithm>

#include <boost/nowide/utf/utf.hpp>

namespace raftkit::base {

using Utf8 = boost::nowide::utf::utf_traits<char>;

std::size_t character_length(std::string_view text) {
  std::string_view::iterator next = text.begin();
  if (!boost::nowide::utf::is_valid_codepoint(Utf8::decode(next, text.end()))) return 0;
  return static_cast<std::size_t>(next - text.begin());
}

std::size_t find_invalid_utf8(std::string_view text) {
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t length = character_length(text.substr(at));
    if (length == 0) return at;
    at += length;
  }
  return std::string_view::npos;
}

std::string valid_utf8(std::string_view text) {
  std::string result;
  while (!text.empty()) {
    const bool is_character = character_length(text) > 0;
    const std::string_view taken = take_character(text);
    result += is_character ? taken : "\xEF\xBF\xBD";
  }
  return result;
}

std::string_view take_character(std::string_view& text) {
  const std::string_view taken = text.substr(0, std::max<std::size_t>(character_length(text), 1));
  text.remove_prefix(taken.size());
  return taken;
}

char32_t first_character(std::string_view text) {
  std::string_view::iterator next = text.begin();
  return Utf8::decode(next, text.end());
}

}  // namespace raftkit::base
