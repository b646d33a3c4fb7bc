// LevelDB's block cache, with a way around it.
#pragma once

#include <cstddef>
#include <memory>

#include <leveldb/cache.h>

namespace kvstore::mvcc {

[[nodiscard]] std::unique_ptr<leveldb::Cache> make_block_cache(std::size_t bytes);

/// From now on the calling thread finds nothing in these caches. A cached block would hide damage
/// in its file, and LevelDB has no option for that.
void bypass_block_caches_on_this_thread();

}  // namespace kvstore::mvcc
