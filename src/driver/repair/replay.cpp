#include "driver/repair/replay.hpp"

#include <cstddef>
#include <utility>
#include <vector>

#include "base/no_throw.hpp"
#include "core/membership_changer.hpp"

namespace raftkit::driver {

Result<void> replay(LogStorage& log,
                    GroupId group,
                    SnapshotMeta state,
                    Index last,
                    const std::function<void(ApplyBatch&)>& apply) {
  constexpr std::size_t batch_bytes = std::size_t{4} << 20;
  while (state.last.index < last) {
    auto entries = base::no_throw(Errc::storage_failed, [&] {
      return log.read({.group = group,
                       .first = state.last.index + 1,
                       .last = last,
                       .max_bytes = batch_bytes,
                       .accepts_lost = true});
    });
    if (!entries && entries.error() == Errc::compacted)
      return Error(Errc::not_found, entries.error().message());
    if (!entries) return std::move(entries).error();
    ApplyBatch batch;
    for (Entry& entry : *entries) {
      state.last = entry.id;
      if (entry.type != EntryType::normal) {
        auto after = core::after_entry(state.membership, entry);
        if (!after) return std::move(after).error();
        state.membership = *std::move(after);
      } else if (!entry.payload.empty()) {
        batch.commands.push_back({entry.id, std::move(entry.payload), 0, state.membership->level});
      }
    }
    batch.last = state.last;
    batch.results.resize(batch.commands.size());
    auto applied = base::no_throw(Errc::state_machine_failed, [&] {
      apply(batch);
      return Result<void>();
    });
    if (!applied) return applied;
  }
  return {};
}

}  // namespace raftkit::driver
