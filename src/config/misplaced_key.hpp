// Advice for a key of the configuration file that belongs in another place of it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "raftkit/config_table.hpp"

namespace raftkit::config {

/// Such as "write cert-file below client-transport-security". `key` has dots for nested maps, and
/// is no key of the table. Nothing if no option has that name in another place.
[[nodiscard]] std::optional<std::string> advise_on_place(const OptionTable& table,
                                                         std::string_view key);

/// The key that a misspelt one probably means, as advice if it is in another place.
[[nodiscard]] std::optional<std::string> advise_on_spelling(const OptionTable& table,
                                                            std::string_view key);

}  // namespace raftkit::config
