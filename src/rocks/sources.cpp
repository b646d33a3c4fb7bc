#include "rocks/sources.hpp"

#include <algorithm>
#include <deque>
#include <utility>

namespace raftkit::rocks {

namespace {

class Rows final : public SnapshotSource {
 public:
  explicit Rows(std::shared_ptr<const OpenDatabase> database) : database_(std::move(database)) {
    rocksdb::ReadOptions options;
    options.fill_cache = false;
    options.total_order_seek = true;
    for (const auto& [name, handle] : database_->families) {
      auto& rows =
          *families_.emplace_back(name, database_->db->NewIterator(options, handle)).second;
      name == kOwnFamily ? rows.Seek(kSessionPrefix) : rows.SeekToFirst();
    }
  }

  [[nodiscard]] const SnapshotMeta& meta() const override { return meta_; }

  Result<std::size_t> read(std::span<std::byte> buffer) override {
    while (pending_.size() < buffer.size() && !families_.empty()) {
      const auto& [name, rows] = families_.front();
      if (auto sound = result_of(rows->status()); !sound) return std::move(sound).error();
      if (!rows->Valid()) {
        families_.pop_front();
        continue;
      }
      // An empty family adds nothing, so a release may create one before the others have it.
      for (const rocksdb::Slice& part : {rocksdb::Slice(name), rows->key(), rows->value()})
        pending_.append(std::to_string(part.size())).append(":").append(part.data(), part.size());
      rows->Next();
    }
    const std::size_t count = std::min(buffer.size(), pending_.size());
    std::ranges::copy(std::as_bytes(std::span(pending_).first(count)), buffer.begin());
    pending_.erase(0, count);
    return count;
  }

 private:
  SnapshotMeta meta_;
  std::shared_ptr<const OpenDatabase> database_;
  std::deque<std::pair<std::string, std::unique_ptr<rocksdb::Iterator>>> families_;
  std::string pending_;
};

class Verified final : public SnapshotSource {
 public:
  Verified(std::unique_ptr<SnapshotSource> checkpoint, std::shared_ptr<const OpenDatabase> database)
      : checkpoint_(std::move(checkpoint)), unverified_(std::move(database)) {}

  [[nodiscard]] const SnapshotMeta& meta() const override { return checkpoint_->meta(); }
  [[nodiscard]] std::uint64_t state_bytes() const override { return checkpoint_->state_bytes(); }
  [[nodiscard]] bool is_prepared() const override { return unverified_ == nullptr; }

  /// A file that has left the database since the checkpoint was verified by its compaction.
  void prepare() override {
    if (const auto database = std::exchange(unverified_, nullptr))
      verdict_ = result_of(database->db->VerifyChecksum());
  }

  Result<std::size_t> read(std::span<std::byte> buffer) override {
    prepare();
    if (!verdict_) return verdict_.error();
    return checkpoint_->read(buffer);
  }

 private:
  std::unique_ptr<SnapshotSource> checkpoint_;
  std::shared_ptr<const OpenDatabase> unverified_;
  Result<void> verdict_;
};

}  // namespace

std::unique_ptr<SnapshotSource> read_rows(std::shared_ptr<const OpenDatabase> database) {
  return std::make_unique<Rows>(std::move(database));
}

std::unique_ptr<SnapshotSource> verified(std::unique_ptr<SnapshotSource> checkpoint,
                                         std::shared_ptr<const OpenDatabase> database) {
  return std::make_unique<Verified>(std::move(checkpoint), std::move(database));
}

}  // namespace raftkit::rocks
