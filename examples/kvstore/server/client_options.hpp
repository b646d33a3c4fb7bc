// The options for client connections, HTTP access, watchers and slow-request warnings.
#pragma once

#include "raftkit/config.hpp"

#include "server/options.hpp"

namespace kvstore {

/// Adds these options to `table`. `options` must outlive the table and must not be moved.
void add_client_options(raftkit::config::OptionTable& table, ServerOptions& options);

}  // namespace kvstore
