// Functions that read leases and their attached keys from the store.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "raftkit/result.hpp"

#include "mvcc/lease_records.hpp"
#include "mvcc/view.hpp"

namespace kvstore::mvcc {

/// A visitor returns whether the scan should continue. Its argument is valid only during the call.
using LeaseVisitor = std::function<bool(const Lease&)>;
using KeyVisitor = std::function<bool(std::string_view)>;

/// The keys of a lease from `begin` on.
struct AttachedRange {
  std::int64_t lease = 0;
  std::string_view begin;
};

/// Every function in this file can fail with io_error or corrupt_data.
[[nodiscard]] raftkit::Result<std::optional<Lease>> find_lease(const View& view, std::int64_t id);
/// Visits all leases in the order of their IDs. Negative IDs come last.
[[nodiscard]] raftkit::Result<void> scan_leases(const View& view, const LeaseVisitor& visit);
/// Visits the keys that are attached to `lease`, in key order.
[[nodiscard]] raftkit::Result<void> scan_attached(const View& view,
                                                  std::int64_t lease,
                                                  const KeyVisitor& visit);
[[nodiscard]] raftkit::Result<void> scan_attached(const View& view,
                                                  const AttachedRange& range,
                                                  const KeyVisitor& visit);

// The store itself uses the following functions, which read its tables directly. A null `snapshot`
// reads the newest state.

[[nodiscard]] raftkit::Result<std::optional<Lease>> find_lease(Database& database,
                                                               const leveldb::Snapshot* snapshot,
                                                               std::int64_t id);
/// Also visits versions that a pending Deletion has deleted.
[[nodiscard]] raftkit::Result<void> scan_attached(
    Database& database,
    const leveldb::Snapshot* snapshot,
    const AttachedRange& range,
    const std::function<bool(const Attached&)>& visit);

}  // namespace kvstore::mvcc
