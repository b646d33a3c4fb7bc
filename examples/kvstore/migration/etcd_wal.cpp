#include "migration/etcd_wal.hpp"

#include <algorithm>
#include <optional>
#include <span>

#include "raftkit/crc32c.hpp"
#include "raftkit/detail/endian.hpp"
#include "raftkit/detail/text.hpp"

#include "backup/progress_timer.hpp"
#include "migration/wire_fields.hpp"

namespace kvstore::migration {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;
using raftkit::storage::Disk;

namespace {

constexpr std::uint64_t kWordBytes = 8;
constexpr std::uint64_t kWindowBytes = std::uint64_t{1} << 20;
// Twice the size at which etcd begins a new file. Its requests have 1.5 MiB by default.
constexpr std::uint64_t kMaxRecordBytes = std::uint64_t{128} << 20;

enum class RecordType : std::uint64_t { metadata = 1, entry = 2, state = 3, crc = 4, snapshot = 5 };

/// A name consists of the sequence number and the first index, each as 16 hexadecimal digits.
std::optional<std::uint64_t> sequence_of(const std::string& name) {
  if (name.size() != 37 || name[16] != '-' || !name.ends_with(".wal")) return std::nullopt;
  return raftkit::parse_number<std::uint64_t>(name.substr(0, 16), 16);
}

/// Splits one file into records.
class FrameReader {
 public:
  FrameReader(const raftkit::storage::ReadableFile& file, std::string path)
      : file_(file), path_(std::move(path)) {}

  /// Returns the next record, which is valid until the next call, or an empty one at the end.
  Result<std::string_view> next() {
    frame_ = offset_;
    if (left() < kWordBytes) return end();
    const auto word = take(kWordBytes);
    if (!word) return word.error();
    const auto length = raftkit::load_little_endian<std::uint64_t>(*word) << 8 >> 8;  // 7 bytes
    const auto top = static_cast<std::uint8_t>(word->back());
    if (length == 0 && top == 0) return end();
    const std::uint64_t padding = top & 7U;
    const bool is_aligned = (top & 0xF8U) == 0x80U && (length + padding) % kWordBytes == 0;
    if (length == 0 || length > kMaxRecordBytes || (top != 0 && !is_aligned))
      return damage("a record has an invalid length");
    if (length + padding > left()) return damage("the file ends inside a record");
    const auto padded = take(length + padding);
    if (!padded) return padded.error();
    return padded->substr(0, length);
  }

  [[nodiscard]] Error damage(const std::string& what) const {
    return {Errc::corrupt_data,
            path_ + " is damaged at offset " + std::to_string(frame_) + ": " + what};
  }

 private:
  [[nodiscard]] std::uint64_t left() const { return file_.size() - offset_; }

  /// A zeroed sector looks like the end of the log, and would hide the records after it.
  Result<std::string_view> end() {
    while (left() > 0) {
      const auto rest = take(std::min(left(), kWindowBytes));
      if (!rest) return rest.error();
      // All bytes are zero if the first one is, and each one equals its successor.
      if (rest->front() != '\0' || rest->substr(1) != rest->substr(0, rest->size() - 1))
        return damage("data follow the end of the log");
    }
    return std::string_view();
  }

  Result<std::string_view> take(std::uint64_t bytes) {
    if (offset_ + bytes > window_offset_ + window_.size()) {
      window_offset_ = offset_;
      window_.resize(std::min(left(), std::max(bytes, kWindowBytes)));
      const auto got = file_.read_at(offset_, std::as_writable_bytes(std::span(window_)));
      if (!got) return got.error();
      if (*got != window_.size()) return damage("the file shrank while it was being read");
    }
    const auto taken = std::string_view(window_).substr(offset_ - window_offset_, bytes);
    offset_ += bytes;
    return taken;
  }

  const raftkit::storage::ReadableFile& file_;
  std::string path_;
  std::string window_;
  std::uint64_t window_offset_ = 0;
  std::uint64_t offset_ = 0;
  std::uint64_t frame_ = 0;  // the offset of the current record
};

/// Interprets the records of all files in order.
class RecordReader {
 public:
  explicit RecordReader(const std::function<void(const EtcdEntry&)>& visit) : visit_(visit) {}

  Result<void> read(FrameReader& frames) {
    has_metadata_ = false;
    for (bool is_first = true;; is_first = false) {
      const auto frame = frames.next();
      if (!frame) return frame.error();
      if (frame->empty()) break;
      const WireFields record(*frame);
      if (!record.is_valid()) return frames.damage("a record cannot be decoded");
      if (auto good = is_first ? begin_file(record) : add(record); !good)
        return frames.damage(good.error().message());
    }
    if (!has_metadata_) return frames.damage("the file does not say which member it belongs to");
    return {};
  }

  [[nodiscard]] const EtcdWalSummary& summary() const { return summary_; }

 private:
  static Error wrong(const char* what) { return {Errc::corrupt_data, what}; }

  /// The checksum runs through all files. etcd may have removed the oldest ones.
  Result<void> begin_file(const WireFields& record) {
    if (RecordType{record.integer(1)} != RecordType::crc)
      return wrong("the file does not begin with a checksum");
    const bool has_predecessor = summary_.member_id != 0;
    if (has_predecessor && record.integer(2) != crc_)
      return wrong("the file does not continue the checksum of the previous file");
    crc_ = static_cast<std::uint32_t>(record.integer(2));
    return {};
  }

  Result<void> add(const WireFields& record) {
    const std::string_view data = record.bytes(3);
    crc_ = raftkit::crc32c(std::as_bytes(std::span(data)), crc_);
    if (record.integer(2) != crc_) return wrong("a record does not match its checksum");
    const WireFields fields(data);
    if (!fields.is_valid()) return wrong("the content of a record cannot be decoded");
    switch (RecordType{record.integer(1)}) {
      case RecordType::metadata:
        return add_metadata(fields);
      case RecordType::entry:
        // The checksum does not cover the type, and an entry and a state differ in one bit of it.
        if (fields.integer(3) == 0 || (fields.integer(1) != 0 && !fields.has(4)))
          return wrong("an entry is invalid");
        visit_({fields.integer(2), fields.integer(3), fields.integer(1) != 0, fields.bytes(4)});
        return {};
      case RecordType::state:
        if (fields.has(4) || fields.integer(1) == 0) return wrong("a hard state is invalid");
        summary_.term = fields.integer(1);
        summary_.commit_index = fields.integer(3);
        return {};
      case RecordType::snapshot:
        summary_.snapshot_index = std::max(summary_.snapshot_index, fields.integer(1));
        return {};
      case RecordType::crc:
        break;
    }
    return wrong("a record has an unexpected type");
  }

  Result<void> add_metadata(const WireFields& fields) {
    const std::uint64_t member = fields.integer(1);
    const std::uint64_t cluster = fields.integer(2);
    if (member == 0 || cluster == 0) return wrong("the ID of the member or of the cluster is 0");
    if (summary_.member_id != 0 && (member != summary_.member_id || cluster != summary_.cluster_id))
      return wrong("the file belongs to another member than the previous file");
    summary_.member_id = member;
    summary_.cluster_id = cluster;
    has_metadata_ = true;
    return {};
  }

  const std::function<void(const EtcdEntry&)>& visit_;
  EtcdWalSummary summary_;
  std::uint32_t crc_ = 0;
  bool has_metadata_ = false;  // in the current file
};

}  // namespace

Result<std::vector<std::string>> list_etcd_wal(Disk& disk, const std::string& directory) {
  if (!disk.exists(directory)) return std::vector<std::string>();
  auto names = disk.list(directory);
  if (names) std::erase_if(*names, [](const std::string& name) { return !sequence_of(name); });
  return names;
}

Result<EtcdWalSummary> read_etcd_wal(Disk& disk,
                                     const std::string& directory,
                                     raftkit::LogSink& log,
                                     const std::function<void(const EtcdEntry&)>& visit) {
  const auto names = list_etcd_wal(disk, directory);
  if (!names) return names.error();
  if (names->empty()) return Error(Errc::not_found, directory + " holds no WAL of etcd");
  RecordReader records(visit);
  backup::ProgressTimer timer;
  for (std::size_t at = 0; at < names->size(); ++at) {
    const std::string path = directory + "/" + (*names)[at];
    if (sequence_of((*names)[at]) != sequence_of(names->front()).value_or(0) + at)
      return Error(Errc::corrupt_data, "the WAL file before " + path + " is missing");
    const auto file = disk.open_readable(path);
    if (!file) return file.error();
    FrameReader frames(**file, path);
    if (auto read = records.read(frames); !read) return read.error();
    if (!timer.take_turn()) continue;
    log.log(raftkit::LogLevel::info,
            "etcd_wal_progress",
            "verifying etcd's WAL",
            {{"files", std::to_string(at + 1)}, {"total", std::to_string(names->size())}});
  }
  return records.summary();
}

}  // namespace kvstore::migration
