#include "config/groups.hpp"

#include <algorithm>
#include <sstream>

namespace raftkit::config {

std::vector<std::string> groups_of(const OptionTable& table) {
  const std::vector<OptionRow>& rows = table.rows();
  std::vector<std::string> groups;
  for (const std::string& group : table.program().groups) {
    if (std::any_of(rows.begin(), rows.end(), [&](const OptionRow& row) {
          return row.option.group == group;
        }))
      groups.push_back(group);
  }
  for (const OptionRow& row : rows) {
    if (!std::ranges::contains(groups, row.option.group)) groups.push_back(row.option.group);
  }
  return groups;
}

std::string wrap_words(const std::string& text, const std::string& prefix, std::size_t width) {
  std::string lines;
  std::string line;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    if (!line.empty() && line.size() + 1 + word.size() > width) {
      lines += line + "\n";
      line.clear();
    }
    line += (line.empty() ? prefix : " ") + word;
  }
  return lines + line + "\n";
}

}  // namespace raftkit::config
