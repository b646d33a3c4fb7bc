#include "mvcc/hash/history_hash.hpp"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "raftkit/crc32c.hpp"

#include "auth/records.hpp"
#include "mvcc/db/mix_bits.hpp"
#include "mvcc/lease_records.hpp"
#include "mvcc/records.hpp"

namespace kvstore::mvcc {

using raftkit::Result;

namespace {

std::uint32_t checksum(std::string_view bytes) {
  // Inverted, as all releases have it: members compare these hashes.
  return ~raftkit::crc32c(std::as_bytes(std::span(bytes)));
}

}  // namespace

HistoryHash::HistoryHash(std::shared_ptr<const View> view, std::int64_t revision)
    : view_(std::move(view)), revision_(revision), records_(view_->raw()) {}

Result<bool> HistoryHash::step(std::size_t bytes) {
  if (!std::exchange(has_begun_, true)) {
    if (auto begun = begin(); !begun) return begun.error();
  }
  // The other tables do not count for the hash, but reading them verifies their checksums.
  for (read_bytes_ = 0; records_->Valid() && read_bytes_ < bytes; records_->Next()) {
    Result<void> added;
    if (is_version_key(view(records_->key()))) {
      added = add_version(view(records_->key()), view(records_->value()));
    } else {
      last_key_.clear();
      if (records_->key()[0] == kBlockTable) added = add_block();
      if (records_->key()[0] == kLeaseTable) added = add_lease();
      if (records_->key()[0] == auth::kAuthTable)
        policy_sum_ += mix_bits(std::uint64_t{checksum(view(records_->key()))} << 32U |
                                checksum(view(records_->value())));
    }
    if (!added) return added.error();
    read_bytes_ += records_->key().size() + records_->value().size();
  }
  if (!records_->status().ok()) return view_->database().error(records_->status(), last_key_);
  if (records_->Valid()) return true;
  if (!has_all_values_) return has_all_values_.error();
  if (auto verified = view_->database().verify_files(); !verified) return verified.error();
  view_->database().damage().forget(earlier_reports_);
  return false;
}

std::uint32_t HistoryHash::value() const {
  return static_cast<std::uint32_t>(sum_ ^ (sum_ >> 32));
}

Result<void> HistoryHash::add_block() {
  const auto records = view_->expand_block(view(records_->key()), view(records_->value()));
  if (!records) return records.error();
  for (const auto& [key, record] : *records) {
    read_bytes_ += key.size() + record.size();
    if (auto added = is_version_key(key) ? add_version(key, record) : Result<void>(); !added)
      return added;
  }
  last_key_.clear();
  return {};
}

Result<void> HistoryHash::add_version(std::string_view stored_key, std::string_view record) {
  const auto key = key_of_version(stored_key);
  const auto version = decode_version(record);
  if (!key || !version) return view_->database().corruption("a record is damaged");
  last_key_ = *key;
  const KeyValueView stored = version->of(*key);
  if (stored_key[0] == kHistoryTable) return add(stored, version->superseded_by);
  // What a range deletion ended is moved to the history sooner on one member than on another.
  const Deletion* deletion = find_deletion(view_->position().deletions, stored);
  return add(stored, deletion == nullptr ? 0 : deletion->revision);
}

/// The leases of now are read, each of them. In their place counts the sum that was noted when
/// `revision_` was written: where nothing is lost, the present ones and their own sum are the same.
Result<void> HistoryHash::begin() {
  records_->Seek(lease_sum_key(revision_));
  if (!records_->status().ok()) return view_->database().error(records_->status());
  if (records_->Valid() && records_->key()[0] == kLeaseSumTable) {
    const auto then = decode_number(view(records_->value()));
    if (!then) return view_->database().corruption("a lease checksum record is damaged");
    sum_ += *then;
  }
  sum_ -= view_->position().lease_sum;
  records_->SeekToFirst();
  return {};
}

Result<void> HistoryHash::add_lease() {
  const auto lease = decode_lease(view(records_->key()), view(records_->value()));
  if (!lease) return view_->database().corruption("a record is damaged");
  sum_ += lease_hash(*lease);
  return {};
}

// A version that is present on one member is in the history of another that is further, elsewhere
// in the order of the records: so they are summed up, which has no order.
Result<void> HistoryHash::add(const KeyValueView& version, std::int64_t superseded_by) {
  // What cannot be read any more is removed sooner on one member than on another.
  const bool is_compacted = superseded_by != 0 && superseded_by <= view_->compacted();
  if (is_compacted) return {};
  // The reference has the value's checksum, but only reading the value finds a damaged file.
  if (version.ref.is_set()) {
    // It goes on, so that the log names every damaged key.
    auto read = view_->values().read(version.key, version.ref, value_);
    if (!read && read.error() != raftkit::Errc::corrupt_data) return read;
    if (has_all_values_) has_all_values_ = std::move(read);
    read_bytes_ += value_.size();
  }
  if (version.info.mod_revision > revision_) return {};
  const std::uint32_t of_value =
      version.ref.is_set() ? ~version.ref.checksum : checksum(version.value);
  std::uint64_t hash = (std::uint64_t{checksum(version.key)} << 32) | of_value;
  for (const std::int64_t number : {version.info.create_revision,
                                    version.info.mod_revision,
                                    version.info.version,
                                    version.info.lease,
                                    superseded_by > revision_ ? 0 : superseded_by}) {
    hash = mix_bits(hash ^ static_cast<std::uint64_t>(number));
  }
  sum_ += hash;
  return {};
}

}  // namespace kvstore::mvcc
