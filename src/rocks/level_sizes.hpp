// Keeps the sizes of a database's levels in proportion to its flushes.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "rocks/open_database.hpp"

namespace raftkit::rocks {

/// A few flushes together rewrite the first level. RocksDB's default size for it suits flushes of
/// 64 MiB, but those of a pool shrink with the number of busy groups. Thread-safe.
class LevelSizes {
 public:
  /// Takes charge of the family if the program has left its sizes alone. It must precede the rest.
  void take_over(rocksdb::ColumnFamilyDescriptor& family);
  void on_flushed(const std::string& family, std::uint64_t bytes);
  /// Changes the options of the families whose flushes have grown or shrunk much.
  void maybe_adjust(const OpenDatabase& database);

 private:
  struct Family {
    double flushes_per_compaction = 0;
    std::uint64_t first_level_bytes = 0;
    double wanted_bytes = 0;  // a running geometric mean, or 0 before the first flush
  };

  std::atomic<bool> is_due_ = false;
  std::mutex mutex_;  // guards wanted_bytes; never held in a call of RocksDB
  std::map<std::string, Family> families_;
};

}  // namespace raftkit::rocks
