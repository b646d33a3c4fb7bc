// Aliases: the names that other etcd releases use for kvstore's options.
#pragma once

#include "raftkit/config.hpp"

#include "server/options.hpp"

namespace kvstore {

/// Adds the aliases. Call it after adding the options that they refer to. `options` must outlive
/// the table and must not be moved.
void add_other_names(raftkit::config::OptionTable& table, ServerOptions& options);

}  // namespace kvstore
