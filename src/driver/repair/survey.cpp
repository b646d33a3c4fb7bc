#include "driver/repair/survey.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "core/membership_changer.hpp"
#include "driver/recovery.hpp"

namespace raftkit::driver {

namespace {

void note_update(Survey& seen, const Entry& update, NodeId self) {
  const auto member = decode_member(update.payload);
  if (!member || member->id == NodeId{0}) return;
  if (member->id == self) seen.is_witness = member->is_witness;
  if (!seen.newest->contains(member->id)) seen.has_unknown_member = true;
}

/// A leader's mark is the first entry of its term, or follows an empty one.
bool may_be_mark(const LoadedLog& log, Index index) {
  return std::ranges::any_of(log.terms, [index](const TermRun& run) {
    return index == run.first || index == run.first + 1;
  });
}

}  // namespace

Result<Survey> survey(LogStorage& log, GroupId group, const LoadedLog& found, NodeId self) {
  constexpr std::size_t most_tail_bytes = std::size_t{512} << 20;
  Survey seen{{found, {}, {}}, found.snapshot, found.snapshot.membership};
  LostEntries& lost = seen.lost;
  lost.settled = found.hard_state.commit;
  std::size_t tail_bytes = 0;
  const auto note = [&](Entry entry) -> Result<void> {
    if (entry.type == EntryType::lost) {
      lost.last = entry.id.index;
      if (lost.first == Index{0}) lost.first = lost.last;
      if (may_be_mark(found, lost.last)) lost.settled = std::min(lost.settled, lost.last - 1);
    } else if (entry.type == EntryType::normal || entry.type == EntryType::hollow) {
      seen.is_witness = entry.type == EntryType::hollow;
    } else if (auto after = core::after_entry(seen.newest, entry)) {
      seen.newest = *std::move(after);
      if (entry.id.index <= found.hard_state.commit) seen.committed = seen.newest;
    }
    if (entry.type == EntryType::member_update) note_update(seen, entry, self);

    if (lost.first != Index{0}) {
      tail_bytes += entry.size_bytes() + sizeof(Entry);
      tail_bytes <= most_tail_bytes ? lost.tail.push_back(std::move(entry)) : lost.tail.clear();
    } else if (entry.id.index <= found.hard_state.commit) {
      seen.intact = {entry.id, seen.newest};
    }
    return {};
  };
  auto walked = for_each_entry(log, group, found.snapshot.last.index + 1, found.last, note);
  if (!walked) return std::move(walked).error();
  lost.lineage = seen.newest->lineage;
  return seen;
}

}  // namespace raftkit::driver
