// A write-ahead log that tests use as a SharedLog.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "storage/wal/format.hpp"
#include "testing/conformance/shared_log_bench.hpp"
#include "unit/storage/wal_log_fixture.hpp"

namespace raftkit::test {

/// An open log with segments of 64 KiB.
class SharedWal : public WalLog {
 public:
  SharedWal() { REQUIRE(try_open()); }

  [[nodiscard]] SharedLog& shared() { return dynamic_cast<SharedLog&>(**this); }

  /// The paths of the segments, including the preallocated one.
  [[nodiscard]] std::vector<std::string> segments() {
    std::vector<std::string> paths = memory().files();
    std::erase_if(paths, [](const std::string& path) { return !path.ends_with(".wal"); });
    return paths;
  }

  [[nodiscard]] std::vector<std::uint32_t> versions() {
    std::vector<std::uint32_t> found;
    for (const std::string& path : segments())
      found.push_back(storage::wal::decode_header(memory().content(path)).value().segment.version);
    return found;
  }

  /// Appends the entries [first, last] of 2,000 bytes to a group, one write each.
  [[nodiscard]] Result<void> fill(std::uint64_t group, std::uint64_t first, std::uint64_t last) {
    for (std::uint64_t index = first; index <= last; ++index) {
      auto written = write(**this, Batch(GroupId{group}).append(1, index, std::string(2000, 'f')));
      if (!written) return written;
    }
    return {};
  }
};

}  // namespace raftkit::test
