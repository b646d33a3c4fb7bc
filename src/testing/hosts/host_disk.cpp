#include "testing/hosts/host_disk.hpp"

#include <algorithm>
#include <utility>

#include "storage/wal/log.hpp"
#include "testing/check.hpp"

namespace raftkit::testing {

namespace {

constexpr std::uint64_t kHostCapacity = std::uint64_t{1} << 40;
constexpr std::uint64_t kHostReserve = std::uint64_t{8} << 20;
constexpr const char* kHostLog = "member/log";

Result<std::unique_ptr<LogStorage>> open_host_log(MemoryDisk& disk,
                                                  std::deque<std::function<void()>>& background,
                                                  base::Random& random) {
  const auto later = [&background](std::function<void()> work) {
    background.push_back(std::move(work));
  };
  auto log = storage::open_wal_log(disk,
                                   {.directory = kHostLog,
                                    .segment_bytes = HostDisk::kSegmentBytes,
                                    .reserve_bytes = kHostReserve,
                                    .window_bytes = HostDisk::kSegmentBytes / 4},
                                   {.background = later, .draw = [&] { return random.next(); }});
  if (!log) background.clear();
  return log;
}

template <class Value>
Result<void> without_value(const Result<Value>& result) {
  if (result) return {};
  return result.error();
}

}  // namespace

HostDisk::HostDisk(ChecksOf checks, std::uint64_t seed)
    : checks_(std::move(checks)), random_(seed) {
  expect(open());
}

Result<void> HostDisk::open() {
  auto log = open_host_log(disk_, background_, random_);
  if (!log) return std::move(log).error();
  log_ = *std::move(log);
  shared_ = dynamic_cast<SharedLog*>(log_.get());
  require(shared_ != nullptr, "storage: the write-ahead log is not a SharedLog");
  run_background();
  return {};
}

void HostDisk::close() {
  run_background();
  shared_ = nullptr;
  log_.reset();
}

void HostDisk::run_background() {
  while (!background_.empty()) {
    const auto work = std::move(background_.front());
    background_.pop_front();
    work();
  }
}

bool HostDisk::is_excused(const Error& error) const {
  return (is_failing_ && error == Errc::storage_failed) ||
         (is_full_ && error == Errc::out_of_space);
}

void HostDisk::expect(const Result<void>& outcome) const {
  if (!outcome && !is_excused(outcome.error()))
    fail("storage: the log refuses a request: " + outcome.error().message());
}

std::uint64_t HostDisk::largest_segment() {
  std::uint64_t largest = 0;
  for (const std::string& path : disk_.files())
    largest = std::max(largest, *disk_.file_size(path));
  return largest;
}

// --- changes

Result<void> HostDisk::begin(std::span<const NewReplica> replicas) {
  auto outcome = shared_->begin(replicas);
  run_background();
  expect(outcome);
  for (const NewReplica& replica : replicas)
    add_model(replica, outcome);
  return outcome;
}

void HostDisk::bootstrap(const NewReplica& replica) {
  expect(log_->write({&replica.first, 1}));
  add_model(replica, {});
}

void HostDisk::add_model(const NewReplica& replica, const Result<void>& outcome) {
  if (!outcome && outcome.error() == Errc::out_of_space) return;
  const GroupId group = replica.first.group;
  require(!erased_.contains({group, replica.member}),
          "tombstones: the erased member ",
          replica.member,
          " begins again");
  Model model{.member = replica.member, .may_be_missing = !outcome};
  expect(storage::apply(model.written, replica.first));
  model.durable.log = model.written;
  checks_(group).added(replica.member, *replica.first.snapshot);
  models_.emplace(group, std::move(model));
}

Result<std::vector<GroupId>> HostDisk::write_groups(std::span<const PersistBatch> batches) {
  auto skipped = shared_->write_groups(batches);
  const std::set<GroupId> expected = record(batches, without_value(skipped));
  require(!skipped || std::set(skipped->begin(), skipped->end()) == expected,
          "storage: the log does not skip exactly the groups with a bad batch");
  return skipped;
}

Result<void> HostDisk::write(std::span<const PersistBatch> batches) {
  auto outcome = log_->write(batches);
  record(batches, outcome);
  return outcome;
}

std::set<GroupId> HostDisk::record(std::span<const PersistBatch> batches,
                                   const Result<void>& outcome) {
  run_background();
  expect(outcome);
  std::set<GroupId> skipped;
  if (!outcome && outcome.error() == Errc::out_of_space) return skipped;
  bool is_synced = false;
  for (const PersistBatch& batch : batches) {
    const auto found = models_.find(batch.group);
    require(
        found != models_.end(), "storage: group ", batch.group.value, " is written but not stored");
    Model& model = found->second;
    LoadedLog changed = model.written;
    model.is_skipped = model.is_skipped || !storage::apply(changed, batch);
    if (model.is_skipped) {
      skipped.insert(batch.group);
      continue;
    }
    model.written = std::move(changed);
    model.unsynced.emplace_back(batch);
    is_synced = is_synced || batch.needs_sync();
  }
  if (!outcome || !is_synced) return skipped;
  for (auto& [group, model] : models_)
    make_durable(group, model, model.unsynced.size());
  return skipped;
}

Result<std::vector<GroupId>> HostDisk::compact_groups(std::span<const LogCompaction> compactions) {
  auto skipped = shared_->compact_groups(compactions);
  for (const LogCompaction& compaction : compactions) {
    if (skipped &&
        std::find(skipped->begin(), skipped->end(), compaction.group) != skipped->end()) {
      require(models_.at(compaction.group).is_skipped,
              "storage: group ",
              compaction.group.value,
              " asks for an invalid compaction");
    } else {
      record(compaction, without_value(skipped));
    }
  }
  return skipped;
}

Result<void> HostDisk::compact(const LogCompaction& compaction) {
  auto outcome = log_->compact(compaction.group, compaction.snapshot, compaction.keep_from);
  record(compaction, outcome);
  return outcome;
}

void HostDisk::record(const LogCompaction& compaction, const Result<void>& outcome) {
  run_background();
  expect(outcome);
  if (!outcome && outcome.error() == Errc::out_of_space) return;
  Model& model = models_.at(compaction.group);
  LoadedLog changed = model.written;
  const auto is_changed = storage::compact(changed, compaction.snapshot, compaction.keep_from);
  if (!is_changed || !*is_changed) return;
  model.written = std::move(changed);
  model.unsynced.emplace_back(compaction);
  if (outcome) make_durable(compaction.group, model, model.unsynced.size());
}

Result<void> HostDisk::erase(std::span<const ReplicaId> replicas) {
  auto outcome = shared_->erase(replicas);
  run_background();
  expect(outcome);
  for (const ReplicaId& replica : replicas) {
    const auto model = models_.find(replica.group);
    if (model == models_.end()) continue;
    if (outcome) {
      erased_.insert({replica.group, model->second.member});
      models_.erase(model);
    } else if (outcome.error() != Errc::out_of_space) {
      model->second.may_be_missing = true;
    }
  }
  return outcome;
}

Result<void> HostDisk::move(std::span<const GroupId> groups) {
  auto outcome = shared_->move(groups);
  run_background();
  expect(outcome);
  return outcome;
}

void HostDisk::make_durable(GroupId group, Model& model, std::size_t changes) {
  for (const Change& change : std::span(model.unsynced).first(changes)) {
    if (const auto* batch = std::get_if<PersistBatch>(&change)) {
      expect(storage::apply(model.durable.log, *batch));
      model.durable.take(*batch);
      checks_(group).became_durable(model.member, *batch);
    } else {
      const auto& compaction = std::get<LogCompaction>(change);
      expect(model.durable.compact(compaction.snapshot, compaction.keep_from));
      checks_(group).compacted(model.member, compaction.snapshot, compaction.keep_from);
    }
  }
  model.unsynced.clear();
}

// --- faults

void HostDisk::fail_after(std::uint64_t changes) {
  if (!std::exchange(is_failing_, true)) disk_.fail_after(changes);
}

void HostDisk::fail_sync_after(std::uint64_t syncs) {
  if (!std::exchange(is_failing_, true)) disk_.fail_sync_after(syncs);
}

void HostDisk::fill() {
  if (std::exchange(is_full_, true)) return;
  // Either the next segment would go below the reserve, or even freeing segments does not help.
  const std::uint64_t room =
      random_.below(4) == 0 ? kHostReserve + kSegmentBytes - 1 : kHostReserve / 2;
  disk_.set_capacity(kHostCapacity - *disk_.free_bytes("") + room);
}

void HostDisk::make_room() {
  is_full_ = false;
  disk_.set_capacity(kHostCapacity);
}

void HostDisk::crash() {
  constexpr std::uint32_t most_changes = 40;  // that a recovery makes
  disk_.fail_after(0);
  make_room();
  for (bool is_first = true;; is_first = false) {
    close();
    const auto survivors = random_.below(static_cast<std::uint32_t>(Survivors::all) + 1);
    disk_.lose_power(random_.next(), static_cast<Survivors>(survivors));
    // Damage must keep off the last write, which no log can tell from a torn one. After a recovery
    // has synced the file, the disk no longer knows which sectors that write changed.
    if (is_first) image_ = disk_.image();
    if (random_.below(4) != 0) break;
    disk_.fail_after(random_.below(most_changes));
    static_cast<void>(open());
  }
  is_failing_ = false;
  expect(open());
  const LogCatalog found = catalog();
  std::erase_if(models_, [&](const auto& each) {
    const ReplicaId replica{each.first, each.second.member};
    if (std::binary_search(found.erased.begin(), found.erased.end(), replica))
      erased_.insert(replica);
    const auto is_it = [&](const ReplicaId& stored) { return stored.group == replica.group; };
    return each.second.may_be_missing &&
           std::none_of(found.stored.begin(), found.stored.end(), is_it);
  });
  require(found.stored.size() == models_.size(), "durability: a crash loses or revives a group");
  require(std::includes(found.erased.begin(), found.erased.end(), erased_.begin(), erased_.end()),
          "tombstones: a crash loses a tombstone");
  for (auto& [group, model] : models_)
    recover(group, model);
}

void HostDisk::recover(GroupId group, Model& model) {
  const auto loaded = log_->load(group);
  require(loaded && *loaded, "durability: group ", group.value, " cannot be loaded after a crash");
  LoadedLog expected = model.durable.log;
  std::size_t kept = 0;
  for (; !storage::is_same(**loaded, expected); ++kept) {
    require(kept < model.unsynced.size(),
            "durability: after a crash, group ",
            group.value,
            " does not hold its durable log and a prefix of its other changes");
    if (const auto* batch = std::get_if<PersistBatch>(&model.unsynced[kept])) {
      expect(storage::apply(expected, *batch));
    } else {
      const auto& compaction = std::get<LogCompaction>(model.unsynced[kept]);
      expect(without_value(storage::compact(expected, compaction.snapshot, compaction.keep_from)));
    }
  }
  make_durable(group, model, kept);
  model.written = std::move(expected);
  model.is_skipped = false;
  model.may_be_missing = false;
  expect(verify(*log_, group, model));
}

Result<void> HostDisk::verify(LogStorage& log, GroupId group, const Model& model) {
  const auto loaded = log.load(group);
  if (!loaded) return loaded.error();
  const LoadedLog& expected = model.durable.log;
  require(*loaded && storage::is_same(**loaded, expected),
          "storage: group ",
          group.value,
          " loads differently than it was written");
  std::vector<Entry> entries;
  for (Index next = expected.base.index + 1; next <= expected.last;) {
    const auto part = log.read({group, next, expected.last, kHostCapacity});
    if (!part) return part.error();
    entries.insert(entries.end(), part->begin(), part->end());
    next = part->back().id.index + 1;
  }
  require(entries == model.durable.entries,
          "storage: group ",
          group.value,
          " reads back other entries than it wrote");
  return {};
}

bool HostDisk::reports_damage(DiskDamage kind) {
  DiskImage image = image_;
  if (!damage(image, kind, DamageScope::noticeable, random_)) return false;
  MemoryDisk copy;
  static_cast<void>(copy.create_directories(kHostLog));
  copy.restore(image);
  const auto log = open_host_log(copy, background_, random_);
  run_background();
  Result<void> outcome = without_value(log);
  for (const auto& [group, model] : models_) {
    if (outcome) outcome = verify(**log, group, model);
  }
  if (outcome) return false;
  const Error& error = outcome.error();
  require(error.message().find(kHostLog) != std::string::npos,
          "damage: the error does not name the file: ",
          error.message());
  return true;
}

}  // namespace raftkit::testing
