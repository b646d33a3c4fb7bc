#include "state_machine/snapshot_stream.hpp"

#include <algorithm>
#include <cstring>
#include <string>
#include <utility>

#include "raftkit/detail/endian.hpp"

#include "mvcc/lease_records.hpp"
#include "mvcc/records.hpp"

namespace kvstore {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;
using raftkit::SnapshotMeta;

namespace {

constexpr std::string_view kFirstLine = "kvstore records, format 1\n";
constexpr std::size_t kLengthBytes = 4;
constexpr std::size_t kLengthsBytes = 2 * kLengthBytes;
// No record is larger: a request is bounded far below.
constexpr std::size_t kMaxRecordBytes = std::size_t{64} << 20;

class Source final : public raftkit::SnapshotSource {
 public:
  Source(SnapshotMeta meta, std::shared_ptr<const mvcc::View> view)
      : meta_(std::move(meta)),
        view_(std::move(view)),
        deletions_(view_->position().deletions),
        records_(view_->raw()),
        text_(kFirstLine) {
    records_->SeekToFirst();
  }

  [[nodiscard]] const SnapshotMeta& meta() const override { return meta_; }

  [[nodiscard]] std::uint64_t state_bytes() const override { return view_->used_bytes(); }

  [[nodiscard]] Result<std::size_t> read(std::span<std::byte> buffer) override {
    std::size_t filled = 0;
    while (filled < buffer.size()) {
      if (offset_ == text_.size()) {
        if (is_ended_) break;
        if (auto next = encode_next(); !next) return next.error();
      }
      const std::size_t count = std::min(buffer.size() - filled, text_.size() - offset_);
      std::memcpy(&buffer[filled], text_.data() + offset_, count);
      filled += count;
      offset_ += count;
    }
    return filled;
  }

 private:
  Result<void> encode_next() {
    text_.clear();
    offset_ = 0;
    if (!records_->Valid()) {
      if (!records_->status().ok()) return view_->database().error(records_->status());
      is_ended_ = true;
      text_.append(kLengthsBytes, '\0');
      return {};
    }
    auto encoded = encode_record(mvcc::view(records_->key()), mvcc::view(records_->value()));
    if (encoded) records_->Next();
    return encoded;
  }

  Result<void> encode_record(std::string_view key, std::string_view stored) {
    if (key == mvcc::kHistoryTotalsKey) return {};
    if (key[0] == mvcc::kBlockTable) {
      const auto records = view_->expand_block(key, stored);
      if (!records) return records.error();
      for (const auto& [its_key, its_value] : *records)
        append(its_key, its_value);
      return {};
    }
    const auto value = exported(key, stored);
    if (!value) return value.error();
    if (deletions_.empty() || !carry_out_deletion(key, *value)) append(key, *value);
    return {};
  }

  /// Returns the record as a store without value files has it, valid until the next call.
  Result<std::string_view> exported(std::string_view key, std::string_view stored) {
    if (key == mvcc::kFormatKey) {
      record_ = mvcc::encode_number(view_->position().format_without_deletions());
      return std::string_view(record_);
    }
    const auto version = mvcc::is_version_key(key) ? mvcc::decode_version(stored) : std::nullopt;
    if (version) announce_placement(*version);
    if (!version || !version->ref.is_set()) return stored;
    if (auto read =
            view_->values().read(mvcc::key_of_version(key).value_or(""), version->ref, value_);
        !read)
      return read.error();
    encode(mvcc::StoredVersion{version->info, version->superseded_by, value_}, record_);
    return std::string_view(record_);
  }

  /// The receiver writes a large value to a value file if the last level that it has seen allows
  /// that. LevelDB compresses values and value files do not, so each value must arrive where it is
  /// here, or the receiver could exceed the quota. The real level follows all versions.
  void announce_placement(const mvcc::StoredVersion& version) {
    const bool is_in_file = version.ref.is_set();
    const bool is_large =
        is_in_file || version.value.size() >= view_->database().values().options().separate_bytes;
    if (!is_large || !view_->position().allows_value_files() ||
        std::exchange(goes_to_files_, is_in_file) == is_in_file)
      return;
    append(mvcc::kLevelKey,
           encode(is_in_file ? view_->position().feature_level : mvcc::FeatureLevel{}));
  }

  /// Members of an older version may read this: they get the store as it will be when all deletions
  /// are carried out. Returns whether it dealt with the record.
  bool carry_out_deletion(std::string_view key, std::string_view value) {
    if (key == mvcc::kDeletionsKey) return true;
    if (key[0] == mvcc::kAttachedTable) {
      const auto attached = mvcc::decode_attached(key, value);
      return attached && find_deletion(deletions_, attached->version()) != nullptr;
    }
    const auto version = key[0] == mvcc::kCurrentTable ? mvcc::decode_version(value) : std::nullopt;
    if (!version) return false;
    const mvcc::KeyValueView stored = version->of(mvcc::key_of_current(key));
    if (find_deletion(deletions_, stored) == nullptr) return false;
    const auto ended = records_of_ended(deletions_, stored, view_->compacted());
    if (ended) {
      for (const auto& [its_key, its_value] : *ended)
        append(its_key, its_value);
    }
    return true;
  }

  void append(std::string_view key, std::string_view value) {
    raftkit::append_big_endian(text_, static_cast<std::uint32_t>(key.size()));
    raftkit::append_big_endian(text_, static_cast<std::uint32_t>(value.size()));
    text_.append(key).append(value);
  }

  SnapshotMeta meta_;
  std::shared_ptr<const mvcc::View> view_;
  mvcc::Deletions deletions_;                   // as far as they are carried out here
  std::unique_ptr<leveldb::Iterator> records_;  // before its view ends
  std::string text_;                            // of one record, and what of it is read already
  std::size_t offset_ = 0;
  std::string value_;  // these two are buffers
  std::string record_;
  bool goes_to_files_ = false;
  bool is_ended_ = false;
};

class Sink final : public raftkit::SnapshotSink {
 public:
  Sink(SnapshotMeta meta,
       std::unique_ptr<mvcc::Store::Replacement> replacement,
       std::function<Result<void>()> then)
      : meta_(std::move(meta)), replacement_(std::move(replacement)), then_(std::move(then)) {}

  [[nodiscard]] Result<void> write(std::span<const std::byte> bytes) override {
    text_.append(reinterpret_cast<const char*>(bytes.data()), bytes.size());
    std::string_view rest = text_;
    if (!has_first_line_) {
      if (rest.size() < kFirstLine.size()) return {};
      if (!rest.starts_with(kFirstLine)) return damaged("the header line is wrong");
      rest.remove_prefix(kFirstLine.size());
      has_first_line_ = true;
    }
    while (rest.size() >= kLengthsBytes && !is_ended_) {
      const std::size_t key_length = raftkit::load_big_endian<std::uint32_t>(rest);
      const std::size_t value_length = raftkit::load_big_endian<std::uint32_t>(rest, kLengthBytes);
      if (key_length + value_length > kMaxRecordBytes) return damaged("a record is too long");
      is_ended_ = key_length == 0;
      const std::string_view record = rest.substr(kLengthsBytes);
      if (record.size() < key_length + value_length) break;
      if (!is_ended_) {
        auto added = replacement_->add(record.substr(0, key_length),
                                       record.substr(key_length, value_length));
        if (!added) return added;
      }
      rest.remove_prefix(kLengthsBytes + key_length + value_length);
    }
    text_.erase(0, text_.size() - rest.size());
    return {};
  }

  [[nodiscard]] Result<void> commit() override {
    if (!is_ended_ || !text_.empty())
      return damaged("the end marker is missing, or data follows it");
    if (auto committed = replacement_->commit(meta_.last.index.value); !committed) return committed;
    return then_();
  }

 private:
  static Error damaged(const std::string& how) {
    return {Errc::corrupt_data, "invalid kvstore snapshot: " + how};
  }

  SnapshotMeta meta_;
  std::unique_ptr<mvcc::Store::Replacement> replacement_;
  std::function<Result<void>()> then_;
  std::string text_;  // received and not complete yet
  bool has_first_line_ = false;
  bool is_ended_ = false;
};

}  // namespace

std::unique_ptr<raftkit::SnapshotSource> make_source(SnapshotMeta meta,
                                                     std::shared_ptr<const mvcc::View> view) {
  return std::make_unique<Source>(std::move(meta), std::move(view));
}

std::unique_ptr<raftkit::SnapshotSink> make_sink(
    SnapshotMeta meta,
    std::unique_ptr<mvcc::Store::Replacement> replacement,
    std::function<Result<void>()> then) {
  return std::make_unique<Sink>(std::move(meta), std::move(replacement), std::move(then));
}

}  // namespace kvstore
