// A shared library that contains raftkit, and exports one function.
#include "raftkit/raft_options.hpp"

#if defined(EXPECTS_RocksDB) != defined(OWN_RocksDB) || \
    defined(EXPECTS_spdlog) != defined(OWN_spdlog)
#error "raftkit does not use the libraries that the project has chosen."
#endif

[[gnu::visibility("default")]] bool has_valid_options() {
  return raftkit::RaftOptions{.id = raftkit::NodeId{1}}.validate().has_value();
}
