// Formatting functions shared by --help, the manual page, the Markdown tables and the sample file.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "raftkit/config_table.hpp"

namespace raftkit::config {

/// The groups that have options: first those in Program::groups, then the others in table order.
[[nodiscard]] std::vector<std::string> groups_of(const OptionTable& table);

/// The help text of an option, followed by its unit, its limits and when it applies.
[[nodiscard]] std::string full_help(const OptionRow& row);

/// Breaks `text` between words into lines of at most `width` characters. Each line starts with
/// `prefix` and ends with a newline. A word that is too long gets a line of its own.
[[nodiscard]] std::string wrap_words(const std::string& text,
                                     const std::string& prefix,
                                     std::size_t width);

}  // namespace raftkit::config
