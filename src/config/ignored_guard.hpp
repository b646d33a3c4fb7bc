// A setting that has no effect stops the start if it asks for a check that is not in force.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "raftkit/config_table.hpp"

namespace raftkit::config {

/// A flag, a variable or a key that is unknown, misplaced, repeated or overridden.
struct IgnoredSetting {
  std::string name;  ///< as a flag would have it, behind the sections of a key and their dots
  std::string value;
  bool is_key = false;
};

/// Returns the flag of the check of callers that the name stands for, if the program has that port.
[[nodiscard]] std::optional<std::string> guard_meant_by(const OptionTable& table,
                                                        const IgnoredSetting& setting);

/// Call it when all options have their values. `text` says why the setting has no effect, and
/// `is_file_used` where the remedy belongs. Errors: invalid_option.
[[nodiscard]] Result<void> check_ignored(const OptionTable& table,
                                         const IgnoredSetting& setting,
                                         const std::string& text,
                                         bool is_file_used);

}  // namespace raftkit::config
