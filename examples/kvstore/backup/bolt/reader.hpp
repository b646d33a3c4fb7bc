// A reader of bbolt files that checks every page it visits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "raftkit/disk.hpp"
#include "raftkit/result.hpp"

namespace kvstore::backup::bolt {

/// A key and its value. The views are valid only during the call that shows them.
struct Record {
  std::string_view key;
  std::string_view value;
  std::uint64_t value_offset = 0;  ///< The position of the value in the file.
  bool is_bucket = false;          ///< The value describes a nested bucket.
};

/// An error ends the walk, and is returned by it.
using RecordVisitor = std::function<raftkit::Result<void>(const Record&)>;

/// It keeps one path of pages and one record in memory. All functions can fail with corrupt_data,
/// not_supported (a value above kMaxValueBytes) or io_error. Only the last names the file.
/// Immutable.
class Reader {
 public:
  static constexpr std::size_t kMaxValueBytes = std::size_t{60} << 20;

  /// The values of the newest valid meta page.
  struct Meta {
    std::uint32_t page_size = 0;
    std::uint64_t root = 0;
    std::uint64_t page_count = 0;  ///< The high-water mark.
    std::uint64_t transaction = 0;
  };

  /// Bytes after the last page, such as a snapshot's hash, are ignored.
  [[nodiscard]] static raftkit::Result<Reader> open(
      std::shared_ptr<const raftkit::storage::ReadableFile> file);

  [[nodiscard]] const Meta& meta() const { return meta_; }

  /// Visits the top-level buckets in order. The key of each record is a bucket's name.
  [[nodiscard]] raftkit::Result<void> for_each_bucket(const RecordVisitor& visit) const;
  /// Visits the records of a top-level bucket in order. A missing bucket has none.
  [[nodiscard]] raftkit::Result<void> for_each(std::string_view bucket,
                                               const RecordVisitor& visit) const;
  /// Returns the value of `key`. It walks the whole bucket, so it suits only small ones.
  [[nodiscard]] raftkit::Result<std::optional<std::string>> find(std::string_view bucket,
                                                                 std::string_view key) const;
  /// Reads `size` bytes at `offset` into `out`, for example a value that was visited earlier.
  [[nodiscard]] raftkit::Result<void> read(std::uint64_t offset,
                                           std::size_t size,
                                           std::string& out) const;

 private:
  Reader() = default;

  std::shared_ptr<const raftkit::storage::ReadableFile> file_;
  Meta meta_;
};

}  // namespace kvstore::backup::bolt
