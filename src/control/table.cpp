#include "control/table.hpp"

#include <algorithm>
#include <cctype>

#include "base/text/escapes.hpp"
#include "base/text/text.hpp"

namespace raftkit::control {

std::string text_of(const Cell& cell) {
  if (const auto* number = std::get_if<1>(&cell)) return *number ? std::to_string(**number) : "-";
  const auto* list = std::get_if<std::vector<std::string>>(&cell);
  std::string text;
  base::append_escaped(text, list == nullptr ? std::get<std::string>(cell) : config::join(*list));
  return text;
}

std::string Table::text() const {
  const auto width_of = [](const std::string& line) {
    return std::ranges::count_if(line, [](unsigned char each) { return (each & 0xc0U) != 0x80U; });
  };
  std::vector<std::string> lines(rows.size() + 1);
  for (std::size_t column = 0; column < columns.size(); ++column) {
    const auto is_blank = [column](const std::vector<Cell>& row) {
      return text_of(row.at(column)).empty() || row.at(column) == Cell(std::nullopt);
    };
    if (std::ranges::all_of(rows, is_blank)) continue;
    const auto widest = width_of(std::ranges::max(lines, {}, width_of));
    for (std::string& line : lines)
      line.append(static_cast<std::size_t>(widest - width_of(line)) + (widest == 0 ? 0 : 2), ' ');
    for (const char each : columns[column])
      lines.front() += static_cast<char>(std::toupper(each));
    for (std::size_t row = 0; row < rows.size(); ++row)
      lines[row + 1] += text_of(rows[row][column]);
  }
  std::string text;
  for (const std::string& line : lines)
    text += line.substr(0, line.find_last_not_of(' ') + 1) + "\n";
  return text;
}

}  // namespace raftkit::control
