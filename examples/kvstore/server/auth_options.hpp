// The options for authentication.
#pragma once

#include <string>
#include <vector>

#include "server/options.hpp"

namespace kvstore {

/// `options` must outlive the table.
void add_auth_options(raftkit::config::OptionTable& table, ServerOptions& options);

/// Returns a sentence for each setting that lets an attacker get around authentication.
[[nodiscard]] std::vector<std::string> auth_warnings(const ServerOptions& options);

}  // namespace kvstore
