#include "storage/wal/remains.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

namespace raftkit::storage::wal {

namespace {

Error end_is_lost() {
  return {Errc::corrupt_data, "its last records are damaged or missing"};
}

/// Returns nothing if the header is damaged.
Result<std::optional<SegmentHeader>> read_header(const ReadableFile& file) {
  std::string bytes(kHeaderBytes, '\0');
  const auto read = file.read_at(0, std::as_writable_bytes(std::span(bytes)));
  if (!read && read.error() != Errc::corrupt_data) return read.error();
  if (!read || *read < kHeaderBytes || !is_intact_header(bytes))
    return std::optional<SegmentHeader>();
  const auto header = decode_header(bytes);
  if (!header) return header.error();
  return std::optional(*header);
}

}  // namespace

Result<Remains> Remains::open(Disk& disk, const std::string& directory) {
  const auto names = disk.list(directory);
  if (!names) return names.error();
  const std::string prefix = directory + "/";
  Remains remains;
  std::optional<SegmentId> log;
  std::map<std::uint64_t, std::unique_ptr<ReadableFile>> unsure;
  for (const std::string& name : *names) {
    const auto sequence = sequence_of(name);
    if (!sequence) continue;
    if (*sequence < kFirstSequence || *sequence > kLastSequence)
      return Error(
          Errc::corrupt_data,
          "the number of " + name + " is out of range; move that file out of the directory");
    auto file = disk.open_readable(prefix + name);
    if (!file) return std::move(file).error();
    const auto read = read_header(**file);
    if (!read) return read.error();
    const std::optional<SegmentHeader>& header = *read;
    if (header && log && header->segment.log != log->log)
      return Error(Errc::corrupt_data, name + " belongs to another log");
    if (header && (!log || log->version < header->segment.version)) log = header->segment;
    if (header && header->segment.sequence == *sequence && header->file_bytes == (*file)->size()) {
      remains.segments_[*sequence] =
          std::make_shared<const Segment>(prefix + name, *header, *std::move(file));
    } else {
      unsure[*sequence] = *std::move(file);
    }
  }
  if (!log) return Error(Errc::corrupt_data, "no segment has an intact header");

  for (auto& [sequence, file] : unsure) {
    const SegmentHeader guessed{{log->log, sequence, log->version}, file->size()};
    remains.segments_[sequence] =
        std::make_shared<const Segment>(prefix + segment_name(sequence), guessed, std::move(file));
    remains.unsure_.insert(sequence);
  }
  remains.damaged_ = remains.unsure_;
  remains.newest_ = {log->log, remains.segments_.rbegin()->first, log->version};
  if (auto found = remains.find_last_used(); !found) return std::move(found).error();
  return remains;
}

Result<void> Remains::find_last_used() {
  for (auto at = segments_.rbegin(); at != segments_.rend() && last_used_ == 0; ++at) {
    const auto rest = at->second->examine(kHeaderBytes, first_before(at->second->id()));
    if (!rest) return rest.error();
    if (rest->first) last_used_ = at->first;
  }
  return {};
}

Result<void> Remains::walk(const Visitor& visitor) {
  std::uint64_t successor = 0;  // of the last seal
  for (const auto& [sequence, segment] : segments_) {
    if (sequence != successor) visitor.gap();
    const auto is_sealed = walk(*segment, visitor);
    if (!is_sealed) return is_sealed.error();
    if (*is_sealed) {
      successor = sequence + 1;
      if (!segments_.contains(successor)) damaged_.insert(successor);
    } else if (sequence >= last_used_) {
      // The log prepares only one segment ahead.
      return newest_.sequence <= sequence + 1 ? Result<void>() : end_is_lost();
    }
  }
  return end_is_lost();
}

Result<bool> Remains::walk(const Segment& segment, const Visitor& visitor) {
  constexpr std::size_t window_bytes = std::size_t{1} << 20;
  const std::uint64_t sequence = segment.id().sequence;
  SegmentScan scan(segment, window_bytes);
  while (true) {
    const Place place{sequence, scan.offset()};
    const auto next = scan.next();
    if (!next) return next.error();
    if (const std::optional<Segment::Frame>& frame = *next) {
      if (frame->header.kind == FrameKind::seal) return true;
      if (auto taken = visitor.frame(*frame, place); !taken) return std::move(taken).error();
      continue;
    }

    const auto rest = segment.examine(place.offset, scan.before());
    if (!rest) return rest.error();
    if (sequence >= last_used_ && !rest->was_durable) {
      if (auto whole = check_end(segment, place.offset, *rest); !whole)
        return std::move(whole).error();
      return false;
    }
    damaged_.insert(sequence);
    if (!rest->first) return false;
    visitor.gap();
    scan.skip_to(*rest->first);
  }
}

/// Checks that nothing but a torn write can have followed `offset`.
Result<void> Remains::check_end(const Segment& segment,
                                std::uint64_t offset,
                                const Segment::Rest& rest) const {
  if (unsure_.contains(segment.id().sequence)) {
    std::string buffer;
    const auto after = segment.read(offset, kFrameBytes, buffer);
    if (!after) return after.error();
    if (offset == kHeaderBytes || after->size() < kFrameBytes || after->starts_with(kFrameMagic))
      return end_is_lost();
  }
  if (!segment.check_readable(offset, std::max(rest.end, offset + kFrameBytes)))
    return end_is_lost();
  return {};
}

}  // namespace raftkit::storage::wal
