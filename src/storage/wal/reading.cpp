#include "storage/wal/reading.hpp"

#include <string>
#include <utility>

#include "storage/encoding.hpp"
#include "wire/crc32c.hpp"

namespace raftkit::storage::wal {

namespace {

/// Adds the piece's entries in `payload` to `entries`. A later batch may replace some of them.
Result<void> collect_entries(std::string_view payload,
                             GroupId group,
                             const Places::Piece& where,
                             std::vector<Entry>& entries) {
  Records records;
  records.first_payload = where.first;
  records.last_payload = where.last;
  records.batch = [&](PersistBatch batch) -> Result<void> {
    if (batch.group != group) return {};
    if (batch.snapshot) entries.clear();
    while (batch.truncate_from && !entries.empty() &&
           entries.back().id.index >= *batch.truncate_from)
      entries.pop_back();
    for (Entry& entry : batch.append) {
      if (entry.id.index >= where.first && entry.id.index <= where.last)
        entries.push_back(std::move(entry));
    }
    return {};
  };
  records.compaction = [](const Compaction&) { return Result<void>(); };
  records.begun = [](ReplicaId) { return Result<void>(); };
  records.erased = records.begun;
  return decode_records(payload, records);
}

Result<std::vector<Entry>> read_run(GroupId group,
                                    const Places::Piece& where,
                                    const Segment& segment,
                                    std::size_t max_bytes) {
  std::vector<Entry> entries;
  std::size_t bytes = 0;
  std::string buffer;
  for (std::uint64_t offset = where.from.offset;
       (entries.empty() || entries.back().id.index < where.last) && bytes <= max_bytes;) {
    const auto frame = segment.frame_at(offset, buffer);
    if (!frame) return frame.error();
    if (!*frame)
      return segment.damaged(offset, "the frame that was written there is no longer valid");
    const std::size_t known = entries.size();
    const bool has_batches = (*frame)->header.kind == FrameKind::batches;
    const auto taken =
        has_batches ? collect_entries((*frame)->payload, group, where, entries) : Result<void>();
    if (!taken) return segment.damaged(offset, taken.error().message());
    for (std::size_t at = known; at < entries.size(); ++at)
      bytes += entries[at].size_bytes();
    offset += (*frame)->header.size();
  }
  return entries;
}

Result<std::vector<Entry>> read_batch(GroupId group,
                                      const Places::Piece& where,
                                      const Segment& segment) {
  std::string buffer;
  const auto record = segment.read(where.from.offset, where.length, buffer);
  if (!record) return record.error();
  if (record->size() != where.length || wire::crc32c(bytes_of(*record), 0) != where.crc)
    return segment.damaged(where.from.offset,
                           "the batch that was written there is no longer valid");
  std::vector<Entry> entries;
  if (auto taken = collect_entries(*record, group, where, entries); !taken)
    return segment.damaged(where.from.offset, taken.error().message());
  return entries;
}

}  // namespace

Result<std::vector<Entry>> read_piece(GroupId group,
                                      const PinnedPiece& piece,
                                      std::size_t max_bytes) {
  return piece.where.is_run ? read_run(group, piece.where, *piece.segment, max_bytes)
                            : read_batch(group, piece.where, *piece.segment);
}

}  // namespace raftkit::storage::wal
