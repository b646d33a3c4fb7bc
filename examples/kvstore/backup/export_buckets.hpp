// The records of a store in the buckets of etcd's database.
#pragma once

#include <functional>
#include <vector>

#include "raftkit/result.hpp"

#include "backup/bolt/writer.hpp"
#include "backup/record_sorter.hpp"
#include "mvcc/view.hpp"

namespace kvstore::backup {

/// Returns all of etcd's buckets, sorted by name. Those for members, alarms and versions are empty,
/// because they do not apply to a restored cluster. `history` comes from sort_history().
/// `on_record` is called for each change and each lease, and can end the export with an error. All
/// arguments must outlive the result.
[[nodiscard]] std::vector<bolt::BucketSource> etcd_buckets(
    const mvcc::View& view,
    const RecordSorter& history,
    const std::function<raftkit::Result<void>()>& on_record);

}  // namespace kvstore::backup
