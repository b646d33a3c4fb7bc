// Hints for configuration file keys that are misspelt or in the wrong section.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "raftkit/config_table.hpp"

namespace raftkit::config {

/// Returns a hint such as "write cert-file below client-transport-security", or nothing if no other
/// section has a key of that name. `key` is unknown to the table, and has dots for nested maps.
[[nodiscard]] std::optional<std::string> advise_on_place(const OptionTable& table,
                                                         std::string_view key);

/// Suggests the key that was probably meant, and says where to write it if it belongs elsewhere.
[[nodiscard]] std::optional<std::string> advise_on_spelling(const OptionTable& table,
                                                            std::string_view key);

}  // namespace raftkit::config
