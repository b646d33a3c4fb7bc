#include "backup/record_sorter.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "raftkit/crc32c.hpp"

namespace kvstore::backup {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

namespace {

constexpr std::size_t kRunReadBytes = std::size_t{32} << 10;
constexpr std::size_t kRunWriteBytes = std::size_t{256} << 10;

/// Precedes each key and value. Only this process reads the files, so the byte order is the host's.
struct SortHeader {
  std::uint32_t key_bytes = 0;
  std::uint32_t value_bytes = 0;
  std::uint32_t checksum = 0;  ///< Set only in files.

  [[nodiscard]] std::size_t record_bytes() const {
    return sizeof(SortHeader) + key_bytes + value_bytes;
  }
};

struct SortRecord {
  std::string_view key;
  std::string_view value;

  [[nodiscard]] std::uint32_t checksum() const {
    return raftkit::crc32c(std::as_bytes(std::span(value)),
                           raftkit::crc32c(std::as_bytes(std::span(key))));
  }
  void append_to(std::string& out, std::uint32_t its_checksum) const {
    const SortHeader header = {static_cast<std::uint32_t>(key.size()),
                               static_cast<std::uint32_t>(value.size()),
                               its_checksum};
    out.append(reinterpret_cast<const char*>(&header), sizeof header).append(key).append(value);
  }
};

SortHeader sort_header_at(const std::string& bytes, std::size_t offset) {
  SortHeader header;
  std::memcpy(static_cast<void*>(&header), &bytes[offset], sizeof header);
  return header;
}

SortRecord sort_record_at(const std::string& bytes, std::size_t offset) {
  const SortHeader header = sort_header_at(bytes, offset);
  const char* const key = bytes.data() + offset + sizeof header;
  return {{key, header.key_bytes}, {key + header.key_bytes, header.value_bytes}};
}

/// Reads the records between two offsets of a file.
class RunReader {
 public:
  RunReader(const raftkit::storage::ReadableFile& file,
            const std::string& path,
            std::uint64_t begin,
            std::uint64_t end)
      : file_(file), path_(path), offset_(begin), end_(end) {}

  /// Moves to the next record, and returns false if there is none.
  Result<bool> next() {
    if (position_ == buffer_.size() && offset_ == end_) return false;
    if (auto filled = fill(sizeof(SortHeader)); !filled) return filled.error();
    const SortHeader header = sort_header_at(buffer_, position_);
    if (auto filled = fill(header.record_bytes()); !filled) return filled.error();
    record_ = sort_record_at(buffer_, position_);
    position_ += header.record_bytes();
    if (record_.checksum() != header.checksum) return damage();
    return true;
  }
  [[nodiscard]] const SortRecord& record() const { return record_; }

 private:
  /// Makes sure that the buffer has `bytes` from the current position on.
  Result<void> fill(std::size_t bytes) {
    const std::size_t kept = buffer_.size() - position_;
    if (kept >= bytes) return {};
    const std::uint64_t available = kept + (end_ - offset_);
    if (available < bytes) return damage();
    buffer_.erase(0, std::exchange(position_, 0));
    buffer_.resize(std::min<std::uint64_t>(std::max(bytes, kRunReadBytes), available));
    const auto target = std::as_writable_bytes(std::span(buffer_)).subspan(kept);
    const auto read = file_.read_at(offset_, target);
    if (!read) return read.error();
    if (*read != target.size()) return damage();
    offset_ += *read;
    return {};
  }

  [[nodiscard]] Error damage() const {
    return {Errc::corrupt_data, "the temporary file " + path_ + " is damaged; check the disk"};
  }

  const raftkit::storage::ReadableFile& file_;
  const std::string& path_;
  std::uint64_t offset_;
  std::uint64_t end_;
  std::string buffer_;
  std::size_t position_ = 0;
  SortRecord record_;
};

}  // namespace

RecordSorter::RecordSorter(SorterOptions options) : options_(std::move(options)) {
  buffer_.reserve(options_.memory_bytes);  // Growing would need twice the memory for a moment.
}

RecordSorter::~RecordSorter() {
  file_.reset();
  // Files that remain only take disk space, and the next sorter in this directory removes them.
  (void)options_.disk->remove_tree(options_.directory);
}

Result<void> RecordSorter::add(std::string_view key, std::string_view value) {
  const std::size_t bytes = sizeof(SortHeader) + key.size() + value.size();
  const std::size_t used = buffer_.size() + offsets_.size() * sizeof(std::uint32_t);
  if (used > 0 && used + bytes > options_.memory_bytes) {
    if (auto spilled = spill(); !spilled) return spilled;
  }
  offsets_.push_back(static_cast<std::uint32_t>(buffer_.size()));
  SortRecord{key, value}.append_to(buffer_, 0);
  longest_record_ = std::max(longest_record_, bytes);
  ++count_;
  return {};
}

Result<void> RecordSorter::finish() {
  if (runs_.empty()) {
    sort_buffer();
    return {};
  }
  if (auto spilled = spill(); !spilled) return spilled;
  std::string().swap(buffer_);
  offsets_.shrink_to_fit();
  while (runs_.size() > max_merged_runs()) {
    if (auto merged = merge_into_fewer_runs(); !merged) return merged;
  }
  file_.reset();
  return {};
}

Result<void> RecordSorter::for_each(const Visitor& visit) const {
  if (!runs_.empty()) return merge(file_path(), runs_, visit);
  for (const std::uint32_t offset : offsets_) {
    const SortRecord record = sort_record_at(buffer_, offset);
    if (auto visited = visit(record.key, record.value); !visited) return visited;
  }
  return {};
}

void RecordSorter::sort_buffer() {
  std::sort(offsets_.begin(), offsets_.end(), [this](std::uint32_t left, std::uint32_t right) {
    return sort_record_at(buffer_, left).key < sort_record_at(buffer_, right).key;
  });
}

Result<void> RecordSorter::spill() {
  sort_buffer();
  for (const std::uint32_t offset : offsets_) {
    const SortRecord record = sort_record_at(buffer_, offset);
    if (auto written = write(record.key, record.value); !written) return written;
  }
  buffer_.clear();
  offsets_.clear();
  return end_run();
}

Result<void> RecordSorter::merge_into_fewer_runs() {
  const std::string old_path = file_path();
  const std::vector<Run> old_runs = std::exchange(runs_, {});
  file_.reset();
  ++generation_;
  const Visitor copy = [this](std::string_view key, std::string_view value) {
    const Result<void> reported = options_.on_merged();
    return reported ? write(key, value) : reported;
  };
  for (std::span rest(old_runs); !rest.empty();) {
    const std::size_t count = std::min(rest.size(), max_merged_runs());
    if (auto merged = merge(old_path, rest.first(count), copy); !merged) return merged;
    if (auto ended = end_run(); !ended) return ended;
    rest = rest.subspan(count);
  }
  return options_.disk->remove_file(old_path);
}

Result<void> RecordSorter::merge(const std::string& path,
                                 std::span<const Run> runs,
                                 const Visitor& visit) const {
  const auto file = options_.disk->open_readable(path);
  if (!file) return file.error();
  std::vector<std::unique_ptr<RunReader>> heap;
  for (const Run& run : runs) {
    auto reader = std::make_unique<RunReader>(**file, path, run.begin, run.end);
    const auto has_record = reader->next();
    if (!has_record) return has_record.error();
    if (*has_record) heap.push_back(std::move(reader));
  }
  const auto is_later = [](const auto& left, const auto& right) {
    return left->record().key > right->record().key;
  };
  std::make_heap(heap.begin(), heap.end(), is_later);
  while (!heap.empty()) {
    std::pop_heap(heap.begin(), heap.end(), is_later);
    RunReader& first = *heap.back();
    if (auto visited = visit(first.record().key, first.record().value); !visited) return visited;
    const auto has_record = first.next();
    if (!has_record) return has_record.error();
    *has_record ? std::push_heap(heap.begin(), heap.end(), is_later) : heap.pop_back();
  }
  return {};
}

Result<void> RecordSorter::write(std::string_view key, std::string_view value) {
  if (unwritten_.size() >= kRunWriteBytes) {
    if (auto flushed = flush(); !flushed) return flushed;
  }
  const SortRecord record = {key, value};
  record.append_to(unwritten_, record.checksum());
  return {};
}

Result<void> RecordSorter::end_run() {
  if (auto flushed = flush(); !flushed) return flushed;
  runs_.push_back({runs_.empty() ? 0 : runs_.back().end, file_->size()});
  return {};
}

Result<void> RecordSorter::flush() {
  raftkit::storage::Disk& disk = *options_.disk;
  if (file_ == nullptr) {
    if (auto created = disk.create_directories(options_.directory); !created) return created;
    auto opened = disk.open_writable(file_path(), raftkit::storage::Disk::Open::truncate);
    if (!opened) return opened.error();
    file_ = *std::move(opened);
  }
  const auto free_bytes = disk.free_bytes(options_.directory);
  if (!free_bytes) return free_bytes.error();
  if (*free_bytes < options_.reserved_bytes + unwritten_.size()) {
    return Error(Errc::out_of_space,
                 "the temporary files in " + options_.directory + " would leave less than " +
                     std::to_string(options_.reserved_bytes >> 20) +
                     " MiB of disk space; free some disk space and try again");
  }
  auto appended = file_->append(std::as_bytes(std::span(unwritten_)));
  unwritten_.clear();
  return appended;
}

std::string RecordSorter::file_path() const {
  return options_.directory + "/sorted-" + std::to_string(generation_);
}

std::size_t RecordSorter::max_merged_runs() const {
  return std::max<std::size_t>(2, options_.memory_bytes / std::max(kRunReadBytes, longest_record_));
}

}  // namespace kvstore::backup
