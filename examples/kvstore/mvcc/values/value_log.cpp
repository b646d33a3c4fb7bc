#include "mvcc/values/value_log.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "raftkit/crc32c.hpp"

namespace kvstore::mvcc {

using raftkit::Result;
using raftkit::storage::Disk;

namespace {

// From this size on, a system call of its own costs a value less than a copy into the buffer.
constexpr std::size_t kUnbufferedValueBytes = std::size_t{32} << 10;
constexpr std::size_t kValueBufferBytes = std::size_t{256} << 10;

}  // namespace

Result<std::unique_ptr<ValueLog>> ValueLog::open(Disk& disk,
                                                 const std::string& directory,
                                                 const ValueOptions& options,
                                                 const FileKind& kind,
                                                 std::shared_ptr<Damage> damage) {
  const auto names = disk.list(directory);
  if (!names) return names.error();
  if (damage == nullptr) damage = std::make_shared<Damage>(options.log);
  ValueFiles files = {directory, {}, std::move(damage), kind};
  auto log = std::make_unique<ValueLog>(disk, options, files);
  for (const std::string& name : *names) {
    const auto number = kind.number_of(name);
    if (!number) continue;
    auto file = disk.open_readable(kind.path(directory, *number));
    if (!file) return std::move(file).error();
    log->sizes_[*number] = (*file)->size();
    log->bytes_ += static_cast<std::int64_t>((*file)->size());
    log->last_number_ = std::max(log->last_number_, *number);
    files.by_number[*number] = *std::move(file);
  }
  log->files_ = std::make_shared<const ValueFiles>(std::move(files));
  // The first garbage collection counts the garbage. Until then assume the most that there can be,
  // so that a restart does not make View::used_bytes() jump.
  log->garbage_bytes_ = log->bytes_ / 2;
  return log;
}

ValueLog::ValueLog(Disk& disk, ValueOptions options, const ValueFiles& files)
    : disk_(disk),
      directory_(files.directory),
      kind_(files.kind),
      options_(std::move(options)),
      files_(std::make_shared<const ValueFiles>(files)) {}

Result<ValueRef> ValueLog::append(std::string_view value, Age age) {
  if (!outcome_) return outcome_.error();
  auto ref = append(value, tails_.at(static_cast<std::size_t>(age)));
  if (!ref && ref.error() == raftkit::Errc::not_found)
    ref = files()->damage->report(ref.error().message(), {});
  if (!ref) outcome_ = ref.error();
  return ref;
}

Result<ValueRef> ValueLog::append(std::string_view value, Tail& tail) {
  if (tail.file == nullptr || sizes_[tail.number] >= options_.file_bytes) {
    if (auto begun = begin_file(tail); !begun) return begun.error();
  }
  std::uint64_t& size = sizes_[tail.number];
  const ValueRef ref = {.file = tail.number,
                        .offset = static_cast<std::uint32_t>(size),
                        .size = static_cast<std::uint32_t>(value.size()),
                        .checksum = raftkit::crc32c(std::as_bytes(std::span(value)))};
  const bool is_buffered = value.size() < kUnbufferedValueBytes;
  if (!is_buffered || tail.buffer.size() + value.size() > kValueBufferBytes) {
    if (auto flushed = flush(tail); !flushed) return flushed.error();
  }
  if (is_buffered) {
    tail.buffer.append(value);
  } else if (auto written = write(tail, value); !written) {
    return written.error();
  }
  size += ref.size;
  bytes_ += ref.size;
  return ref;
}

Result<void> ValueLog::begin_file(Tail& tail) {
  if (auto flushed = flush(tail); !flushed) return flushed;
  const std::uint32_t number = ++last_number_;
  const std::string path = kind_.path(directory_, number);
  auto file = disk_.open_writable(path, Disk::Open::create_new);
  if (!file) return std::move(file).error();
  auto for_sync = disk_.open_writable(path, Disk::Open::append);
  if (!for_sync) return std::move(for_sync).error();
  auto readable = disk_.open_readable(path);
  if (!readable) return std::move(readable).error();
  tail.number = number;
  tail.file = *std::move(file);
  tail.for_sync = *std::move(for_sync);
  auto more = std::make_shared<ValueFiles>(*files());
  more->by_number[number] = *std::move(readable);
  const std::lock_guard lock(mutex_);
  files_ = std::move(more);
  has_unsynced_names_ = true;
  return {};
}

Result<void> ValueLog::flush() {
  for (Tail& tail : tails_) {
    if (outcome_) outcome_ = flush(tail);
  }
  return outcome_;
}

Result<void> ValueLog::flush(Tail& tail) {
  if (tail.buffer.empty()) return {};
  auto written = write(tail, tail.buffer);
  tail.buffer.clear();
  return written;
}

Result<void> ValueLog::write(Tail& tail, std::string_view bytes) {
  if (auto written = tail.file->append(std::as_bytes(std::span(bytes))); !written) return written;
  const std::lock_guard lock(mutex_);
  unsynced_.insert(tail.for_sync);
  return {};
}

Result<void> ValueLog::sync() {
  std::unique_lock lock(mutex_);
  const auto unsynced = std::exchange(unsynced_, {});
  const bool has_new_names = std::exchange(has_unsynced_names_, false);
  lock.unlock();
  for (const auto& file : unsynced) {
    if (auto synced = file->sync(); !synced) return synced;
  }
  return has_new_names ? disk_.sync_directory(directory_) : Result<void>();
}

Result<ValueLog::Sizes> ValueLog::seal() {
  if (auto flushed = flush(); !flushed) return flushed.error();
  tails_ = {};
  return sizes_;
}

void ValueLog::retire(const std::vector<std::uint32_t>& numbers) {
  auto fewer = std::make_shared<ValueFiles>(*files());
  for (const std::uint32_t number : numbers) {
    const auto size = static_cast<std::int64_t>(sizes_.extract(number).mapped());
    bytes_ -= size;
    garbage_bytes_ -= size;
    retired_.insert(fewer->by_number.extract(number));
  }
  const std::lock_guard lock(mutex_);
  files_ = std::move(fewer);
}

bool ValueLog::delete_retired() {
  for (auto file = retired_.begin(); file != retired_.end();) {
    if (file->second.use_count() > 1) {
      ++file;
      continue;
    }
    const std::string path = kind_.path(directory_, file->first);
    file = retired_.erase(file);
    // If this fails, the garbage collection after the next start finds the file unused.
    (void)disk_.remove_file(path);
  }
  return !retired_.empty();
}

std::shared_ptr<const ValueFiles> ValueLog::files() const {
  const std::lock_guard lock(mutex_);
  return files_;
}

Result<void> ValueLog::check_space(std::uint64_t count) const {
  const std::uint64_t needed = options_.file_bytes * count;
  const auto free_bytes = free_disk_bytes();
  if (!free_bytes) return free_bytes.error();
  if (*free_bytes >= needed) return {};
  return raftkit::Error(raftkit::Errc::out_of_space,
                        "moving " + std::string(kind_.content) + "s in " + directory_ + " needs " +
                            std::to_string(needed) + " bytes of free disk space, but there are " +
                            std::to_string(*free_bytes));
}

std::uint64_t ValueLog::live_bytes() const {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(0, bytes_ - garbage_bytes_));
}

}  // namespace kvstore::mvcc
