// Damage that costs a log some of its entries.
#include <algorithm>
#include <utility>

#include "storage/log_shape.hpp"
#include "testing/simulation/sim_log.hpp"

namespace raftkit::testing {

namespace {

void lose_some(std::vector<Entry>& entries, Index snapshot, base::Random& random) {
  if (entries.empty()) return;
  const std::size_t first = random.below(static_cast<std::uint32_t>(entries.size()));
  const std::size_t end = std::min(entries.size(), first + 1 + random.below(8));
  for (Entry& entry : std::span(entries).subspan(first, end - first)) {
    if (entry.id.index > snapshot) entry = {entry.id, EntryType::lost, {}};
  }
}

/// Its snapshot may be older, if the record of a compaction was damaged.
void check_salvaged(const storage::MemoryLog& found, const storage::MemoryLog& before) {
  require(found.log.hard_state == before.log.hard_state && found.log.last == before.log.last &&
              found.log.snapshot.last <= before.log.snapshot.last,
          "damage: a salvaged log has another term, vote or end");
  for (const Entry& entry : found.entries) {
    if (entry.id.index <= before.log.base.index) continue;
    const Entry& written = before.entries.at(entry.id.index - before.log.base.index - 1);
    require(entry == written || (entry.type == EntryType::lost && entry.id == written.id),
            "damage: a salvaged log has another entry at ",
            entry.id);
  }
}

}  // namespace

void SimLog::lose_entries(std::uint64_t seed) {
  base::Random random(seed);
  if (is_in_memory()) {
    for (auto& [group, model] : models_) {
      lose_some(model.durable.entries, model.durable.log.snapshot.last.index, random);
      model.written = model.durable;
    }
    return;
  }

  DiskImage image = files_.image();
  std::erase_if(image.files, [](const auto& file) { return !file.first.ends_with(".wal"); });
  const auto kind = static_cast<DiskDamage>(random.below(kDiskDamages));
  if (!testing::damage(image, kind, DamageScope::noticeable, random)) return;
  image.files.insert(files_.image().files.begin(), files_.image().files.end());
  SimFiles salvaged(files_.kind(), image, SimFiles::OnDamage::repair);
  if (const auto opened = salvaged.try_open(); !opened)
    return require(opened.error() == Errc::corrupt_data, "damage: ", opened.error().message());
  salvaged.lose_power(random);
  image = salvaged.image();
  std::erase_if(image.files, [](const auto& file) { return file.first.ends_with(".damaged"); });
  if (std::ranges::any_of(image.files, [](const auto& file) { return file.second.is_damaged; }))
    return;

  for (auto& [group, model] : models_) {
    auto content = salvaged.read_all(group);
    require(content && content->log, "damage: a salvaged log cannot be read");
    model.written = {content->log.value(), std::move(content->entries)};
    check_salvaged(model.written, model.durable);
    model.durable = model.written;
  }
  files_.restore(image);
}

}  // namespace raftkit::testing
