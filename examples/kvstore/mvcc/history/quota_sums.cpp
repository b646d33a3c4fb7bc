#include "mvcc/history/quota_sums.hpp"

#include <algorithm>
#include <string_view>
#include <vector>

#include "mvcc/records.hpp"
#include "mvcc/view.hpp"

namespace kvstore::mvcc {

namespace {

std::string mark_key(std::int64_t revision) {
  return kQuotaTable + encode_number(~static_cast<std::uint64_t>(revision));
}

/// An empty store counts one page, because JSON omits a size of 0, and etcd never reports it.
std::uint64_t bytes_besides_versions(const View& view) {
  constexpr std::uint64_t page = 4096;
  return page + static_cast<std::uint64_t>(view.position().lease_count) * QuotaSums::kRecordBytes;
}

/// Adds up the versions of a view. Its memory is bounded, because a large history shares one sum
/// among neighbouring revisions. Owner: one thread at a time.
class Recount {
 public:
  explicit Recount(const View& view) : view_(view) {}

  void add(std::string_view stored_key, std::string_view record) {
    const auto key = is_version_key(stored_key) ? key_of_version(stored_key) : std::nullopt;
    const auto version = key ? decode_version(record) : std::nullopt;
    if (!key || !version) return;
    const KeyValueView stored = version->of(*key);
    const Deletion* deletion = find_deletion(view_.position().deletions, stored);
    const std::int64_t end = version->superseded_by != 0 || deletion == nullptr
                                 ? version->superseded_by
                                 : deletion->revision;
    const std::uint64_t bytes = key->size() + stored.value_size() + QuotaSums::kRecordBytes;
    if (end == 0) present_bytes_ += bytes;
    if (end > first_ && end <= view_.revision())
      ended_bytes_.at(static_cast<std::size_t>((view_.revision() - end) / width_)) += bytes;
  }

  QuotaSums finish(leveldb::WriteBatch& marks) const {
    QuotaSums sums = {.revision = view_.revision()};
    for (std::int64_t age = std::ssize(ended_bytes_) - 1; age >= 0; --age) {
      const std::uint64_t bytes = ended_bytes_[static_cast<std::size_t>(age)];
      sums.ended_bytes += bytes;
      if (bytes > 0)
        marks.Put(mark_key(view_.revision() - age * width_), encode_number(sums.ended_bytes));
    }
    sums.written_bytes = present_bytes_ + sums.ended_bytes;
    return sums;
  }

 private:
  static constexpr std::int64_t kMostSums = 1 << 17;

  const View& view_;
  const std::int64_t first_ = std::max<std::int64_t>(view_.compacted(), 0);
  const std::int64_t width_ = (view_.revision() - first_) / kMostSums + 1;
  std::uint64_t present_bytes_ = 0;
  std::vector<std::uint64_t> ended_bytes_ =  // the newest first
      std::vector<std::uint64_t>(
          static_cast<std::size_t>((view_.revision() - first_) / width_ + 1));
};

/// Adds the marks to `batch`, in place of those that the store has.
QuotaSums recount(const View& view, leveldb::WriteBatch& batch) {
  Recount versions(view);
  const auto records = view.raw();
  for (records->SeekToFirst(); records->Valid(); records->Next()) {
    const std::string_view key = mvcc::view(records->key());
    versions.add(key, mvcc::view(records->value()));
    if (key.starts_with(kQuotaTable)) batch.Delete(records->key());
    if (!key.starts_with(kBlockTable)) continue;
    const auto block = view.expand_block(key, mvcc::view(records->value()));
    if (!block) continue;
    for (const auto& [its_key, its_record] : *block)
      versions.add(its_key, its_record);
  }
  return versions.finish(batch);
}

raftkit::Error too_small(std::uint64_t quota_bytes,
                         const std::string& why,
                         std::uint64_t enough_bytes) {
  return {raftkit::Errc::invalid_option,
          "the quota of " + std::to_string(quota_bytes) + " bytes is too small, because " + why +
              ": set --quota-backend-bytes=" + std::to_string(enough_bytes) +
              " or more, and use the same value on all members"};
}

}  // namespace

void QuotaSums::add_revision(std::uint64_t written,
                             std::uint64_t ended,
                             leveldb::WriteBatch& batch) {
  constexpr std::int64_t revisions_per_mark = 16;
  constexpr std::uint64_t large_bytes = 2048;
  ++revision;
  written_bytes += written;
  ended_bytes += ended;
  if (revision % revisions_per_mark == 0 || ended >= large_bytes)
    batch.Put(mark_key(revision), encode_number(ended_bytes));
}

std::string encode(const QuotaSums& sums) {
  return encode_number(static_cast<std::uint64_t>(sums.revision)) +
         encode_number(sums.written_bytes) + encode_number(sums.ended_bytes) +
         encode_number(0);  // Release 0.7.0 reads its extended quota here.
}

std::uint64_t count_for_quota(const View& view) {
  const QuotaSums& sums = view.position().sums;
  const auto marks = view.raw();
  marks->Seek(mark_key(std::max<std::int64_t>(view.compacted(), 0)));
  // Damage must not look like a full store.
  std::uint64_t freed = marks->status().ok() ? 0 : sums.ended_bytes;
  if (marks->Valid() && marks->key()[0] == kQuotaTable)
    freed = decode_number(mvcc::view(marks->value())).value_or(sums.ended_bytes);
  return sums.written_bytes - std::min(freed, sums.written_bytes) + bytes_besides_versions(view);
}

raftkit::Result<QuotaSums> open_quota_sums(const View& view, std::uint64_t quota_bytes) {
  const auto stored = view.database().get(kQuotaKey, nullptr);
  if (!stored) return stored.error();
  const std::string record = stored->value_or("");
  const bool has_record = record.size() >= 4 * kNumberBytes;
  const auto number = [&](std::size_t at) {
    return decode_number(record.substr(at * kNumberBytes, kNumberBytes)).value_or(0);
  };
  QuotaSums sums;
  if (has_record) sums = {static_cast<std::int64_t>(number(0)), number(1), number(2)};
  leveldb::WriteBatch batch;
  if (sums.revision != view.revision()) {
    sums = recount(view, batch);
    // The advice leaves room, so that the first put does not raise NOSPACE.
    if (const std::uint64_t bytes = sums.written_bytes + bytes_besides_versions(view);
        bytes > quota_bytes)
      return too_small(quota_bytes,
                       "the store comes from an older release or a backup, and counts " +
                           std::to_string(bytes) + " bytes",
                       (((bytes + bytes / 4) >> 20) + 1) << 20);
  } else if (const std::uint64_t extended = has_record ? number(3) : 0; extended > quota_bytes) {
    return too_small(quota_bytes, "kvstore 0.7.0 has extended it for this store", extended);
  } else if (extended == 0) {
    return sums;
  }
  batch.Put(slice(kQuotaKey), encode(sums));
  if (auto written = view.database().write(batch, Database::Durability::staged); !written)
    return written.error();
  return sums;
}

}  // namespace kvstore::mvcc
