#include "storage/wal/recovery.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "storage/wal/checkpoint_reader.hpp"
#include "storage/wal/writer.hpp"

namespace raftkit::storage::wal {

namespace {

Error corrupt(std::string reason) {
  return {Errc::corrupt_data, std::move(reason)};
}

bool is_unfinished(std::string_view name) {
  return name.ends_with(kUnfinished) &&
         sequence_of(name.substr(0, name.size() - kUnfinished.size()));
}

class Recovery {
 public:
  /// With `first`, the segments before that one count as lost.
  Recovery(Disk& disk, std::string directory, std::size_t window_bytes, std::uint64_t first = 0)
      : disk_(disk), directory_(std::move(directory)), window_bytes_(window_bytes), first_(first) {}

  Result<Recovered> run() {
    if (auto found = find_segments(); !found) return std::move(found).error();
    for (const auto& [sequence, segment] : found_.segments) {
      if (auto replayed = replay(*segment); !replayed) return std::move(replayed).error();
    }
    if (found_.damaged_next && !is_at_end_) return *found_.damaged_next;
    if (!found_.segments.empty() && !is_at_end_)
      return corrupt(found_.segments.rbegin()->second->path() +
                     " is not the last segment, but the next segment " +
                     segment_name(found_.segments.rbegin()->first + 1) + " is missing");
    settle_all();
    for (const auto& [id, group] : found_.groups) {
      const Index first = group.log.base.index + 1;
      if (group.log.last == group.log.base.index || group.places.place_of(first)) continue;
      const Index covered = group.log.snapshot.last.index;
      found_.to_compact.push_back(id);
      if (first_ == 0 || (covered < group.log.last && !group.places.place_of(covered + 1)))
        return corrupt(directory_ + ": the entries from index " + to_string(first) +
                       " onward are lost: a segment file is missing");
    }
    if (auto checked = check_doubtful(); !checked) return std::move(checked).error();
    return std::move(found_);
  }

 private:
  /// The newest unbroken row: what is older is what a crash kept from being removed. Were there
  /// something in it that counts, its absence would be noticed at the end.
  Result<void> find_segments() {
    const auto names = disk_.list(directory_);
    if (!names) return names.error();
    // In ascending order, since numbers have leading zeros.
    for (const std::string& name : *names) {
      if (is_unfinished(name)) found_.leftovers.push_back(directory_ + "/" + name);
      if (const auto sequence = sequence_of(name)) {
        if (found_.damaged_next) return *found_.damaged_next;  // It was not the last one.
        if (auto opened = *sequence < first_ ? skip(directory_ + "/" + name) : open(*sequence);
            !opened)
          return opened;
      }
    }
    return {};
  }

  Result<void> skip(const std::string& path) {
    found_.leftovers.push_back(path);
    const auto opened = Segment::open(disk_, path);
    return opened ? check_same_log(**opened) : Result<void>();
  }

  /// The others are not ours to remove, if it is this one that is strange here.
  Result<void> check_same_log(const Segment& segment) {
    if (!oldest_) oldest_ = segment.id();
    if (segment.id().log == oldest_->log) return {};
    return segment.damaged(0, "the segment belongs to a different log than the segments before it");
  }

  Result<void> open(std::uint64_t sequence) {
    auto opened = Segment::open(disk_, directory_ + "/" + segment_name(sequence));
    if (!opened) return drop_if_unused(sequence, opened.error());
    const Segment& segment = **opened;
    if (segment.id().sequence != sequence)
      return segment.damaged(0,
                             "the file name does not match the header, which names segment " +
                                 std::to_string(segment.id().sequence));
    if (sequence < kFirstSequence || sequence > kLastSequence)
      return segment.damaged(0, "the segment number is out of range");
    if (auto same = check_same_log(segment); !same) return same;
    Segments& row = found_.segments;
    if (!row.empty() && row.rbegin()->first + 1 != sequence) {
      for (const auto& [old, older] : row)
        found_.leftovers.push_back(older->path());
      row.clear();
    }
    row.emplace(sequence, *std::move(opened));
    return {};
  }

  /// The preallocated segment holds nothing, so the log does not need it.
  Result<void> drop_if_unused(std::uint64_t sequence, const Error& damage) {
    if (damage != Errc::corrupt_data || found_.segments.empty()) return damage;
    SegmentId next = found_.segments.rbegin()->second->id();
    if (++next.sequence != sequence) return damage;
    const std::string path = directory_ + "/" + segment_name(sequence);
    const auto is_used = Segment::has_frames(disk_, path, next);
    if (!is_used || *is_used) return damage;
    found_.damaged_next = damage;
    found_.leftovers.push_back(path);
    return {};
  }

  Result<void> replay(const Segment& segment) {
    const std::uint64_t sequence = segment.id().sequence;
    const bool is_first = sequence == found_.segments.begin()->first;
    SegmentScan scan(segment, window_bytes_);
    bool is_sealed = false;
    bool is_empty = true;
    while (!is_sealed) {
      const Place place{sequence, scan.offset()};
      const auto frame = scan.next();
      if (!frame) return frame.error();
      if (!*frame) break;
      if (is_at_end_) return unsealed(segment);
      const FrameHeader& header = (*frame)->header;
      if (is_empty != (header.kind == FrameKind::checkpoint))
        return segment.damaged(place.offset,
                               is_empty ? "the segment does not begin with a checkpoint"
                                        : "unexpected checkpoint in the middle of the segment");
      if (auto taken = take(**frame, place, is_first); !taken)
        return segment.damaged(place.offset, taken.error().message());
      if (is_empty) starts_.clear();
      if (is_empty || place.offset - starts_.back() >= kApartBytes) starts_.push_back(place.offset);
      is_empty = false;
      is_sealed = header.kind == FrameKind::seal;
      found_.doubtful = {sequence, header.durable, scan.offset()};
    }
    return is_sealed ? Result<void>() : end_in(segment, scan, is_first && is_empty);
  }

  /// What has to be written again is whole frames.
  [[nodiscard]] Result<void> check_doubtful() const {
    const auto& [sequence, begin, end] = found_.doubtful;
    if (sequence == 0) return {};
    const Segment& segment = *found_.segments.at(sequence);
    const auto behind = std::upper_bound(starts_.begin(), starts_.end(), begin);
    std::uint64_t at = behind == starts_.begin() ? end : *std::prev(behind);
    std::string buffer;
    while (at < begin) {
      const auto frame = segment.frame_at(at, buffer);
      if (!frame) return frame.error();
      if (!*frame) return segment.damaged(at, "a frame that was read earlier is no longer valid");
      at += (*frame)->header.size();
    }
    if (at == begin) return {};
    return segment.damaged(begin,
                           "a later frame records this offset as durable, but no frame ends there");
  }

  /// Behind its last frame, if that is no seal.
  Result<void> end_in(const Segment& segment, const SegmentScan& scan, bool is_without_frames) {
    const auto rest = segment.examine(scan.offset(), scan.before());
    if (!rest) return rest.error();
    if (rest->was_durable)
      return segment.damaged(scan.offset(), "data that was already durable is missing or corrupt");
    // A segment is made before the one before it ends: it is the next one, not yet begun.
    if (is_at_end_) return rest->end == scan.offset() ? Result<void>() : unsealed(segment);
    // What cannot be read may have been the last frames.
    const std::uint64_t end = std::max(rest->end, scan.offset() + kFrameBytes);
    if (auto readable = segment.check_readable(scan.offset(), end); !readable) return readable;
    if (is_without_frames && segment.id().sequence > kFirstSequence)
      return segment.damaged(scan.offset(), "the segment does not begin with a checkpoint");
    if (auto room = check_room(segment, scan); !room) return room;
    is_at_end_ = true;
    found_.sequence = segment.id().sequence;
    found_.offset = scan.offset();
    found_.before = scan.before();
    found_.torn_end = rest->end;
    return {};
  }

  /// Whoever makes a segment leaves room for its checkpoint, and whoever writes to it for its seal.
  Result<void> check_room(const Segment& segment, const SegmentScan& scan) const {
    const bool is_empty = scan.offset() == kHeaderBytes;
    const std::uint64_t needed =
        is_empty ? Writer::size_for(checkpoint_of(found_.groups, found_.erased).size())
                 : scan.offset() + kFrameBytes;
    if (needed <= segment.size()) return {};
    return segment.damaged(scan.offset(),
                           is_empty ? "the segment is too small for its checkpoint"
                                    : "the segment is full, but not sealed");
  }

  Error unsealed(const Segment& next) const {
    return found_.segments.at(found_.sequence)
        ->damaged(found_.offset,
                  "the segment ends here without a seal, but " + next.path() + " continues it");
  }

  Result<void> take(const Segment::Frame& frame, const Place& place, bool is_in_first) {
    switch (frame.header.kind) {
      case FrameKind::batches:
        return take_batches(frame.payload, place);
      case FrameKind::checkpoint:
        return take_checkpoint(frame.payload, is_in_first);
      case FrameKind::seal:
      case FrameKind::mark:
        return {};
    }
    return corrupt("unknown frame type, possibly written by a newer release");
  }

  Result<void> take_batches(std::string_view payload, const Place& place) {
    std::optional<PersistBatch> batch;
    Records records;
    records.batch = [&](PersistBatch decoded) -> Result<void> {
      batch = std::move(decoded);
      return {};
    };
    records.compaction = [&](const Compaction& compaction) -> Result<void> {
      Group& group = found_.groups[compaction.group];
      // Settled later, and for all of them together.
      const auto compacted = compact_lazily(group.log, compaction.snapshot, compaction.keep_from);
      return compacted ? Result<void>() : compacted.error();
    };
    records.begun = [&](ReplicaId replica) { return take_begun(replica); };
    records.erased = [&](ReplicaId replica) { return take_erased(replica); };
    for (std::string_view rest = payload; !rest.empty(); batch.reset()) {
      const std::size_t begin = payload.size() - rest.size();
      if (auto decoded = decode_record(rest, records); !decoded) return decoded;
      if (!batch) continue;
      Group& group = found_.groups[batch->group];
      if (auto applied = apply(group.log, *batch); !applied) return applied;
      const std::string_view record = payload.substr(begin, payload.size() - rest.size() - begin);
      const bool is_alone = !has_replicas_ && found_.groups.size() == 1;
      group.took(*batch, {place, place.offset + kFrameBytes + begin, record}, is_alone);
    }
    return {};
  }

  Result<void> take_begun(const ReplicaId& replica) {
    if (found_.groups.contains(replica.group) || found_.erased.contains(replica))
      return corrupt("a replica of group " + to_hex(replica.group.value) +
                     " begins, but the log holds the group or has erased the replica");
    found_.groups[replica.group].member = replica.member;
    has_replicas_ = true;
    return {};
  }

  Result<void> take_erased(const ReplicaId& replica) {
    found_.erased.insert(replica);
    const auto known = found_.groups.find(replica.group);
    if (known != found_.groups.end() && erases(replica, known->second.member))
      found_.groups.erase(known);
    has_replicas_ = true;
    return {};
  }

  void settle_all() {
    for (auto& [id, group] : found_.groups) {
      settle(group.log);
      group.forget_compacted();
    }
  }

  /// The first one is where everything begins; the others are what the segments before them come
  /// to.
  Result<void> take_checkpoint(std::string_view payload, bool is_beginning) {
    settle_all();
    auto checkpoint = read_checkpoint(payload);
    if (!checkpoint) return std::move(checkpoint).error();
    if (!is_beginning) return check_matches(*checkpoint, found_.groups, found_.erased);
    has_replicas_ = !checkpoint->erased.empty();
    for (auto& [replica, log] : checkpoint->groups) {
      Group& group = found_.groups[replica.group];
      group.log = std::move(log);
      group.member = replica.member;
      has_replicas_ = has_replicas_ || replica.member != NodeId{0};
    }
    found_.erased.insert(checkpoint->erased.begin(), checkpoint->erased.end());
    return {};
  }

  static constexpr std::uint64_t kApartBytes = 64 << 10;

  Disk& disk_;
  const std::string directory_;
  const std::size_t window_bytes_;
  const std::uint64_t first_;
  Recovered found_;
  std::optional<SegmentId> oldest_;
  std::vector<std::uint64_t> starts_;  // of some frames of the last segment that has any
  bool is_at_end_ = false;
  bool has_replicas_ = false;  // a replica was begun or erased
};

}  // namespace

Result<Recovered> recover(Disk& disk, const std::string& directory, std::size_t window_bytes) {
  return Recovery(disk, directory, window_bytes).run();
}

std::optional<Recovered> recover_newer_part(Disk& disk,
                                            const std::string& directory,
                                            std::size_t window_bytes) {
  const auto names = disk.list(directory);
  if (!names) return std::nullopt;
  for (const std::string& name : *names) {
    const auto first = sequence_of(name);
    if (!first) continue;
    if (auto found = Recovery(disk, directory, window_bytes, *first).run())
      return *std::move(found);
  }
  return std::nullopt;
}

}  // namespace raftkit::storage::wal
