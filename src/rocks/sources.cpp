#include "rocks/sources.hpp"

#include <algorithm>
#include <future>
#include <optional>
#include <rocksdb/convenience.h>
#include <set>
#include <utility>
#include <vector>

#include "rocks/view.hpp"

namespace raftkit::rocks {

namespace {

using Names = std::set<std::string>;

class Rows final : public SnapshotSource {
 public:
  Rows(const DatabasePtr& database, Names families, SessionRecords unfolded)
      : view_(view_of(database)), left_(std::move(families)), unfolded_(std::move(unfolded)) {}

  [[nodiscard]] const SnapshotMeta& meta() const override { return meta_; }

  Result<std::size_t> read(std::span<std::byte> buffer) override {
    while (pending_.size() < buffer.size() && !left_.empty()) {
      if (auto sound = read_family(*left_.begin(), buffer.size()); !sound)
        return std::move(sound).error();
      if (rows_ == nullptr) left_.erase(left_.begin());
    }
    const std::size_t count = std::min(buffer.size(), pending_.size());
    std::ranges::copy(std::as_bytes(std::span(pending_).first(count)), buffer.begin());
    pending_.erase(0, count);
    return count;
  }

 private:
  /// An iterator keeps memtables and files alive, so it gives way when the family has new ones.
  void maybe_seek(const std::string& name) {
    rocksdb::ColumnFamilyHandle* const family = view_->families.at(name);
    std::uint64_t files = 0;
    view_->db->GetIntProperty(family, rocksdb::DB::Properties::kCurrentSuperVersionNumber, &files);
    if (std::exchange(files_, files) == files && rows_ != nullptr) return;
    std::optional<std::string> next;
    if (name == kOwnFamily) next = kSessionPrefix;
    if (rows_ != nullptr) next = rows_->key().ToString();
    rocksdb::ReadOptions options;
    options.fill_cache = false;
    options.total_order_seek = true;
    rows_.reset(view_->db->NewIterator(options, family));
    next ? rows_->Seek(*next) : rows_->SeekToFirst();
  }

  /// An empty family adds nothing, so a release may create one before the others have it.
  Result<void> read_family(const std::string& name, std::size_t bytes) {
    maybe_seek(name);
    for (; rows_->Valid() && pending_.size() < bytes; rows_->Next()) {
      if (name != kOwnFamily || !add_unfolded_up_to(rows_->key().ToStringView().substr(1)))
        add(name, rows_->key(), rows_->value());
    }
    if (rows_->Valid()) return result_of(rows_->status());
    if (name == kOwnFamily) add_unfolded_up_to(std::nullopt);
    return result_of(std::exchange(rows_, nullptr)->status());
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
  std::unique_ptr<rocksdb::Iterator> rows_;  // of the first family that is left; valid or null
  std::uint64_t files_ = 0;                  // the number of the family's version that it reads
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
      : checkpoint_(std::move(checkpoint)), database_(database) {
    // Its snapshot would keep compactions from dropping rows.
    if (Names names = families_with_blobs(*database); !names.empty())
      blobs_ = hash_of(database, std::move(names));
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
  [[nodiscard]] bool is_prepared() const override { return !made_.valid(); }

  void prepare() override {
    if (is_prepared()) return;
    if (const auto durable = made_.get(); !durable) verdict_ = durable.error();
    database_->db->GetLiveFilesMetaData(&unverified_);
  }

  Result<std::size_t> read(std::span<std::byte> buffer) override {
    prepare();
    if (!verdict_) return verdict_.error();
    auto count = checkpoint_->read(buffer);
    if (!count) return count;
    if (verdict_ = verify(*count); !verdict_) return verdict_.error();
    return count;
  }

 private:
  /// Verifies as many bytes as were read, so that it keeps the reader's pace and ends with it. At
  /// the end, it verifies the rest. Only the read of a row verifies its blob.
  Result<void> verify(std::size_t bytes) {
    for (read_bytes_ += bytes;
         !unverified_.empty() && (bytes == 0 || verified_bytes_ < read_bytes_);
         unverified_.pop_back()) {
      if (auto sound = verify(unverified_.back()); !sound) return sound;
      verified_bytes_ += unverified_.back().size;
    }
    while (blobs_ != nullptr) {
      const auto read = blobs_->step(std::max(bytes, std::size_t{1} << 20));
      if (!read) return read.error();
      if (*read) blobs_.reset();
      if (bytes > 0) break;
    }
    return {};
  }

  /// A file that has left the database since the checkpoint was verified by its compaction.
  [[nodiscard]] Result<void> verify(const rocksdb::LiveFileMetaData& table) const {
    const auto options =
        database_->db->GetOptions(database_->families.at(table.column_family_name));
    const std::string path = database_->directory() + "/" + table.relative_filename;
    const auto status = rocksdb::VerifySstFileChecksum(
        options, rocksdb::EnvOptions(options), {}, path, table.largest_seqno);
    return status.ok() || options.env->FileExists(path).IsNotFound() ? Result<void>()
                                                                     : result_of(status);
  }

  std::shared_ptr<SnapshotSource> checkpoint_;
  std::shared_ptr<const OpenDatabase> database_;
  std::unique_ptr<DigestSource> blobs_;
  std::vector<rocksdb::LiveFileMetaData> unverified_;
  std::uint64_t read_bytes_ = 0;
  std::uint64_t verified_bytes_ = 0;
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
