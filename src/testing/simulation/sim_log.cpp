#include "testing/simulation/sim_log.hpp"

#include <algorithm>

#include "storage/log_shape.hpp"

namespace raftkit::testing {

namespace {

template <class Value>
Result<void> without_value(const Result<Value>& result) {
  if (result) return {};
  return result.error();
}

}  // namespace

std::uint64_t SimLog::hash_of(const LoadedLog& log) {
  std::uint64_t hash = 0;
  const auto add = [&](std::uint64_t value) { hash = base::Random(hash ^ value).next(); };
  const auto add_id = [&](EntryId id) {
    add(id.term.value);
    add(id.index.value);
  };
  add(log.hard_state.term.value);
  add(log.hard_state.voted_for ? log.hard_state.voted_for->value : 0);
  add(log.hard_state.commit.value);
  add_id(log.snapshot.last);
  add_id(log.base);
  add(log.last.value);
  for (const TermRun& run : log.terms)
    add_id({run.term, run.first});
  return hash;
}

std::optional<NodeId> SimLog::member_of(GroupId group) const {
  const auto model = models_.find(group);
  return model == models_.end() ? std::nullopt : std::optional(model->second.member);
}

// --- reading

Result<std::optional<LoadedLog>> SimLog::load(GroupId group) {
  if (!models_.contains(group)) return std::optional<LoadedLog>();
  Model& model = models_.at(group);
  if (is_in_memory()) return std::optional(model.written.log);

  auto loaded = files_.log().load(group);
  if (!loaded) return loaded;
  model.is_skipped = false;
  if (*loaded && storage::is_same(**loaded, model.written.log)) {
    if (damage_ && !files_.disk().is_damaged()) damage_.reset();
    return loaded;
  }
  if (is_failing_) return Errc::storage_failed;  // Only a restart shows what became of a write.

  require(is_damaged(), "storage: a log differs from what was written");
  // The log may end as if the newest writes had not happened.
  require(damage_ == DamageScope::anywhere && (!*loaded || states_.contains(hash_of(**loaded))),
          "damage: a damaged log loads without an error, but with different content");
  world_.marks.hit("damage: of the newest writes, and nobody can tell");
  return Error(Errc::corrupt_data, "member/log has lost its newest writes");
}

Result<std::vector<Entry>> SimLog::read(const LogRange& range) {
  auto known = models_.at(range.group).written.read(range);
  world_.marks.hit_if(!known, "compaction: entries gone that a follower wanted");
  if (is_in_memory()) return known;

  auto read = files_.log().read(range);
  if (is_failing_ || (!read && is_excused(read.error()))) return read;
  require(read.has_value() == known.has_value() &&
              (!read || (!read->empty() && read->size() <= known->size() &&
                         std::equal(read->begin(), read->end(), known->begin()))),
          "storage: entries are read that were not written");
  return read;
}

// --- changes

Result<void> SimLog::outcome_in_memory() const {
  return is_failing_ ? Result<void>(Errc::storage_failed) : Result<void>();
}

bool SimLog::may_be_stored(const Result<void>& outcome) {
  // LevelDB's work waits for the next change, so that a power cut can find it with two log files.
  if (files_.kind() != SimLogKind::leveldb) files_.work();
  if (outcome) return true;
  require(is_excused(outcome.error()),
          "storage: the log of ",
          host_,
          " refuses a request: ",
          outcome.error().message());
  world_.marks.hit_if(is_full_ && ++refusals_ > 1, "disk: full, and still when it is tried again");
  return outcome.error() != Errc::out_of_space;
}

Result<void> SimLog::begin(std::span<const NewReplica> replicas) {
  auto outcome = shared().begin(replicas);
  for (const NewReplica& replica : replicas)
    add_model(replica, outcome);
  return outcome;
}

void SimLog::add_model(const NewReplica& replica, const Result<void>& outcome) {
  if (!may_be_stored(outcome)) return;
  const GroupId group = replica.first.group;
  require(!erased_.contains({group, replica.member}),
          "tombstones: the erased member ",
          replica.member,
          " begins again");
  Model model{.member = replica.member, .may_be_missing = !outcome};
  require(storage::apply(model.written.log, replica.first).has_value(),
          "storage: a log begins with an invalid batch");
  model.durable = model.written;
  states_.insert(hash_of(model.durable.log));
  models_.emplace(group, std::move(model));
}

Result<void> SimLog::write(std::span<const PersistBatch> batches) {
  files_.work();
  auto outcome = is_in_memory() ? outcome_in_memory() : files_.log().write(batches);
  if (models_.empty()) {
    add_model({host_, batches.front()}, outcome);
  } else {
    require(record(batches, outcome).empty(), "storage: a write does not continue the log");
  }
  return outcome;
}

Result<std::vector<GroupId>> SimLog::write_groups(std::span<const PersistBatch> batches) {
  return check_skipped(batches, shared().write_groups(batches));
}

Result<void> SimLog::check_room() {
  return dynamic_cast<base::ReserveLog&>(files_.log()).check_room();
}

Result<std::vector<GroupId>> SimLog::write_into_reserve(std::span<const PersistBatch> batches) {
  auto skipped = dynamic_cast<base::ReserveLog&>(files_.log()).write_into_reserve(batches);
  world_.marks.hit_if(skipped.has_value(), "placement: a group writes into the reserve");
  return check_skipped(batches, std::move(skipped));
}

Result<std::vector<GroupId>> SimLog::check_skipped(std::span<const PersistBatch> batches,
                                                   Result<std::vector<GroupId>> skipped) {
  const std::set<GroupId> expected = record(batches, without_value(skipped));
  require(!skipped || std::set(skipped->begin(), skipped->end()) == expected,
          "storage: the log does not skip exactly the groups with a bad batch");
  return skipped;
}

std::set<GroupId> SimLog::record(std::span<const PersistBatch> batches,
                                 const Result<void>& outcome) {
  std::set<GroupId> skipped;
  if (!may_be_stored(outcome)) return skipped;
  world_.trace.note("written", host_, batches.size());
  world_.marks.hit_if(batches.size() > 1, "disk: several writes in one sync");

  bool is_synced = false;
  for (const PersistBatch& batch : batches) {
    require(models_.contains(batch.group),
            "storage: group ",
            batch.group.value,
            " is written but not stored");
    Model& model = models_.at(batch.group);
    LoadedLog changed = model.written.log;
    model.is_skipped = model.is_skipped || !storage::apply(changed, batch);
    if (model.is_skipped) {
      skipped.insert(batch.group);
      continue;
    }
    hooks_.group(batch.group).marks.finished(model.member, batch, outcome);
    model.written.log = std::move(changed);
    model.written.take(batch);
    model.unsynced.emplace_back(batch);
    is_synced = is_synced || batch.needs_sync();
  }
  if (!outcome || !is_synced) return skipped;
  for (auto& [group, model] : models_)
    make_durable(group, model, model.unsynced.size());
  return skipped;
}

Result<std::vector<GroupId>> SimLog::compact_groups(std::span<const LogCompaction> compactions) {
  hooks_.before_compaction();
  auto skipped = shared().compact_groups(compactions);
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

Result<void> SimLog::compact(GroupId group, const SnapshotMeta& snapshot, Index keep_from) {
  files_.work();
  hooks_.before_compaction();
  auto outcome =
      is_in_memory() ? outcome_in_memory() : files_.log().compact(group, snapshot, keep_from);
  record({group, snapshot, keep_from}, outcome);
  return outcome;
}

void SimLog::record(const LogCompaction& compaction, const Result<void>& outcome) {
  if (!may_be_stored(outcome)) return;
  world_.marks.hit("compaction", outcome ? "log compacted" : "crash between its steps");
  Model& model = models_.at(compaction.group);
  const LoadedLog before = model.written.log;
  require(model.written.compact(compaction.snapshot, compaction.keep_from) || !outcome,
          "storage: a compaction does not match the log");
  if (storage::is_same(before, model.written.log)) return;
  model.unsynced.emplace_back(compaction);
  if (outcome) make_durable(compaction.group, model, model.unsynced.size());
}

Result<void> SimLog::erase(std::span<const ReplicaId> replicas) {
  auto outcome = shared().erase(replicas);
  if (!may_be_stored(outcome)) return outcome;
  for (const ReplicaId& replica : replicas) {
    if (member_of(replica.group) != replica.member) continue;  // a departure, or the origin
    models_.at(replica.group).may_be_missing = true;
    if (!outcome) continue;
    note_erased(replica);
    models_.erase(replica.group);
  }
  return outcome;
}

void SimLog::note_erased(const ReplicaId& replica) {
  world_.marks.hit_if(erased_.insert(replica).second, "host: replica erased");
}

Result<void> SimLog::move(std::span<const GroupId> groups) {
  auto outcome = shared().move(groups);
  world_.marks.hit_if(may_be_stored(outcome), "host: entries moved");
  return outcome;
}

void SimLog::make_durable(GroupId group, Model& model, std::size_t changes) {
  for (const Change& change : std::span(model.unsynced).first(changes)) {
    SimChecks& checks = hooks_.group(group).checks;
    if (const auto* batch = std::get_if<PersistBatch>(&change)) {
      require(storage::apply(model.durable.log, *batch).has_value(),
              "storage: a write does not continue the durable log");
      model.durable.take(*batch);
      checks.became_durable(model.member, *batch);
    } else {
      const auto& compaction = std::get<LogCompaction>(change);
      require(model.durable.compact(compaction.snapshot, compaction.keep_from).has_value(),
              "storage: a compaction does not match the durable log");
      checks.compacted(model.member, compaction.snapshot, compaction.keep_from);
    }
    if (world_.settings.is_beyond_model) states_.insert(hash_of(model.durable.log));
  }
  model.unsynced.clear();
}

}  // namespace raftkit::testing
