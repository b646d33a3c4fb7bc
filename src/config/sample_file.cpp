// Generates the sample configuration file from the option table.
#include <algorithm>
#include <yaml-cpp/yaml.h>

#include "raftkit/config_table.hpp"

#include "base/text/text.hpp"
#include "config/go_values.hpp"
#include "config/groups.hpp"

namespace raftkit::config {

namespace {

constexpr std::size_t kWidth = 100;

std::string comment(const std::string& text) {
  return wrap_words(text, "# ", kWidth);
}

std::string in_quotes(const std::string& text) {
  YAML::Emitter emitter;
  emitter << YAML::DoubleQuoted << text;
  return emitter.c_str();
}

// The option's current value in YAML.
std::string file_value(const OptionValue& value) {
  std::string text = value.text();
  switch (value.file_type()) {
    case FileType::integer:
    case FileType::boolean:
      return text;
    case FileType::string_list: {
      std::string list;
      for (const std::string_view piece : split(text, ','))
        if (!piece.empty()) list += (list.empty() ? "" : ", ") + in_quotes(std::string(piece));
      return "[" + list + "]";
    }
    case FileType::nanoseconds:
    case FileType::string:
      break;
  }
  return in_quotes(text);
}

std::string description(const OptionRow& row) {
  const Option& option = row.option;
  std::string text = option.help;
  if (!option.unit.empty()) text += " Unit: " + option.unit + ".";
  if (!row.value->limits().empty()) text += " Must be " + row.value->limits() + ".";
  if (option.scope == OptionScope::first_start) text += " Applies only at the first start.";
  if (option.default_text != row.value->text()) text += " Default: " + option.default_text + ".";
  return comment(text);
}

bool is_offered(const OptionRow& row) {
  return row.option.name != kConfigFileOption && row.option.file_key != kNoFileKey &&
         row.option.scope != OptionScope::never;
}

// The keys of a nested map must be adjacent, whatever their order in the table.
std::string nested_map(const OptionTable& table, const std::string& map) {
  std::string text = "#" + map + ":\n";
  for (const OptionRow& row : table.rows()) {
    const std::string& key = row.option.file_key;
    if (!key.starts_with(map + ".") || !is_offered(row)) continue;
    text += description(row) + "#  " + key.substr(map.size() + 1) + ": " + file_value(*row.value) +
            "\n";
  }
  return text;
}

}  // namespace

std::string sample_file(const OptionTable& table) {
  std::string text =
      comment("Sample configuration file for " + table.program().name +
              ". To set an option, remove the # before its key. When a configuration file is used, "
              "flags and environment variables are ignored.");
  std::vector<std::string> maps;
  for (const std::string& group : groups_of(table)) {
    const std::size_t before = text.size();
    const std::string heading = "\n# --- " + group + "\n";
    text += heading;
    for (const OptionRow& row : table.rows()) {
      const std::string& key = row.option.file_key;
      if (row.option.group != group || !is_offered(row)) continue;
      const std::string map = key.substr(0, key.find('.'));
      if (map == key) {
        text += "\n" + description(row) + "#" + key + ": " + file_value(*row.value) + "\n";
      } else if (!std::ranges::contains(maps, map)) {
        maps.push_back(map);
        text += "\n" + nested_map(table, map);
      }
    }
    if (text.size() == before + heading.size()) text.resize(before);
  }
  return text;
}

}  // namespace raftkit::config
