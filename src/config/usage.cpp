#include <algorithm>
#include <map>
#include <vector>

#include "raftkit/config_table.hpp"

#include "config/groups.hpp"

namespace raftkit::config {

namespace {

constexpr std::size_t kHelpWidth = 80;

std::string help_entry(const OptionRow& row) {
  return "  --" + row.option.name + " '" + row.option.default_text + "'\n" +
         wrap_words(full_help(row), "    ", kHelpWidth);
}

/// A section of --help that lists `flags` by name. It is empty if there are no flags.
std::string name_section(const std::string& heading,
                         const std::string& explanation,
                         std::vector<std::string> flags) {
  if (flags.empty()) return {};
  std::sort(flags.begin(), flags.end());
  std::string names;
  for (const std::string& flag : flags)
    names += flag + " ";
  return "\n" + heading + ":\n" + wrap_words(explanation, "  ", kHelpWidth) + "\n" +
         wrap_words(names, "  ", kHelpWidth);
}

std::string options_without_effect(const OptionTable& table) {
  std::vector<std::string> ignored;
  std::vector<std::string> refused;
  for (const OptionRow& row : table.rows()) {
    if (row.option.scope == OptionScope::never)
      (row.option.is_refused ? refused : ignored).push_back("--" + row.option.name);
  }
  const std::string& name = table.program().name;
  return name_section("Ignored",
                      name + " accepts these options for compatibility, but they have no effect.",
                      ignored) +
         name_section(
             "Not supported",
             name + " does not have these features, and refuses to start if one is enabled.",
             refused);
}

// A cell must stay one cell: bars and line ends would cut it.
std::string cell(std::string_view text) {
  std::string result;
  for (const char character : text) {
    if (character == '|') result += '\\';
    result += character == '\n' ? ' ' : character;
  }
  return result;
}

std::string code_cell(std::string_view text) {
  return text.empty() ? "–" : "`" + cell(text) + "`";
}

/// Nothing if the key in a file is the flag's name, or in a map: see file_keys_text().
std::string file_key_note(const Option& option) {
  if (option.file_key == kNoFileKey) return " Cannot be set in a configuration file.";
  const bool is_as_flag = option.file_key == option.name;
  if (is_as_flag || option.file_key.contains('.')) return {};
  return " Its key in a configuration file is " + code_cell(option.file_key) + ".";
}

std::string markdown_row(const OptionRow& row) {
  return "| " + code_cell("--" + row.option.name) + " | " + code_cell(row.option.default_text) +
         " | " + cell(full_help(row)) + file_key_note(row.option) + " |\n";
}

/// Whether the page shows it: not if it never counts, or is just an earlier name of another one.
bool is_shown(const OptionTable& table, const OptionRow& row) {
  constexpr std::string_view kEarlier = "experimental-";
  const std::string& name = row.option.name;
  const bool is_earlier_name = name.starts_with(kEarlier) && row.option.file_key == name &&
                               table.find(name.substr(kEarlier.size())) != nullptr;
  return row.option.scope != OptionScope::never && !is_earlier_name;
}

/// Where options of the group stand in a file whose key is not the flag's name.
std::string file_keys_text(const OptionTable& table, const std::string& group) {
  std::map<std::string, std::string> keys;  // by the map that they are in
  for (const OptionRow& row : table.rows()) {
    const std::string& key = row.option.file_key;
    const std::size_t dot = key.find('.');
    if (row.option.group != group || !is_shown(table, row) || dot == std::string::npos) continue;
    std::string& names = keys[key.substr(0, dot)];
    names += (names.empty() ? "" : ", ") + code_cell(key.substr(dot + 1));
  }
  std::string text;
  for (const auto& [map, names] : keys)
    text +=
        "\nIn a configuration file, " + code_cell(map) + " is a map with the keys " + names + ".\n";
  return text;
}

}  // namespace

std::string full_help(const OptionRow& row) {
  const Option& option = row.option;
  std::string text = option.help;
  if (!option.unit.empty()) text += " Unit: " + option.unit + ".";
  if (!row.value->limits().empty()) text += " Must be " + row.value->limits() + ".";
  if (option.scope == OptionScope::first_start) text += " Applies only at the first start.";
  return text;
}

std::string usage_text(const Program& program) {
  const std::string& name = program.name;
  const auto form = [&](const std::string& arguments, const std::string& meaning) {
    return "\n  " + name + " " + arguments + "\n" + wrap_words(meaning, "    ", kHelpWidth);
  };
  return "Usage:\n" +
         form("[flags]",
              "Run " + name +
                  ". Each option also has an environment variable: " + program.environment_prefix +
                  " followed by the option's name in upper case, with _ for -.") +
         form("--config-file FILE",
              "Run " + name +
                  " with the options in a YAML file. All other flags and environment variables are "
                  "ignored.") +
         form("--version", "Print the version and exit.") +
         form("-h | --help", "Print all options with their defaults and exit.");
}

std::string help_text(const OptionTable& table) {
  std::string text;
  for (const std::string& group : groups_of(table)) {
    std::string entries;
    for (const OptionRow& row : table.rows())
      if (row.option.group == group && row.option.scope != OptionScope::never &&
          !std::ranges::contains(table.program().hidden_options, row.option.name))
        entries += help_entry(row);
    if (!entries.empty()) text += "\n" + group + ":\n" + entries;
  }
  return text + options_without_effect(table);
}

std::string markdown_text(const OptionTable& table) {
  std::string text;
  for (const std::string& group : groups_of(table)) {
    std::string rows;
    for (const OptionRow& row : table.rows())
      if (row.option.group == group && is_shown(table, row)) rows += markdown_row(row);
    if (rows.empty()) continue;
    text += text.empty() ? "" : "\n";
    text += "### " + group + "\n\n| Flag | Default | Meaning |\n|---|---|---|\n" + rows +
            file_keys_text(table, group);
  }
  return text;
}

}  // namespace raftkit::config
