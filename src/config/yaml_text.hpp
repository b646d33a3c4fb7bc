// Diagnostics for common YAML mistakes that yaml-cpp either accepts silently or reports in terms of
// the YAML grammar.
#pragma once

#include <string>
#include <string_view>
#include <yaml-cpp/yaml.h>

#include "raftkit/result.hpp"

namespace raftkit::config {

/// Detects a missing closing quote that makes later options, or the rest of the file, part of a
/// value. `document` must be what yaml-cpp has read from `text`.
/// Errors: invalid_option, with the line of the opening quote.
[[nodiscard]] Result<void> check_quotes(std::string_view text, const YAML::Node& document);

/// Returns an error message that starts with a line number. If there is a common mistake at or
/// shortly before `mark`, the message names it and its fix. If not, the message is `otherwise`.
[[nodiscard]] std::string explain(std::string_view text,
                                  const YAML::Mark& mark,
                                  const std::string& otherwise);

}  // namespace raftkit::config
