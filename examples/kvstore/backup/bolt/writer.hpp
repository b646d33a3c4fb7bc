// A writer that streams a bbolt file from its first byte to its last, in bounded memory.
//
// A file begins with its size and the number of its root page, which depend on all its data. The
// caller therefore provides the content twice: once for measure() and once for write_file().
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/result.hpp"

#include "backup/bolt/tree_builder.hpp"

namespace kvstore::backup::bolt {

/// A top-level bucket. `fill` adds its records in the order of their keys, and is null for an empty
/// bucket.
struct BucketSource {
  std::string name;
  std::function<raftkit::Result<void>(TreeBuilder&)> fill = nullptr;
};

struct Layout {
  std::uint64_t root = 0;
  std::uint64_t page_count = 0;

  [[nodiscard]] std::uint64_t file_bytes() const { return page_count * PageStream::kPageBytes; }

  friend bool operator==(const Layout&, const Layout&) = default;
};

/// Adds a record whose value is in memory.
[[nodiscard]] raftkit::Result<void> add_record(TreeBuilder& tree,
                                               std::string_view key,
                                               std::string_view value);

/// Computes the layout without calling any ValueSource. `buckets` must be sorted by name.
/// Errors: those of TreeBuilder::add() and of the buckets.
[[nodiscard]] raftkit::Result<Layout> measure(const std::vector<BucketSource>& buckets);

/// Writes the file. Errors: as measure() · those of `output` · invalid_argument: `layout` is not
/// that of `buckets`.
[[nodiscard]] raftkit::Result<void> write_file(const std::vector<BucketSource>& buckets,
                                               const Layout& layout,
                                               const Output& output);

}  // namespace kvstore::backup::bolt
