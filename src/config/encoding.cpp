#include "config/encoding.hpp"

#include <algorithm>
#include <bit>
#include <iterator>

#include <boost/nowide/utf/utf.hpp>

#include "raftkit/detail/endian.hpp"

#include "base/text/text.hpp"
#include "base/utf8.hpp"

namespace raftkit::config {

namespace {

constexpr std::string_view kMark = "\xEF\xBB\xBF";

template <class Unit>
std::string utf8_of(std::string_view bytes, std::endian order) {
  namespace utf = boost::nowide::utf;
  std::basic_string<Unit> units(bytes.size() / sizeof(Unit), 0);
  for (std::size_t at = 0; at < units.size(); ++at) {
    const auto unit = load_little_endian<Unit>(bytes, at * sizeof(Unit));
    units[at] = order == std::endian::big ? std::byteswap(unit) : unit;
  }
  std::string text;
  // What is no character becomes invalid UTF-8, and not U+FFFD, so that decode() refuses it.
  for (auto next = units.begin(); next != units.end();)
    utf::utf_traits<char>::encode(utf::utf_traits<Unit>::decode(next, units.end()),
                                  std::back_inserter(text));
  return text;
}

// The rules of YAML, section 5.2.
std::string to_utf8(std::string bytes) {
  const auto is_zero = [&](std::size_t at) { return at < bytes.size() && bytes[at] == '\0'; };
  const bool is_little = bytes.starts_with("\xFF\xFE") || is_zero(1);
  if (is_zero(0) && is_zero(1)) return utf8_of<char32_t>(bytes, std::endian::big);
  if (is_little && is_zero(2) && is_zero(3)) return utf8_of<char32_t>(bytes, std::endian::little);
  if (bytes.starts_with("\xFE\xFF") || is_zero(0))
    return utf8_of<char16_t>(bytes, std::endian::big);
  return is_little ? utf8_of<char16_t>(bytes, std::endian::little) : bytes;
}

// Line ends of Windows and of old Macs, after which everything would be one line, or one comment.
std::string with_plain_line_ends(const std::string& text) {
  std::string plain;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const bool is_first_of_two = text[at] == '\r' && text.substr(at + 1, 1) == "\n";
    if (!is_first_of_two) plain += text[at] == '\r' ? '\n' : text[at];
  }
  return plain;
}

}  // namespace

Result<std::string> decode(std::string bytes) {
  std::string text = to_utf8(std::move(bytes));
  if (text.starts_with(kMark)) text.erase(0, kMark.size());
  text = with_plain_line_ends(text);
  const std::size_t wrong = base::find_invalid_utf8(text);
  if (wrong == std::string::npos) return text;
  const auto line =
      std::count(text.begin(), text.begin() + static_cast<std::ptrdiff_t>(wrong), '\n') + 1;
  return Error(Errc::invalid_option,
               "line " + std::to_string(line) + " is not UTF-8 (" +
                   quoted(std::string_view(text).substr(wrong, 1)) + "): save the file as UTF-8");
}

}  // namespace raftkit::config
