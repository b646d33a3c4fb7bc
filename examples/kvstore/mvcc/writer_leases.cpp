// The part of Writer that handles leases.
#include <string>
#include <utility>
#include <vector>

#include "mvcc/leases.hpp"
#include "mvcc/records.hpp"
#include "mvcc/writer.hpp"

namespace kvstore::mvcc {

using raftkit::Result;

namespace {

// The approximate memory overhead of a deleted key.
constexpr std::int64_t kHeldBytes = 200;

}  // namespace

Result<std::optional<Lease>> Writer::lease(std::int64_t id) const {
  if (const auto found = pending_leases_.find(id); found != pending_leases_.end())
    return found->second;
  return find_lease(*database_, nullptr, id);
}

void Writer::set_lease(const std::optional<Lease>& previous, const std::optional<Lease>& next) {
  const std::int64_t id = next ? next->id : previous->id;
  if (next) {
    batch_.Put(lease_key(id), encode(*next));
  } else {
    batch_.Delete(lease_key(id));
  }
  pending_leases_[id] = next;
  position_.lease_count += (next ? 1 : 0) - (previous ? 1 : 0);
  position_.lease_sum += (next ? lease_hash(*next) : 0) - (previous ? lease_hash(*previous) : 0);
  batch_.Put(lease_sum_key(next_revision()), encode_number(position_.lease_sum));
}

Result<void> Writer::end_lease(const Lease& lease) {
  std::vector<std::string> keys;
  std::size_t bytes = 0;
  auto scanned = scan_attached(lease.id, [&](const Attached& attached) {
    bytes += static_cast<std::size_t>(attached.bytes + kHeldBytes);
    if (bytes <= step_bytes_) keys.emplace_back(attached.key);
    return bytes <= step_bytes_;
  });
  if (!scanned) return scanned;
  if (bytes > step_bytes_) {
    if (auto erased = erase_attached(lease.id); !erased) return erased;
  } else {
    for (const std::string& key : keys) {
      const auto version = get(key);
      if (!version) return version.error();
      if (*version && (*version)->info.lease == lease.id) erase(**version);
    }
  }
  set_lease(lease, std::nullopt);
  return {};
}

/// Deletes the lease's keys in the time that it takes to count them. Background steps move them to
/// the history later.
Result<void> Writer::erase_attached(std::int64_t lease) {
  sub_ = first_of_large_deletion(sub_);
  const std::uint32_t first_change = sub_;
  // Watchers outside the first and the last key do not have to look at the deletion.
  std::string first_key;
  std::string last_key;
  auto scanned = scan_attached(lease, [&](const Attached& attached) {
    if (sub_ == first_change) first_key = attached.key;
    last_key = attached.key;
    const std::string& bucket = key_counts_->add(attached.key, {-1, -attached.bytes});
    if (undo_tallies_.empty() || undo_tallies_.back().first != bucket)
      undo_tallies_.emplace_back(bucket, Tally{});
    undo_tallies_.back().second += Tally{1, attached.bytes};
    ended_ += Tally{1, attached.bytes};
    ++sub_;
    return true;
  });
  if (!scanned) return scanned;
  if (!undo_deletions_) undo_deletions_ = position_.deletions;
  position_.deletions.push_back({.revision = next_revision(),
                                 .next_change = first_change,
                                 .begin = std::move(first_key),
                                 .end = last_key + '\0',
                                 .lease = lease});
  sub_ = first_after_large_deletion(sub_);
  return {};
}

/// Visits the keys attached to `lease` that are in the database already. See has_new_attached().
Result<void> Writer::scan_attached(std::int64_t lease,
                                   const std::function<bool(const Attached&)>& visit) const {
  return mvcc::scan_attached(*database_, nullptr, {lease, ""}, [&](const Attached& attached) {
    const bool has_gone = pending_.contains(attached.key) || is_ended(attached.version());
    return has_gone || visit(attached);
  });
}

void Writer::attach(const KeyValueView& version) {
  if (version.info.lease == 0) return;
  const Attached attached = {.lease = version.info.lease,
                             .key = version.key,
                             .mod_revision = version.info.mod_revision,
                             .bytes = Tally::of(version).bytes};
  revision_.Put(attached_key(attached.lease, attached.key), encode(attached));
  has_new_attached_ = true;
}

void Writer::detach(const KeyValueView& ended, leveldb::WriteBatch& batch) {
  if (ended.info.lease != 0) batch.Delete(attached_key(ended.info.lease, ended.key));
}

/// One step of carry_out_deletion(), for the keys of a lease.
Result<void> Writer::carry_out_lease_deletion() {
  const Deletion now = position_.deletions.front();
  std::size_t bytes = 0;
  std::optional<std::string> next;
  Result<void> outcome;
  auto scanned = mvcc::scan_attached(
      *database_, nullptr, {now.lease, now.begin}, [&](const Attached& attached) {
        if (bytes >= step_bytes_) {
          next = attached.key;
          return false;
        }
        bytes += static_cast<std::size_t>(attached.bytes + kHeldBytes);
        // The lease may have been granted anew, and have new keys.
        if (attached.mod_revision < now.revision) outcome = move_attached(attached);
        return outcome.has_value();
      });
  if (!scanned) return scanned;
  if (!outcome) return outcome;
  if (next) {
    position_.deletions.front().begin = *std::move(next);
  } else {
    position_.deletions.erase(position_.deletions.begin());
  }
  return {};
}

Result<void> Writer::move_attached(const Attached& attached) {
  const auto stored = database_->get(current_key(attached.key), nullptr);
  if (!stored) return stored.error();
  const auto version = *stored ? decode_version(**stored) : std::nullopt;
  if (!version || version->info.mod_revision != attached.mod_revision) {
    return database_->corruption("a key does not match the record that attaches it to its lease");
  }
  const KeyValueView ended = version->of(attached.key);
  superseded_bytes_ += static_cast<std::size_t>(attached.bytes + kHeldBytes) - ended.ref.size;
  append_ended(ended, batch_);
  batch_.Delete(current_key(attached.key));
  detach(ended, batch_);
  return {};
}

}  // namespace kvstore::mvcc
