// Gives an option the value that a text spells, whatever the text's source.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "raftkit/config_parse.hpp"
#include "raftkit/config_table.hpp"

namespace raftkit::config {

/// Errors: invalid_option; the detail says what is wrong with the text and what the unit is.
[[nodiscard]] Result<void> assign(const OptionRow& row, std::string_view text);
/// Returns the number that a text such as "2s" or "80%" stands for in the option's unit.
[[nodiscard]] std::optional<std::string> without_unit(const OptionRow& row, std::string_view text);
/// Adds a warning if a leading zero has changed the number that was just assigned.
void warn_of_octal(const OptionRow& row, std::string_view text, std::vector<Notice>& notices);

/// A text in a program's own option may be a password.
[[nodiscard]] bool may_be_secret(const OptionRow& row);
/// Returns the beginning of a message about `text`.
[[nodiscard]] std::string invalid_value(const OptionRow& row, std::string_view text);
/// Returns what the log may say in place of `text`.
[[nodiscard]] std::string logged_value(const OptionRow& row, std::string text);

}  // namespace raftkit::config
