// The faults of a simulated disk, and what the log must hold after them.
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <variant>

#include "storage/log_shape.hpp"
#include "testing/simulation/sim_log.hpp"

namespace raftkit::testing {

namespace {

/// Damage must be named as what it is, and where it is.
bool is_damage_report(const Error& error) {
  const bool is_typed =
      error == Errc::corrupt_data || error == Errc::io_error || error == Errc::storage_failed;
  return is_typed && error.message().contains("member/");
}

}  // namespace

bool SimLog::is_excused(const Error& error) const {
  return (is_failing_ && (error == Errc::storage_failed || error == Errc::io_error)) ||
         ((is_full_ || world_.settings.disk_bytes) && error == Errc::out_of_space) ||
         (damage_ && is_damage_report(error));
}

void SimLog::fail_after(std::uint64_t changes) {
  if (!std::exchange(is_failing_, true)) files_.disk().fail_after(changes);
}

void SimLog::fail_sync_after(std::uint64_t syncs) {
  if (!std::exchange(is_failing_, true)) files_.disk().fail_sync_after(syncs);
}

void SimLog::set_full(bool is_full) {
  refusals_ = 0;
  if (std::exchange(is_full_, is_full) != is_full) is_full ? files_.fill() : files_.make_room();
}

// --- crashes

void SimLog::crash() {
  world_.marks.hit_if(files_.lose_power(world_.random) > 0,
                      "crash: again while the stores recover");
  is_failing_ = is_full_ = false;
  if (files_.is_open() && world_.has_hosts()) recover_catalog();

  for (auto& [group, model] : models_) {
    const std::size_t kept = count_survivors(group, model);
    world_.trace.note("lost", host_, model.unsynced.size() - kept, 0, group);
    world_.marks.hit_if(kept < model.unsynced.size(), "crash: unfinished writes are lost");
    world_.marks.hit_if(kept > 0, "crash: some of the unfinished writes survive");
    make_durable(group, model, kept);
    model.written = model.durable;
    model.is_skipped = model.may_be_missing = false;
  }

  if (files_.is_open() && !files_.disk().is_damaged()) damage_.reset();
  if (files_.is_open() && !damage_) try_damage();
}

void SimLog::restore(const Image& image) {
  files_.restore(image.files);
  models_ = image.models;
  erased_ = image.erased;
}

void SimLog::recover_catalog() {
  const LogCatalog found = catalog();
  std::erase_if(models_, [&](const auto& each) {
    const ReplicaId replica{each.first, each.second.member};
    if (std::ranges::binary_search(found.erased, replica)) note_erased(replica);
    return each.second.may_be_missing &&
           !std::ranges::contains(found.stored, replica.group, &ReplicaId::group);
  });
  require(found.stored.size() == models_.size(), "durability: a crash loses or revives a group");
  require(std::ranges::includes(found.erased, erased_), "tombstones: a crash loses a tombstone");
}

std::size_t SimLog::count_survivors(GroupId group, const Model& model) {
  if (is_in_memory())
    return world_.random.below(static_cast<std::uint32_t>(model.unsynced.size()) + 1);
  if (!files_.is_open()) return 0;
  const auto loaded = files_.log().load(group);
  if (!loaded && is_excused(loaded.error())) return 0;
  require(loaded && *loaded, "durability: group ", group.value, " cannot be loaded after a crash");

  auto expected = model.durable;
  // A write that replaces lost entries can leave the log's shape as it was.
  const auto is_expected = [&] {
    if (!storage::is_same(**loaded, expected.log)) return false;
    if (!std::ranges::contains(expected.entries, EntryType::lost, &Entry::type)) return true;
    const auto found = files_.read_all(group);
    return !found || found->entries == expected.entries;
  };
  std::size_t kept = 0;
  for (; !is_expected(); ++kept) {
    if (kept == model.unsynced.size() && damage_ == DamageScope::anywhere) return 0;  // See load().
    require(kept < model.unsynced.size(),
            "durability: after a crash, group ",
            group.value,
            " does not hold its durable log and a prefix of its other changes");
    if (const auto* batch = std::get_if<PersistBatch>(&model.unsynced[kept])) {
      if (storage::apply(expected.log, *batch)) expected.take(*batch);
    } else {
      const auto& compaction = std::get<LogCompaction>(model.unsynced[kept]);
      static_cast<void>(expected.compact(compaction.snapshot, compaction.keep_from));
    }
  }
  return kept;
}

// --- damage

Result<bool> SimLog::scrub(std::size_t bytes) {
  if (is_in_memory() || is_failing_) return false;
  auto has_more = files_.log().scrub(bytes);
  if (!has_more)
    world_.guarded(
        [&] { fail("damage: the scrubber rejects an intact log: " + has_more.error().message()); });
  return has_more;
}

bool SimLog::damage(DiskDamage kind, DamageScope scope, std::uint64_t seed) {
  base::Random random(seed);
  DiskImage image = files_.image();
  if (damage_ || !testing::damage(image, kind, scope, random)) return false;
  files_.restore(image);
  damage_ = scope;
  return true;
}

void SimLog::try_damage() {
  SimFiles whole(files_.kind(), files_.image());
  require(whole.try_open().has_value(), "storage: an undamaged disk cannot be opened");
  std::map<GroupId, SimFiles::Snapshots> snapshots;
  const auto is_as_written = [](const SimFiles::Content& found, const Model& model) {
    return found.log && storage::is_same(*found.log, model.durable.log) &&
           found.entries == model.durable.entries;
  };
  for (const auto& [group, model] : models_) {
    auto found = whole.read_all(group);
    require(found && is_as_written(*found, model),
            "storage: group ",
            group.value,
            " reads back differently than it was written");
    snapshots[group] = std::move(found->snapshots);
  }

  for (int tries = world_.has_hosts() ? 1 : 2; tries > 0; --tries) {
    DiskImage image = files_.image();
    const auto kind = static_cast<DiskDamage>(world_.random.below(kDiskDamages));
    const auto file = testing::damage(image, kind, DamageScope::noticeable, world_.random);
    if (!file) continue;
    SimFiles damaged(files_.kind(), image);
    const auto opened = damaged.try_open();
    for (const auto& [group, model] : models_) {
      const auto found = opened ? damaged.read_all(group) : opened.error();
      if (!found) {
        require(is_damage_report(found.error()),
                "damage: in ",
                *file,
                ", and the stores return an unexpected error: ",
                found.error().message());
        break;
      }
      require(is_as_written(*found, model) && found->snapshots == snapshots[group],
              "damage: in ",
              *file,
              ", and the stores do not detect it");
    }
  }
}

}  // namespace raftkit::testing
