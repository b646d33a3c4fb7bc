// A table that is printed for people or as JSON.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace raftkit::control {

/// A number without a value is unknown, and is printed as "-" or null.
using Cell = std::variant<std::string, std::optional<std::uint64_t>, std::vector<std::string>>;

struct Table {
  std::vector<std::string> columns;
  std::vector<std::vector<Cell>> rows = {};

  /// Leaves out the columns that are empty or unknown in all rows.
  [[nodiscard]] std::string text() const;
};

/// Escapes what a terminal would act on.
[[nodiscard]] std::string text_of(const Cell& cell);

}  // namespace raftkit::control
