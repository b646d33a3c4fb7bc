// Reads tables from the manual and from headers. The program must define SOURCE_DIRECTORY.
#pragma once

#include <fstream>
#include <regex>
#include <string>
#include <vector>

namespace raftkit::test {

using Row = std::vector<std::string>;

/// Returns the groups of each line that matches.
inline std::vector<Row> find_rows(const std::string& path, const std::string& pattern) {
  const std::regex wanted(pattern);
  std::ifstream file(SOURCE_DIRECTORY "/" + path);
  std::vector<Row> rows;
  for (std::string line; std::getline(file, line);) {
    if (std::smatch found; std::regex_search(line, found, wanted))
      rows.emplace_back(found.begin() + 1, found.end());
  }
  return rows;
}

}  // namespace raftkit::test
