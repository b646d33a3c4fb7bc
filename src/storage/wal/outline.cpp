#include "storage/wal/outline.hpp"

#include <algorithm>
#include <utility>

#include "storage/wal/checkpoint_reader.hpp"

namespace raftkit::storage::wal {

namespace {

/// Brings `log` to the entry before `next`, if one leader has written all from the known entries up
/// to there. The terms of the entries in between are then certain. [thesis §3.5]
bool bridge(LoadedLog& log, const EntryId& next) {
  if (next.index <= log.base.index) return false;
  const Index previous = next.index - 1;
  if (term_at(log, std::min(log.last, previous)) != next.term) return false;
  if (previous <= log.last) return true;
  if (log.terms.empty()) log.terms.push_back({log.last + 1, next.term});
  log.last = previous;
  return true;
}

class OutlineSearch {
 public:
  Result<Outline> run(Remains& remains) {
    has_replicas_ = remains.newest().version >= kReplicaVersion;
    auto walked = remains.walk({[this] { knows_votes_ = knows_entries_ = false; },
                                [this](const Segment::Frame& frame, const Place& place) {
                                  place_ = place;
                                  return take(frame);
                                }});
    if (!walked) return std::move(walked).error();
    if (!knows_votes_ || !knows_entries_)
      return Error(Errc::corrupt_data,
                   "no later record proves its votes and the IDs of its entries");
    return std::move(found_);
  }

 private:
  Result<void> take(const Segment::Frame& frame) {
    const std::string_view payload = frame.payload;
    if (frame.header.kind == FrameKind::batches) return take_records(payload);
    if (frame.header.kind == FrameKind::checkpoint) return take_checkpoint(payload);
    if (frame.header.kind != FrameKind::mark)
      return Error(Errc::corrupt_data, "it has a frame of an unknown type");
    if (!payload.starts_with(kSummaryMagic)) return {};
    return take_checkpoint(payload.substr(kSummaryMagic.size()));
  }

  Result<void> take_checkpoint(std::string_view payload) {
    auto checkpoint = read_checkpoint(payload);
    if (!checkpoint) return std::move(checkpoint).error();
    for (const ReplicaId& replica : checkpoint->erased)
      erase(replica);
    found_.groups.clear();
    for (auto& [replica, log] : checkpoint->groups)
      found_.groups[replica.group] = {std::move(log), {}, replica.member};
    knows_votes_ = knows_entries_ = true;
    return {};
  }

  void erase(const ReplicaId& replica) {
    if (found_.erased.insert(replica).second) found_.since[replica.group] = place_;
    Groups& groups = found_.groups;
    if (groups.contains(replica.group) && erases(replica, groups.at(replica.group).member))
      groups.erase(replica.group);
  }

  Result<void> take_records(std::string_view payload) {
    Records records;
    records.batch = [this](PersistBatch batch) { return take_batch(std::move(batch)); };
    records.compaction = [this](const Compaction& compaction) -> Result<void> {
      if (!knows_entries_) return {};
      const auto done =
          compact(found_.groups[compaction.group].log, compaction.snapshot, compaction.keep_from);
      return done ? Result<void>() : done.error();
    };
    records.begun = [this](const ReplicaId& replica) {
      has_replicas_ = true;
      found_.groups[replica.group].member = replica.member;
      return Result<void>();
    };
    records.erased = [this](const ReplicaId& replica) {
      erase(replica);
      return Result<void>();
    };
    return decode_records(payload, records);
  }

  Result<void> take_batch(PersistBatch batch) {
    // In a shared log, the gap may hold the last vote of any group, or a whole replica.
    const bool is_alone =
        !has_replicas_ && found_.groups.size() == 1 && found_.groups.contains(batch.group);
    if (!knows_entries_ && !is_alone) return {};
    LoadedLog& log = found_.groups[batch.group].log;
    if (batch.hard_state) {
      log.hard_state = *batch.hard_state;
      knows_votes_ = knows_votes_ || is_alone;
    }
    if (!knows_entries_ && !batch.snapshot) {
      if (batch.append.empty() || !bridge(log, batch.append.front().id)) return {};
      batch.truncate_from = batch.append.front().id.index;
    }
    knows_entries_ = true;
    return storage::apply(log, batch);
  }

  Outline found_;
  Place place_;
  bool has_replicas_ = false;
  bool knows_votes_ = false;  // since the last gap, like the next
  bool knows_entries_ = false;
};

}  // namespace

Result<Outline> find_outline(Remains& remains) {
  return OutlineSearch().run(remains);
}

}  // namespace raftkit::storage::wal
