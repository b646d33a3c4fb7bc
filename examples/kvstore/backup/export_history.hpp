// The versions and deletions of a store, in the order of their revisions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "raftkit/result.hpp"

#include "backup/export_progress.hpp"
#include "backup/record_sorter.hpp"
#include "mvcc/view.hpp"

namespace kvstore::backup {

/// A put or a deletion. It is valid only during the call that shows it.
struct ExportedChange {
  std::int64_t revision = 0;
  std::int64_t sub = 0;  ///< The position within the revision, from 0 on.
  bool is_deletion = false;
  /// A deletion has only the key. A large value is not loaded: it is in a value file if `ref` is
  /// set, and otherwise only View::version() has it.
  mvcc::KeyValueView version;
  std::size_t value_bytes = 0;
};

using ExportedChangeVisitor = std::function<raftkit::Result<void>(const ExportedChange&)>;

struct HistorySummary {
  std::uint64_t changes = 0;
  bool has_compressed_values = false;  ///< Some large values are in LevelDB.
};

/// Reads all that a client can still read from `view` into `sorter`, and finishes the sorter. It
/// reads each table once and in order, because a lookup for each change would take many times as
/// long. Errors: corrupt_data · io_error · those of `sorter` and `progress`.
[[nodiscard]] raftkit::Result<HistorySummary> sort_history(const mvcc::View& view,
                                                           RecordSorter& sorter,
                                                           ExportProgress& progress);

/// Visits what sort_history() has put into `sorter`. The changes of a revision come in the order in
/// which a watcher gets them. Errors: corrupt_data · those of `sorter` and `visit`.
[[nodiscard]] raftkit::Result<void> for_each_change(const mvcc::View& view,
                                                    const RecordSorter& sorter,
                                                    const ExportedChangeVisitor& visit);

}  // namespace kvstore::backup
