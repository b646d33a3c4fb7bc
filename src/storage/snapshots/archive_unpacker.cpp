#include "storage/snapshots/archive_unpacker.hpp"

#include <algorithm>

#include "raftkit/crc32c.hpp"

#include "storage/disk/path.hpp"
#include "storage/encoding.hpp"

namespace raftkit::storage {

namespace {

constexpr std::size_t kArchiveHeadBytes = 1 + 2 + 8;
constexpr std::size_t kArchiveChecksumBytes = 4;
// A single sync at the end of a large file would stall the log's syncs on the same device.
constexpr std::uint64_t kArchiveSyncBytes = std::uint64_t{4} << 20;

}  // namespace

Result<void> ArchiveUnpacker::write(std::span<const std::byte> bytes) {
  while (!failure_ && !bytes.empty()) {
    const auto used = part_ == Part::content ? write_content(bytes) : collect(bytes);
    if (used) {
      offset_ += *used;
      bytes = bytes.subspan(*used);
    } else {
      failure_ = used.error();
    }
  }
  if (failure_) return *failure_;
  return {};
}

Result<void> ArchiveUnpacker::finish() {
  if (failure_) return *failure_;
  auto done = part_ == Part::after_end ? sync_directories() : damaged("it is truncated");
  if (!done) failure_ = done.error();
  return done;
}

Result<std::size_t> ArchiveUnpacker::write_content(std::span<const std::byte> bytes) {
  bytes = bytes.first(std::min<std::uint64_t>(bytes.size(), entry_.size));
  if (auto written = file_->append(bytes); !written) return std::move(written).error();
  checksum_ = crc32c(bytes, checksum_);
  entry_.size -= bytes.size();
  unsynced_bytes_ += bytes.size();
  if (entry_.size == 0) {
    part_ = Part::content_checksum;
  } else if (unsynced_bytes_ >= kArchiveSyncBytes) {
    unsynced_bytes_ = 0;
    if (auto synced = file_->sync(); !synced) return std::move(synced).error();
  }
  return bytes.size();
}

Result<std::size_t> ArchiveUnpacker::collect(std::span<const std::byte> bytes) {
  if (part_ == Part::after_end) return damaged("data follows its end");
  const std::size_t used = std::min(bytes.size(), size_of_part() - collected_.size());
  collected_ += text_of(bytes.first(used));
  if (collected_.size() < size_of_part()) return used;
  const std::string whole = std::exchange(collected_, {});
  auto taken = part_ == Part::header ? take_header(whole)
               : part_ == Part::head ? take_head(whole)
               : part_ == Part::name ? take_name(whole)
                                     : close_file(whole);
  if (!taken) return std::move(taken).error();
  return used;
}

std::size_t ArchiveUnpacker::size_of_part() const {
  if (part_ == Part::header) return kArchiveMagic.size() + sizeof(kArchiveVersion);
  if (part_ == Part::head) return kArchiveHeadBytes;
  return (part_ == Part::name ? entry_.name.size() : 0) + kArchiveChecksumBytes;
}

Result<void> ArchiveUnpacker::take_header(std::string_view bytes) {
  RecordReader header(bytes);
  if (header.take_bytes(kArchiveMagic.size()) != kArchiveMagic) {
    return Error(Errc::corrupt_data,
                 "the snapshot is no file snapshot; check that the same program made it");
  }
  if (const auto version = header.take<std::uint32_t>(); version != kArchiveVersion) {
    return Error(Errc::not_supported,
                 "the file snapshot has format version " + std::to_string(version) +
                     ", but this program reads only version " + std::to_string(kArchiveVersion) +
                     "; upgrade the program");
  }
  checksum_ = crc32c(bytes_of(bytes), checksum_);
  part_ = Part::head;
  return {};
}

Result<void> ArchiveUnpacker::take_head(std::string_view bytes) {
  RecordReader head(bytes);
  entry_.kind = static_cast<ArchiveKind>(head.take<std::uint8_t>());
  const std::size_t name_bytes = head.take<std::uint16_t>();
  entry_.size = head.take<std::uint64_t>();
  if (name_bytes > kMaxArchiveNameBytes) return damaged("a path is too long");
  entry_.name.resize(name_bytes);
  checksum_ = crc32c(bytes_of(bytes), checksum_);
  part_ = Part::name;
  return {};
}

Result<void> ArchiveUnpacker::take_name(std::string_view bytes) {
  entry_.name = bytes.substr(0, entry_.name.size());
  checksum_ = crc32c(bytes_of(entry_.name), checksum_);
  if (auto verified = verify(bytes.substr(entry_.name.size())); !verified) return verified;
  if (entry_.kind == ArchiveKind::end && entry_.name.empty() && entry_.size == 0 &&
      entry_count_ > 0) {
    part_ = Part::after_end;
    return {};
  }
  if (auto checked = check_entry(); !checked) return checked;
  ++entry_count_;
  previous_name_ = entry_.name;
  return create_entry();
}

Result<void> ArchiveUnpacker::check_entry() const {
  const bool is_directory_entry = entry_.kind == ArchiveKind::directory && entry_.size == 0;
  if (entry_.kind != ArchiveKind::file && !is_directory_entry)
    return damaged("an entry is neither a file nor a directory");
  if (entry_count_ == kMaxArchiveEntries) return damaged("it has too many entries");
  const std::string_view name = entry_.name;
  if (entry_count_ == 0) return name.empty() ? Result<void>() : damaged("it has no root");
  if (name <= previous_name_) return damaged("its paths are not in ascending order");

  // The parent has passed this check itself, so only the last component can be unsafe.
  const auto slash = name.rfind('/');
  const std::string_view parent = name.substr(0, slash == std::string_view::npos ? 0 : slash);
  const std::string_view last = file_name(name);
  if (slash == 0 || !directories_.contains(parent) || last.empty() || last == "." || last == ".." ||
      last.contains('\0'))
    return damaged("a path is unsafe or lies in no directory of the snapshot");
  return {};
}

Result<void> ArchiveUnpacker::create_entry() {
  const std::string path = archive_path(root_, entry_.name);
  if (entry_.kind == ArchiveKind::directory) {
    directories_.insert(entry_.name);
    part_ = Part::head;
    return disk_.create_directories(path);
  }
  auto file = disk_.open_writable(path, Disk::Open::create_new);
  if (!file) return std::move(file).error();
  file_ = *std::move(file);
  unsynced_bytes_ = 0;
  part_ = entry_.size == 0 ? Part::content_checksum : Part::content;
  return {};
}

Result<void> ArchiveUnpacker::close_file(std::string_view checksum) {
  if (auto verified = verify(checksum); !verified) return verified;
  part_ = Part::head;
  return std::exchange(file_, nullptr)->sync();
}

Result<void> ArchiveUnpacker::verify(std::string_view checksum) const {
  if (RecordReader(checksum).take<std::uint32_t>() == checksum_) return {};
  return damaged("a checksum does not match");
}

Result<void> ArchiveUnpacker::sync_directories() {
  for (const std::string& name : directories_) {
    if (auto synced = disk_.sync_directory(archive_path(root_, name)); !synced) return synced;
  }
  return disk_.sync_directory(parent_directory(root_));
}

Error ArchiveUnpacker::damaged(const std::string& what) const {
  return {Errc::corrupt_data,
          "the file snapshot is damaged near byte " + std::to_string(offset_) + ": " + what};
}

}  // namespace raftkit::storage
