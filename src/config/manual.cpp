// Generates the OPTIONS section of a manual page from the option table.
#include "raftkit/config_table.hpp"

#include "config/groups.hpp"

namespace raftkit::config {

namespace {

// Escapes text so that troff reads no line as a request, and prints hyphens that can be pasted.
std::string troff(std::string_view text) {
  std::string result = text.starts_with('.') || text.starts_with('\'') ? "\\&" : "";
  for (const char character : text) {
    if (character == '\\') {
      result += "\\e";
    } else {
      if (character == '-') result += '\\';
      result += character;
    }
  }
  return result;
}

std::string entry(const OptionTable& table, const OptionRow& row) {
  const Option& option = row.option;
  std::string text = ".TP\n.BR \\-\\-" + troff(option.name) + " , \" " +
                     troff(table.environment_variable(option.name)) + "\"\n" +
                     troff(full_help(row)) + "\n";
  if (!option.default_text.empty()) text += "Default: " + troff(option.default_text) + "\n";
  return text;
}

}  // namespace

std::string manual_text(const OptionTable& table) {
  std::string text;
  for (const std::string& group : groups_of(table)) {
    std::string entries;
    for (const OptionRow& row : table.rows())
      if (row.option.group == group && row.option.scope != OptionScope::never)
        entries += entry(table, row);
    if (!entries.empty()) text += ".SS " + troff(group) + "\n" + entries;
  }
  return text;
}

}  // namespace raftkit::config
