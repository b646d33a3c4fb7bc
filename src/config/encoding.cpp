#include "config/encoding.hpp"

#include <algorithm>
#include <array>

#include "base/text/text.hpp"
#include "base/utf8.hpp"

namespace raftkit::config {

namespace {

constexpr std::string_view kMark = "\xEF\xBB\xBF";

enum class ByteOrder { big, little };

struct Encoding {
  std::size_t unit = 1;  // bytes
  ByteOrder order = ByteOrder::big;
};

// The rules of YAML, section 5.2.
Encoding encoding_of(std::string_view bytes) {
  std::array<int, 4> first = {-1, -1, -1, -1};
  for (std::size_t at = 0; at < std::min(first.size(), bytes.size()); ++at)
    first.at(at) = static_cast<unsigned char>(bytes[at]);
  const auto [a, b, c, d] = first;
  const bool has_big_mark = a == 0xfe && b == 0xff;
  const bool has_little_mark = a == 0xff && b == 0xfe;
  if (a == 0 && b == 0) return {4, ByteOrder::big};
  if ((has_little_mark || b == 0) && c == 0 && d == 0) return {4, ByteOrder::little};
  if (has_big_mark || a == 0) return {2, ByteOrder::big};
  if (has_little_mark || b == 0) return {2, ByteOrder::little};
  return {};
}

std::string to_utf8(std::string_view bytes, Encoding encoding) {
  std::string text;
  char32_t half = 0;  // the first one of a pair of surrogates
  for (; bytes.size() >= encoding.unit; bytes.remove_prefix(encoding.unit)) {
    char32_t unit = 0;
    for (std::size_t at = 0; at < encoding.unit; ++at) {
      const std::size_t place = encoding.order == ByteOrder::big ? at : encoding.unit - 1 - at;
      unit = unit << 8U | static_cast<unsigned char>(bytes[place]);
    }
    const bool is_second = unit >= 0xdc00 && unit < 0xe000;
    if (half != 0 && is_second) {
      unit = 0x10000 + ((half - 0xd800) << 10U) + (unit - 0xdc00);
    } else if (half != 0) {
      base::append_character(text, half);  // which is none
    }
    const bool is_first = encoding.unit == 2 && unit >= 0xd800 && unit < 0xdc00;
    half = is_first ? unit : 0;
    if (!is_first) base::append_character(text, unit);
  }
  if (half != 0) base::append_character(text, half);
  return text;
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
  const Encoding encoding = encoding_of(bytes);
  std::string text = encoding.unit == 1 ? std::move(bytes) : to_utf8(bytes, encoding);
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
