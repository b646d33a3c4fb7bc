#include "base/text/percent.hpp"

#include "raftkit/detail/text.hpp"

namespace raftkit {

std::optional<std::string> percent_decoded(std::string_view text) {
  std::string plain;
  for (std::size_t at = 0; (at = text.find('%')) != std::string_view::npos;) {
    const auto byte = parse_number<unsigned char>(text.substr(at + 1, 2), 16);
    if (!byte || text.size() < at + 3) return std::nullopt;
    plain.append(text.substr(0, at)) += static_cast<char>(*byte);
    text.remove_prefix(at + 3);
  }
  plain += text;
  return plain;
}

}  // namespace raftkit

namespace raftkit::config {

namespace {

bool is_one_of(char character, std::string_view set) {
  return set.contains(character);
}

bool is_alphanumeric(char character) {
  return (character >= 'a' && character <= 'z') || (character >= 'A' && character <= 'Z') ||
         (character >= '0' && character <= '9');
}

bool is_host(UrlPart part) {
  return part == UrlPart::host || part == UrlPart::zone;
}

bool is_ascii(char character) {
  return static_cast<unsigned char>(character) < 0x80;
}

// A host may escape only bytes beyond ASCII (RFC 6874 adds the % before a zone); a zone only what
// could also stand unescaped, and blanks, which Windows puts into interface names.
bool may_escape(char character, UrlPart part) {
  if (character == '%') return true;
  if (part == UrlPart::host) return !is_ascii(character);
  return character == ' ' || !must_escape(character, part);
}

}  // namespace

bool must_escape(char character, UrlPart part) {
  if (is_alphanumeric(character) || is_one_of(character, "-_.~")) return false;
  switch (part) {
    case UrlPart::host:
    case UrlPart::zone:
      return !is_one_of(character, "!$&'()*+,;=:[]<>\"");
    case UrlPart::user_info:
      return !is_one_of(character, "$&+,;=");
    case UrlPart::fragment:
      return !is_one_of(character, "$&+,/:;=?@!()*");
  }
  return true;
}

std::string escape(std::string_view text, UrlPart part) {
  std::string result;
  for (const char character : text) {
    if (must_escape(character, part)) {
      result += format_text("%{:02X}", static_cast<unsigned char>(character));
    } else {
      result += character;
    }
  }
  return result;
}

std::optional<std::string> unescape(std::string_view text, UrlPart part) {
  auto plain = percent_decoded(text);
  if (!plain || !is_host(part)) return plain;
  for (const char character : *plain) {
    const bool is_escaped = text.front() == '%';
    text.remove_prefix(is_escaped ? 3 : 1);
    if (is_escaped ? !may_escape(character, part)
                   : is_ascii(character) && must_escape(character, part))
      return std::nullopt;
  }
  return plain;
}

}  // namespace raftkit::config
