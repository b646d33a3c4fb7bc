#include "storage/snapshots/archive_packer.hpp"

#include <algorithm>

#include "raftkit/crc32c.hpp"

#include "storage/encoding.hpp"

namespace raftkit::storage {

Result<std::size_t> ArchivePacker::read(std::span<std::byte> buffer) {
  std::size_t filled = 0;
  while (!failure_ && filled < buffer.size()) {
    const auto count = read_some(buffer.subspan(filled));
    if (!count) {
      failure_ = count.error();
    } else if (*count == 0) {
      break;
    } else {
      filled += *count;
    }
  }
  if (failure_) return *failure_;
  return filled;
}

Result<std::size_t> ArchivePacker::read_some(std::span<std::byte> buffer) {
  if (queued_.empty()) {
    if (file_) return read_content(buffer);
    if (!entries_.empty() && next_entry_ == entries_.size()) return std::size_t{0};
    auto begun = entries_.empty() ? begin_archive() : begin_entry(entries_[next_entry_++]);
    if (!begun) return std::move(begun).error();
  }
  const std::size_t count = std::min(buffer.size(), queued_.size());
  std::copy_n(bytes_of(queued_).begin(), count, buffer.begin());
  queued_.erase(0, count);
  return count;
}

Result<void> ArchivePacker::begin_archive() {
  auto entries = list_archive_entries(disk_, root_);
  if (!entries) return std::move(entries).error();
  entries_ = *std::move(entries);
  entries_.emplace_back();
  std::string header(kArchiveMagic);
  put<std::uint32_t>(header, kArchiveVersion);
  queue(header);
  return {};
}

Result<void> ArchivePacker::begin_entry(const ArchiveEntry& entry) {
  std::string head;
  put<std::uint8_t>(head, static_cast<std::uint8_t>(entry.kind));
  put<std::uint16_t>(head, static_cast<std::uint16_t>(entry.name.size()));
  put<std::uint64_t>(head, entry.size);
  queue(head + entry.name);
  queue_checksum();
  if (entry.kind != ArchiveKind::file) return {};
  if (entry.size == 0) {  // It is not opened, because opening a named pipe would block.
    queue_checksum();
    return {};
  }
  auto file = disk_.open_readable(archive_path(root_, entry.name));
  if (!file) return std::move(file).error();
  file_ = *std::move(file);
  offset_ = 0;
  return {};
}

Result<std::size_t> ArchivePacker::read_content(std::span<std::byte> buffer) {
  const ArchiveEntry& entry = entries_[next_entry_ - 1];
  const auto wanted = buffer.first(std::min<std::uint64_t>(buffer.size(), entry.size - offset_));
  const auto count = file_->read_at(offset_, wanted);
  if (!count) return count.error();
  if (*count != wanted.size()) {
    return Error(Errc::io_error,
                 archive_path(root_, entry.name) +
                     " has shrunk while it was read for a snapshot; nothing may modify it then");
  }
  checksum_ = crc32c(wanted, checksum_);
  offset_ += wanted.size();
  if (offset_ == entry.size) {
    file_.reset();
    queue_checksum();
  }
  return wanted.size();
}

void ArchivePacker::queue(const std::string& bytes) {
  checksum_ = crc32c(bytes_of(bytes), checksum_);
  queued_ += bytes;
}

void ArchivePacker::queue_checksum() {
  put<std::uint32_t>(queued_, checksum_);
}

}  // namespace raftkit::storage
