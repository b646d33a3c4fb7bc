#include "rocks/sources.hpp"

#include <algorithm>
#include <future>
#include <optional>
#include <set>
#include <utility>

#include "rocks/view.hpp"

namespace raftkit::rocks {

namespace {

using Names = std::set<std::string>;

/// Each read has an iterator of its own, because an iterator keeps memtables and files alive.
class Rows final : public SnapshotSource {
 public:
  Rows(const DatabasePtr& database, Names families, SessionRecords unfolded)
      : view_(view_of(database)), left_(std::move(families)), unfolded_(std::move(unfolded)) {}

  [[nodiscard]] const SnapshotMeta& meta() const override { return meta_; }

  Result<std::size_t> read(std::span<std::byte> buffer) override {
    while (pending_.size() < buffer.size() && !left_.empty()) {
      if (auto sound = read_family(*left_.begin(), buffer.size()); !sound)
        return std::move(sound).error();
      if (!next_key_) left_.erase(left_.begin());
    }
    const std::size_t count = std::min(buffer.size(), pending_.size());
    std::ranges::copy(std::as_bytes(std::span(pending_).first(count)), buffer.begin());
    pending_.erase(0, count);
    return count;
  }

 private:
  /// An empty family adds nothing, so a release may create one before the others have it.
  Result<void> read_family(const std::string& name, std::size_t bytes) {
    rocksdb::ReadOptions options;
    options.fill_cache = false;
    options.total_order_seek = true;
    const std::unique_ptr<rocksdb::Iterator> rows(
        view_->db->NewIterator(options, view_->families.at(name)));
    next_key_ || name == kOwnFamily ? rows->Seek(next_key_.value_or(kSessionPrefix))
                                    : rows->SeekToFirst();
    for (; rows->Valid() && pending_.size() < bytes; rows->Next()) {
      if (name != kOwnFamily || !add_unfolded_up_to(rows->key().ToStringView().substr(1)))
        add(name, rows->key(), rows->value());
    }
    next_key_ = rows->Valid() ? std::optional(rows->key().ToString()) : std::nullopt;
    if (name == kOwnFamily && !next_key_) add_unfolded_up_to(std::nullopt);
    return result_of(rows->status());
  }

  /// Returns whether a fold would replace or delete the record with the key `last`.
  bool add_unfolded_up_to(std::optional<std::string_view> last) {
    bool has_last = false;
    while (!unfolded_.empty() && (!last || unfolded_.begin()->first <= *last)) {
      const auto record = unfolded_.extract(unfolded_.begin());
      if (record.mapped()) add(kOwnFamily, kSessionPrefix + record.key(), *record.mapped());
      has_last = record.key() == last;
    }
    return has_last;
  }

  void add(const rocksdb::Slice& family, const rocksdb::Slice& key, const rocksdb::Slice& value) {
    for (const rocksdb::Slice& part : {family, key, value})
      pending_.append(std::to_string(part.size())).append(":").append(part.data(), part.size());
  }

  SnapshotMeta meta_;
  DatabasePtr view_;
  Names left_;
  SessionRecords unfolded_;
  std::optional<std::string> next_key_;
  std::string pending_;
};

std::unique_ptr<DigestSource> hash_of(const DatabasePtr& database,
                                      Names families,
                                      SessionRecords unfolded = {}) {
  return make_digest_source(
      std::make_unique<Rows>(database, std::move(families), std::move(unfolded)));
}

class ReadFirst final : public DigestSource {
 public:
  ReadFirst(std::unique_ptr<DigestSource> ignored, std::unique_ptr<DigestSource> counted)
      : ignored_(std::move(ignored)), counted_(std::move(counted)) {}

  Result<std::optional<std::uint64_t>> step(std::size_t bytes) override {
    if (ignored_ != nullptr) {
      if (auto read = ignored_->step(bytes); !read || !*read) return read;
      ignored_.reset();
    }
    return counted_->step(bytes);
  }

 private:
  std::unique_ptr<DigestSource> ignored_;
  std::unique_ptr<DigestSource> counted_;
};

Names families_with_blobs(const OpenDatabase& database) {
  Names names;
  for (const auto& [name, family] : database.settings().families) {
    std::uint64_t files = 0;
    database.db->GetIntProperty(database.families.at(name), "rocksdb.num-blob-files", &files);
    if (files > 0 || family.enable_blob_files) names.insert(name);
  }
  return names;
}

class Verified final : public SnapshotSource {
 public:
  Verified(const std::shared_ptr<const OpenDatabase>& database,
           Memtables& memtables,
           std::unique_ptr<SnapshotSource> checkpoint)
      : checkpoint_(std::move(checkpoint)),
        unverified_(database),
        blobs_(hash_of(database, families_with_blobs(*database))) {
    for (const char* part :
         {"live-sst-files-size", "live-blob-file-size", "cur-size-all-mem-tables"})
      estimated_bytes_ += database->sum_of(std::string("rocksdb.") + part);
    const auto promise = std::make_shared<std::promise<Result<Index>>>();
    made_ = promise->get_future();
    memtables.sync_and_hold(
        [promise, weak = std::weak_ptr(checkpoint_)](const Result<Index>& durable) {
          if (const auto wanted = weak.lock(); wanted != nullptr && durable) wanted->prepare();
          promise->set_value(durable);
        });
  }

  [[nodiscard]] const SnapshotMeta& meta() const override { return checkpoint_->meta(); }
  [[nodiscard]] std::uint64_t state_bytes() const override {
    return is_prepared() ? checkpoint_->state_bytes() : estimated_bytes_;
  }
  [[nodiscard]] bool is_prepared() const override { return unverified_ == nullptr; }

  void prepare() override {
    if (!is_prepared()) verdict_ = verify();
    blobs_.reset();
    unverified_.reset();
  }

  Result<std::size_t> read(std::span<std::byte> buffer) override {
    prepare();
    if (!verdict_) return verdict_.error();
    return checkpoint_->read(buffer);
  }

 private:
  /// A file that has left the database since the checkpoint was verified by its compaction. Only
  /// the read of a row verifies its blob.
  Result<void> verify() {
    if (const auto durable = made_.get(); !durable) return durable.error();
    Result<std::optional<std::uint64_t>> read = std::optional<std::uint64_t>();
    while (read && !*read)
      read = blobs_->step(std::size_t{1} << 20);
    return read ? result_of(unverified_->db->VerifyChecksum()) : read.error();
  }

  std::shared_ptr<SnapshotSource> checkpoint_;
  std::shared_ptr<const OpenDatabase> unverified_;
  std::unique_ptr<DigestSource> blobs_;
  std::uint64_t estimated_bytes_ = 0;
  std::future<Result<Index>> made_;
  Result<void> verdict_;
};

}  // namespace

std::unique_ptr<DigestSource> digest_of(const std::shared_ptr<const OpenDatabase>& database,
                                        SessionRecords unfolded) {
  Names filtered;
  Names compared;
  for (const auto& [name, family] : database->settings().families)
    (has_filter(family) ? filtered : compared).insert(name);
  return std::make_unique<ReadFirst>(hash_of(database, filtered),
                                     hash_of(database, compared, std::move(unfolded)));
}

std::unique_ptr<SnapshotSource> snapshot_of(const std::shared_ptr<const OpenDatabase>& database,
                                            Memtables& memtables,
                                            std::unique_ptr<SnapshotSource> checkpoint) {
  return std::make_unique<Verified>(database, memtables, std::move(checkpoint));
}

}  // namespace raftkit::rocks
