#include "config/yaml_text.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/text/lookalike.hpp"
#include "base/text/text.hpp"

namespace raftkit::config {

namespace {

constexpr auto kNone = std::string_view::npos;
constexpr std::string_view kBlanks = " \t";

// The quote that closes the one at the beginning of `text`.
std::size_t closing_quote(std::string_view text) {
  const char quote = text.front();
  for (std::size_t at = 1; at < text.size(); ++at) {
    const bool is_doubled = quote == '\'' && text.substr(at, 2) == "''";
    const bool is_escape = quote == '"' && text[at] == '\\';
    if (is_doubled || is_escape) {
      ++at;
    } else if (text[at] == quote) {
      return at;
    }
  }
  return kNone;
}

// Letters, digits, dots and hyphens at the beginning: what the name of an option is made of.
std::size_t name_length(std::string_view line) {
  const auto* const end = std::find_if_not(line.begin(), line.end(), [](char character) {
    return (character >= 'a' && character <= 'z') || (character >= 'A' && character <= 'Z') ||
           (character >= '0' && character <= '9') || character == '-' || character == '.';
  });
  return static_cast<std::size_t>(end - line.begin());
}

std::string_view without_indentation(std::string_view line) {
  return line.substr(std::min(line.find_first_not_of(kBlanks), line.size()));
}

bool looks_like_option(std::string_view line) {
  line = without_indentation(line);
  const std::size_t length = name_length(line);
  const std::string_view rest = line.substr(length);
  return length > 0 && (rest == ":" || rest.starts_with(": "));
}

// Whether the text that is quoted at the beginning of `text` goes on where it was not meant to.
// YAML wants its further lines to the right of its key, which is in `column`.
bool is_left_open(std::string_view text, std::size_t column) {
  const std::size_t end = closing_quote(text);
  if (end == kNone) return true;
  const auto lines = split(text.substr(0, end), '\n');
  return std::any_of(lines.begin() + 1, lines.end(), [column](std::string_view line) {
    return line.find_first_not_of(kBlanks) <= column && looks_like_option(line);
  });
}

// The first quote of a line if a value can begin there.
std::size_t opening_quote(std::string_view line) {
  const std::size_t quote = line.find_first_of("\"'");
  const bool is_comment = without_indentation(line).starts_with('#') || line.find(" #") < quote;
  if (quote == kNone || is_comment) return kNone;
  const std::size_t before = line.substr(0, quote).find_last_not_of(kBlanks);
  const bool may_begin = before == kNone || std::string_view(":-[{,").find(line[before]) != kNone;
  return may_begin ? quote : kNone;
}

constexpr std::string_view kLeftOpen = "the quote that opens here is not closed";

std::string at_line(std::size_t line, std::string_view what) {
  return "line " + std::to_string(line + 1) + ": " + std::string(what);
}

// What is wrong with a line, if it is one of the things that people often write; empty: nothing.
std::string mistake_in(std::string_view line) {
  const std::string_view content = without_indentation(line);
  const std::string_view indentation = line.substr(0, line.size() - content.size());
  if (content.empty() || content.front() == '#') return {};
  if (content.starts_with("```")) return "this line is a Markdown code fence: remove it";
  if (indentation.find('\t') != kNone)
    return "the line is indented with a tab: YAML requires spaces";
  const std::size_t length = name_length(content);
  const std::string name(content.substr(0, length));
  const std::string_view rest = without_indentation(content.substr(length));
  if (length == 0 || rest.empty()) return {};
  if (rest.starts_with("://"))
    return "this URL is not part of the previous line: indent it with spaces";
  if (rest.front() == '=') return "write \"" + name + ": value\", with a colon and a space";
  const bool lacks_blank = rest.front() == ':' && rest.size() > 1 && kBlanks.find(rest[1]) == kNone;
  if (lacks_blank) return "a space is missing after \"" + name + ":\"" + note_on_lookalike(line);
  return {};
}

// An alias leads to a node again, even to one that contains the alias.
using SeenNodes = std::set<std::pair<int, YAML::NodeType::value>>;

Result<void> check_quotes_in(std::string_view text,
                             const YAML::Node& node,
                             int key_column,
                             SeenNodes& seen) {
  if (!seen.emplace(node.Mark().pos, node.Type()).second) return {};
  for (const auto& part : node) {
    const int column = node.IsMap() ? part.first.Mark().column : key_column;
    auto checked = check_quotes_in(text, node.IsMap() ? part.first : part, column, seen);
    if (checked && node.IsMap()) checked = check_quotes_in(text, part.second, column, seen);
    if (!checked) return checked;
  }
  if (!node.IsScalar()) return {};
  const std::string_view scalar = text.substr(static_cast<std::size_t>(node.Mark().pos));
  const bool is_quoted = scalar.starts_with('"') || scalar.starts_with('\'');
  if (!is_quoted || !is_left_open(scalar, static_cast<std::size_t>(key_column))) return {};
  return Error(Errc::invalid_option,
               at_line(static_cast<std::size_t>(node.Mark().line), kLeftOpen));
}

}  // namespace

Result<void> check_quotes(std::string_view text, const YAML::Node& document) {
  SeenNodes seen;
  return check_quotes_in(text, document, 0, seen);
}

std::string explain(std::string_view text, const YAML::Mark& mark, const std::string& otherwise) {
  const auto lines = split(text, '\n');
  const auto reported = static_cast<std::size_t>(std::max(mark.line, 0));
  const std::size_t last = std::min(reported, lines.size() - 1);
  for (std::size_t line = 0; line <= last; ++line) {
    const std::size_t quote = opening_quote(lines[line]);
    if (quote == kNone) continue;
    const auto place = static_cast<std::size_t>(lines[line].data() - text.data()) + quote;
    if (is_left_open(text.substr(place), lines[line].find_first_not_of(kBlanks)))
      return at_line(line, kLeftOpen);
  }
  // yaml-cpp often notices in the next line.
  for (std::size_t line = last == 0 ? 0 : last - 1; line <= last; ++line) {
    const std::string mistake = mistake_in(lines[line]);
    if (!mistake.empty()) return at_line(line, mistake);
  }
  return at_line(last, otherwise + note_on_lookalike(lines[last]));
}

}  // namespace raftkit::config
