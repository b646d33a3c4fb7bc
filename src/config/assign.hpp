// Gives an option the value that a text spells, whatever the text's source.
#pragma once

#include <string_view>

#include "raftkit/config_table.hpp"

namespace raftkit::config {

/// Errors: invalid_option; the detail says what is wrong with the text and what the unit is.
[[nodiscard]] Result<void> assign(const OptionRow& row, std::string_view text);

/// A text in a program's own option may be a password.
[[nodiscard]] bool may_be_secret(const OptionRow& row);
/// Returns the beginning of a message about `text`.
[[nodiscard]] std::string invalid_value(const OptionRow& row, std::string_view text);
/// Returns what the log may say in place of `text`.
[[nodiscard]] std::string logged_value(const OptionRow& row, std::string text);

}  // namespace raftkit::config
