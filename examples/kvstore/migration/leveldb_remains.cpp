#include "migration/leveldb_remains.hpp"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include <google/protobuf/io/coded_stream.h>
#include <leveldb/env.h>
#include <leveldb/iterator.h>
#include <leveldb/options.h>
#include <leveldb/table.h>

#include "raftkit/detail/endian.hpp"
#include "raftkit/storage.hpp"

#include "mvcc/db/slice.hpp"

namespace kvstore::migration {
namespace {

using raftkit::load_little_endian;
using raftkit::Result;
using raftkit::storage::Disk;

constexpr std::size_t kSequenceBytes = 8;

/// LevelDB's iterator skips a damaged block and reports only the first one. A step that reads more
/// than one block reveals each of them.
class CountedTableFile final : public leveldb::RandomAccessFile {
 public:
  explicit CountedTableFile(std::string_view content) : content_(content) {}

  // NOLINTNEXTLINE(bugprone-easily-swappable-parameters): LevelDB's interface
  leveldb::Status Read(std::uint64_t offset,
                       std::size_t count,
                       leveldb::Slice* result,
                       char* /*scratch*/) const override {
    ++reads_;
    *result = mvcc::slice(content_.substr(std::min<std::uint64_t>(offset, content_.size()), count));
    return leveldb::Status::OK();
  }
  [[nodiscard]] int take_reads() { return std::exchange(reads_, 0); }

 private:
  std::string_view content_;
  mutable int reads_ = 0;
};

/// Returns null if the footer or the index is damaged. raftkit's seal follows the footer.
std::unique_ptr<leveldb::Table> open_table(CountedTableFile& file, std::string_view content) {
  constexpr std::string_view magic = "\x57\xfb\x80\x8b\x24\x75\x47\xdb";
  const std::size_t end = content.rfind(magic);
  leveldb::Options options;
  options.paranoid_checks = true;
  leveldb::Table* table = nullptr;
  if (end != std::string_view::npos)
    (void)leveldb::Table::Open(options, &file, end + magic.size(), &table);
  (void)file.take_reads();
  return std::unique_ptr<leveldb::Table>(table);
}

/// Returns the file with zeros in place of its unreadable pages.
std::string readable_content(Disk& disk, const std::string& path) {
  constexpr std::size_t page_bytes = 4096;
  const auto file = disk.open_readable(path);
  if (!file) return {};
  std::string content((*file)->size(), '\0');
  const auto bytes = std::as_writable_bytes(std::span(content));
  for (std::size_t at = 0; at < bytes.size(); at += page_bytes)
    (void)(*file)->read_at(at, bytes.subspan(at, std::min(page_bytes, bytes.size() - at)));
  return content;
}

Result<void> read_table(Disk& disk, const std::string& path, const RemainsVisitor& visitor) {
  const std::string content = readable_content(disk, path);
  CountedTableFile file(content);
  const auto table = open_table(file, content);
  if (table == nullptr) {
    visitor.on_gap(path, "", "");
    return {};
  }
  leveldb::ReadOptions options;
  options.verify_checksums = true;
  const std::unique_ptr<leveldb::Iterator> writes(table->NewIterator(options));
  std::string previous;
  for (writes->SeekToFirst(); writes->Valid(); writes->Next()) {
    const std::string_view tagged = mvcc::view(writes->key());
    const std::string_view key = tagged.substr(0, tagged.size() - kSequenceBytes);
    const std::uint64_t tag =
        tagged.size() < kSequenceBytes ? 0 : load_little_endian<std::uint64_t>(tagged, key.size());
    if (file.take_reads() > 1) visitor.on_gap(path, previous, key);
    previous = key;
    const auto value = (tag & 1U) != 0 ? std::optional(mvcc::view(writes->value())) : std::nullopt;
    if (auto taken = visitor.on_write(key, tag >> 8, value); !taken) return taken;
  }
  if (file.take_reads() > 0) visitor.on_gap(path, previous, "");
  return {};
}

/// A batch is a sequence number, a count of four bytes, and the writes.
Result<void> read_batch(std::string_view batch, const RemainsVisitor& visitor) {
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): protobuf takes unsigned bytes
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const std::uint8_t*>(batch.data()),
                                            static_cast<int>(batch.size()));
  const auto read_text = [&in](std::string& text) {
    int size = 0;
    return in.ReadVarintSizeAsInt(&size) && in.ReadString(&text, size);
  };
  if (!in.Skip(kSequenceBytes + 4)) return {};
  auto sequence = load_little_endian<std::uint64_t>(batch);
  std::string key;
  std::string value;
  for (std::uint32_t is_put = 0;
       in.ReadVarint32(&is_put) && read_text(key) && (is_put == 0 || read_text(value));
       ++sequence) {
    const auto shown = is_put != 0 ? std::optional<std::string_view>(value) : std::nullopt;
    if (auto taken = visitor.on_write(key, sequence, shown); !taken) return taken;
  }
  return {};
}

/// A log is blocks of fragments. raftkit's environment has verified the content.
Result<void> read_log(leveldb::SequentialFile& file, const RemainsVisitor& visitor) {
  constexpr std::size_t header_bytes = 7;  // a checksum of four bytes, the length and the type
  constexpr char whole_batch = 1;
  constexpr char last_fragment = 4;
  std::string scratch(std::size_t{32} << 10, '\0');
  std::string batch;
  for (leveldb::Slice block;
       file.Read(scratch.size(), &block, scratch.data()).ok() && !block.empty();) {
    for (std::string_view rest = mvcc::view(block); rest.size() >= header_bytes;) {
      const std::size_t length = load_little_endian<std::uint16_t>(rest, 4);
      const char type = rest[header_bytes - 1];
      if (rest.size() < header_bytes + length) return {};
      batch.append(rest.substr(header_bytes, length));
      rest.remove_prefix(header_bytes + length);
      if (type != whole_batch && type != last_fragment) continue;
      if (auto read = read_batch(std::exchange(batch, {}), visitor); !read) return read;
    }
  }
  return {};
}

}  // namespace

Result<void> read_remains(Disk& disk, const std::string& directory, const RemainsVisitor& visitor) {
  const auto names = disk.list(directory);
  if (!names) return names.error();
  const auto env = raftkit::storage::make_leveldb_env(disk);
  // Without the logs after a damaged one, the result is an earlier state instead of a mixture.
  bool has_lost_log = false;
  for (const std::string& name : *names) {
    const std::string path = (directory + "/").append(name);
    Result<void> read;
    if (name.ends_with(".ldb")) {
      read = read_table(disk, path, visitor);
    } else if (name.ends_with(".log") && !has_lost_log) {
      leveldb::SequentialFile* opened = nullptr;
      has_lost_log = !env->NewSequentialFile(path, &opened).ok();
      const std::unique_ptr<leveldb::SequentialFile> file(opened);
      if (has_lost_log) visitor.on_gap(path, "", "");
      if (!has_lost_log) read = read_log(*file, visitor);
    }
    if (!read) return read;
  }
  return {};
}

}  // namespace kvstore::migration
