#include "storage/wal/salvage.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "storage/wal/checkpoint_reader.hpp"
#include "storage/wal/outline.hpp"
#include "storage/wal/writer.hpp"

namespace raftkit::storage::wal {

namespace {

/// Writes the log that an outline describes, from each group's snapshot on.
class LogCopy {
 public:
  LogCopy(const Outline& outline, Writer& writer)
      : outline_(outline), writer_(writer), written_(outline.groups) {
    for (auto& [id, group] : written_) {
      LoadedLog& log = group.log;
      log = {log.hard_state, log.snapshot, log.snapshot.last, log.snapshot.last.index, {}};
    }
  }

  Result<void> run(Remains& remains) {
    const auto copy = [this](const Segment::Frame& frame, const Place& place) {
      return frame.header.kind == FrameKind::batches ? copy_records(frame.payload, place)
                                                     : Result<void>();
    };
    Frames checkpoint = checkpoint_of(written_, outline_.erased);
    // A segment that recovery refuses must not replace the log.
    if (const auto read = read_checkpoint(checkpoint.bytes().substr(kFrameBytes)); !read)
      return read.error();
    auto done = write(std::move(checkpoint));
    if (done) done = remains.walk({[] {}, copy});
    for (const auto& [id, group] : outline_.groups) {
      if (done) done = mark_lost(id, group.log.last);
    }
    if (done && lost_ == 0 && remains.damaged().empty())
      return Error(Errc::corrupt_data, "its records are intact, but do not fit together");
    if (done) done = write(checkpoint_of(written_, outline_.erased, FrameKind::mark));
    return done ? writer_.vouch() : done;
  }

 private:
  Result<void> write(Frames frames) {
    const auto written = writer_.write(frames);
    return written ? Result<void>() : written.error();
  }

  /// The entries replace those from their first index on.
  Result<void> write(GroupId group, std::vector<Entry> entries) {
    PersistBatch batch;
    batch.group = group;
    batch.truncate_from = entries.front().id.index;
    batch.append = std::move(entries);
    if (auto fits = storage::apply(written_.at(group).log, batch); !fits) return fits;
    Frames frames;
    encode_batch(batch, frames.begin(FrameKind::batches));
    return write(std::move(frames));
  }

  Result<void> mark_lost(GroupId group, Index last) {
    constexpr std::size_t entries_per_batch = 4'096;
    constexpr std::uint64_t most_lost = std::uint64_t{1} << 24;
    const LoadedLog& log = outline_.groups.at(group).log;
    Index end = written_.at(group).log.last;
    if (last <= end) return {};
    if (last - end > most_lost - lost_)
      return Error(Errc::corrupt_data,
                   "more than " + std::to_string(most_lost) + " entries are lost");
    lost_ += last - end;
    while (end < last) {
      std::vector<Entry> entries;
      while (end < last && entries.size() < entries_per_batch) {
        ++end;
        entries.push_back({{term_at(log, end).value(), end}, EntryType::lost, {}});
      }
      if (auto done = write(group, std::move(entries)); !done) return done;
    }
    return {};
  }

  /// A gap may have replaced earlier entries, so only its ID shows that an entry still counts.
  Result<void> copy_batch(PersistBatch batch, const Place& place) {
    if (!outline_.groups.contains(batch.group)) return {};
    const auto since = outline_.since.find(batch.group);
    if (since != outline_.since.end() && place < since->second) return {};
    const LoadedLog& log = outline_.groups.at(batch.group).log;
    std::erase_if(batch.append, [&log](const Entry& entry) {
      return entry.id.index <= log.snapshot.last.index ||
             term_at(log, entry.id.index) != entry.id.term;
    });
    if (batch.append.empty()) return {};
    if (auto marked = mark_lost(batch.group, batch.append.front().id.index - 1); !marked)
      return marked;
    return write(batch.group, std::move(batch.append));
  }

  Result<void> copy_records(std::string_view payload, const Place& place) {
    Records records;
    records.last_payload = Index{std::numeric_limits<std::uint64_t>::max()};
    records.batch = [&](PersistBatch batch) { return copy_batch(std::move(batch), place); };
    records.compaction = [](const Compaction&) { return Result<void>(); };
    records.begun = records.erased = [](ReplicaId) { return Result<void>(); };
    return decode_records(payload, records);
  }

  const Outline& outline_;
  Writer& writer_;
  Groups written_;
  std::uint64_t lost_ = 0;
};

/// Most of a damaged frame is still readable, which matters if no other member has its entries.
Result<void> set_aside(Disk& disk, const std::string& directory, const Remains& remains) {
  const std::string prefix = directory + "/";
  const std::string suffix = ".damaged";
  const auto names = disk.list(directory);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    if (!name.ends_with(suffix)) continue;
    if (auto removed = disk.remove_file(prefix + name); !removed) return removed;
  }
  for (const std::string& name : *names) {
    const auto sequence = sequence_of(name);
    if (!sequence || !remains.damaged().contains(*sequence)) continue;
    const std::string path = prefix + name;
    if (auto renamed = disk.rename(path, path + suffix); !renamed) return renamed;
  }
  return disk.sync_directory(directory);
}

}  // namespace

Result<void> salvage(Disk& disk, const std::string& directory) {
  constexpr std::uint64_t spare_bytes = 32 << 10;  // for votes and compactions on a full disk
  auto remains = Remains::open(disk, directory);
  if (!remains) return std::move(remains).error();
  const auto outline = find_outline(*remains);
  if (!outline) return outline.error();

  // Recovery takes the segments before a skipped number for leftovers.
  SegmentId id = remains->newest();
  id.sequence += 2;
  if (id.sequence > kLastSequence) return Error(Errc::corrupt_data, "no segment number is left");
  const std::string path = unfinished_path_of(directory, id);
  auto file = disk.open_writable(path, Disk::Open::truncate);
  if (!file) return std::move(file).error();
  auto copied = (*file)->preallocate(kHeaderBytes);
  Writer writer;
  writer.begin(id, *std::move(file));
  if (copied) copied = LogCopy(*outline, writer).run(*remains);
  if (!copied) {
    static_cast<void>(disk.remove_file(path));
    return copied;
  }
  const auto finished =
      finish_segment(disk, directory, writer.release(), id, writer.offset() + spare_bytes);
  return finished ? set_aside(disk, directory, *remains) : finished.error();
}

}  // namespace raftkit::storage::wal
