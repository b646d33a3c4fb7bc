// The etcd options that have no effect in kvstore. kvstore recognizes them so that a command line
// or configuration file written for etcd works unchanged.
#pragma once

#include "raftkit/config.hpp"

namespace kvstore {

/// Adds the ignored and the unsupported options. Setting an ignored option logs a warning that says
/// what kvstore does instead. Enabling an unsupported option is an error.
void add_unused_options(raftkit::config::OptionTable& table);

}  // namespace kvstore
