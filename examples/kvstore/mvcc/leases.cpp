#include "mvcc/leases.hpp"

#include <memory>

#include "mvcc/records.hpp"

namespace kvstore::mvcc {

using raftkit::Result;

namespace {

std::unique_ptr<leveldb::Iterator> records_at(Database& database,
                                              const leveldb::Snapshot* snapshot) {
  leveldb::ReadOptions options;
  options.snapshot = snapshot;
  options.fill_cache = false;
  return std::unique_ptr<leveldb::Iterator>(database.db().NewIterator(options));
}

}  // namespace

Result<std::optional<Lease>> find_lease(Database& database,
                                        const leveldb::Snapshot* snapshot,
                                        std::int64_t id) {
  const std::string key = lease_key(id);
  const auto stored = database.get(key, snapshot);
  if (!stored) return stored.error();
  if (!*stored) return std::optional<Lease>();
  const auto lease = decode_lease(key, **stored);
  if (!lease) return database.corruption("the record of a lease is damaged");
  return lease;
}

Result<void> scan_attached(Database& database,
                           const leveldb::Snapshot* snapshot,
                           const AttachedRange& range,
                           const std::function<bool(const Attached&)>& visit) {
  const std::string prefix = attached_key(range.lease, "");
  const auto records = records_at(database, snapshot);
  for (records->Seek(prefix + std::string(range.begin)); records->Valid(); records->Next()) {
    if (!view(records->key()).starts_with(prefix)) break;
    const auto attached = decode_attached(view(records->key()), view(records->value()));
    if (!attached) return database.corruption("the record of a lease's key is damaged");
    if (!visit(*attached)) break;
  }
  if (!records->status().ok()) return database.error(records->status());
  return {};
}

Result<std::optional<Lease>> find_lease(const View& view, std::int64_t id) {
  return find_lease(view.database(), view.snapshot(), id);
}

Result<void> scan_leases(const View& view, const LeaseVisitor& visit) {
  const auto records = view.raw();
  for (records->Seek(leveldb::Slice(&kLeaseTable, 1)); records->Valid(); records->Next()) {
    if (records->key()[0] != kLeaseTable) break;
    const auto lease = decode_lease(mvcc::view(records->key()), mvcc::view(records->value()));
    if (!lease) return view.database().corruption("the record of a lease is damaged");
    if (!visit(*lease)) break;
  }
  if (!records->status().ok()) return view.database().error(records->status());
  return {};
}

Result<void> scan_attached(const View& view, std::int64_t lease, const KeyVisitor& visit) {
  return scan_attached(view, AttachedRange{lease, ""}, visit);
}

Result<void> scan_attached(const View& view, const AttachedRange& range, const KeyVisitor& visit) {
  const Deletions& deletions = view.position().deletions;
  return scan_attached(view.database(), view.snapshot(), range, [&](const Attached& attached) {
    return find_deletion(deletions, attached.version()) != nullptr || visit(attached.key);
  });
}

}  // namespace kvstore::mvcc
