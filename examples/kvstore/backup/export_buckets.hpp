// The records of a store in the buckets of etcd's database.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "raftkit/result.hpp"

#include "backup/bolt/writer.hpp"
#include "backup/export_history.hpp"
#include "backup/record_sorter.hpp"
#include "mvcc/view.hpp"

namespace kvstore::backup {

/// A record in the bucket "meta" with this key says that the store had large values in LevelDB,
/// where the quota counts them after compression.
inline constexpr std::string_view kCompressedValuesKey = "valuesCompressedByKvstore";

/// Returns all of etcd's buckets, sorted by name. Those for members, alarms and versions are empty,
/// because they do not apply to a restored cluster. `history` comes from sort_history().
/// `on_record` is called for each change and each lease, and can end the export with an error. All
/// arguments must outlive the result.
[[nodiscard]] std::vector<bolt::BucketSource> etcd_buckets(
    const mvcc::View& view,
    const RecordSorter& history,
    const HistorySummary& summary,
    const std::function<raftkit::Result<void>()>& on_record);

}  // namespace kvstore::backup
