// A cursor over the changes of a view, one revision at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <leveldb/iterator.h>

#include "raftkit/result.hpp"

#include "mvcc/records.hpp"
#include "mvcc/view.hpp"

namespace kvstore::watch {

/// Visits the changes of a revision in the order of its operations, and the changes of one deletion
/// in key order. The result is the same before, while and after a large deletion is carried out.
/// Owner: one thread at a time.
class ChangeCursor {
 public:
  using Visit = std::function<raftkit::Result<void>(const mvcc::Change&)>;

  /// Starts at revision `begin`. For a large deletion, the cursor visits only the keys in `wanted`.
  /// These ranges may overlap and must not be single keys. `view` and the keys must outlive the
  /// cursor.
  ChangeCursor(const mvcc::View& view, std::int64_t begin, std::vector<mvcc::KeyRange> wanted);

  /// Returns the next revision that has changes, or nothing at the end. Errors: io_error.
  [[nodiscard]] raftkit::Result<std::optional<std::int64_t>> revision() const;
  /// Visits the changes of `revision`, which revision() has returned, and moves past them.
  /// Errors: io_error, corrupt_data, and those of `visit`.
  [[nodiscard]] raftkit::Result<void> read(std::int64_t revision, const Visit& visit);

 private:
  /// The number of the stored change at the cursor, if it belongs to `revision`.
  [[nodiscard]] std::optional<std::uint32_t> stored_number(std::int64_t revision) const;
  [[nodiscard]] raftkit::Result<void> read_stored(bool is_of_large_deletion, const Visit& visit);
  [[nodiscard]] raftkit::Result<void> collect_unmoved(const mvcc::Deletion& deletion);
  [[nodiscard]] raftkit::Result<void> collect_unmoved(const mvcc::Deletion& deletion,
                                                      const mvcc::KeyRange& range);
  [[nodiscard]] raftkit::Result<void> show_collected(const Visit& visit);
  [[nodiscard]] bool is_wanted(std::string_view key) const;

  const mvcc::View& view_;
  const std::vector<mvcc::KeyRange> wanted_;  // sorted and disjoint
  std::unique_ptr<leveldb::Iterator> stored_;
  mvcc::Deletions::const_iterator deletion_;  // the next pending deletion
  // The keys of one large deletion, each with the revision of the version that was deleted.
  std::vector<std::pair<std::string, std::int64_t>> collected_;
};

}  // namespace kvstore::watch
