#include "config/misplaced_key.hpp"

#include <algorithm>
#include <vector>

#include "base/text/text.hpp"
#include "config/nearest_name.hpp"
#include "config/unknown_name.hpp"

namespace raftkit::config {

namespace {

struct KeyPlace {
  std::string section;  ///< empty: the top level
  std::string name;
};

KeyPlace place_of_key(std::string_view key) {
  const std::size_t dot = key.rfind('.');
  if (dot == std::string_view::npos) return {"", std::string(key)};
  return {std::string(key.substr(0, dot)), std::string(key.substr(dot + 1))};
}

std::string where_to_write(const Option& option) {
  if (option.file_key == kNoFileKey || option.name == kConfigFileOption)
    return "--" + option.name + " cannot be set in a file";
  const KeyPlace place = place_of_key(option.file_key);
  return "write " + place.name +
         (place.section.empty() ? " at the top level" : " below " + place.section);
}

}  // namespace

std::optional<std::string> advise_on_place(const OptionTable& table, std::string_view key) {
  const std::string name = place_of_key(key).name;
  if (const OptionRow* flag = table.find(name)) return where_to_write(flag->option);
  std::string sections;
  for (const OptionRow& row : table.rows()) {
    const KeyPlace place = place_of_key(row.option.file_key);
    if (place.section == key) return "this key must be a map: indent its keys below it";
    if (place.name == name && !place.section.empty())
      sections += (sections.empty() ? "" : " or ") + place.section;
  }
  if (sections.empty()) return std::nullopt;
  return "write " + name + " below " + sections;
}

std::optional<std::string> advise_on_spelling(const OptionTable& table, std::string_view key) {
  const KeyPlace given = place_of_key(key);
  std::vector<std::string> neighbours;  // the keys of the same section, or the sections
  for (const OptionRow& row : table.rows()) {
    const KeyPlace place = place_of_key(row.option.file_key);
    if (place.section.empty()) continue;
    if (given.section.empty()) neighbours.push_back(place.section);
    if (given.section == place.section) neighbours.push_back(place.name);
  }
  if (const auto nearest = nearest_name(given.name, neighbours))
    return "did you mean " + *nearest + "?";
  const auto flag = look_up(table, given.name).nearest;
  if (!flag) return std::nullopt;
  const OptionRow* const row = table.find(*flag);
  const bool is_in_place =
      row == nullptr || (given.section.empty() && row->option.file_key == *flag);
  return "did you mean " + *flag + "?" +
         (is_in_place ? "" : " Then " + where_to_write(row->option));
}

}  // namespace raftkit::config
