#include "mvcc/value_collector.hpp"

#include <algorithm>
#include <utility>

#include "mvcc/records.hpp"

namespace kvstore::mvcc {

using raftkit::Errc;
using raftkit::Result;

namespace {

// A collection leaves garbage of at most 40 % of the live bytes, and the next one begins when a
// quarter has been added to that. With the copies that it makes, and the writes during it, the
// files reach about twice the live bytes.
constexpr std::uint64_t kGarbagePercentLeft = 40;
constexpr std::uint64_t kLivePerNewGarbage = 4;
// A file of less than this fraction of the usual size is merged with others.
constexpr std::uint64_t kTinyFileFraction = 16;
// Clients' writes wait for one step, which takes about a millisecond.
constexpr std::size_t kMoveStepBytes = std::size_t{512} << 10;
constexpr std::size_t kMoveStepRecords = 10'000;
// A conversion lets LevelDB drop its copies after this many bytes, so it needs little disk space.
constexpr std::size_t kConvertedPieceBytes = std::size_t{16} << 20;

// Both tables of versions. A version moves only from the first to the second, so a pass in this
// order cannot miss one, although it reads no snapshot.
static_assert(kCurrentTable < kHistoryTable);
constexpr std::string_view kFirstVersionRecord(&kCurrentTable, 1);

bool is_at_version(const leveldb::Iterator& records) {
  return records.Valid() && is_version_key(view(records.key()));
}

}  // namespace

ValueCollector::ValueCollector(Database& database,
                               Hooks hooks,
                               const std::atomic<bool>& is_stopping)
    : database_(database),
      values_(database.values()),
      hooks_(std::move(hooks)),
      is_stopping_(is_stopping) {}

Result<void> ValueCollector::maybe_collect() {
  const bool is_requested = is_requested_.exchange(false);
  // A collection reads LevelDB's records, so their size is part of its cost.
  const std::uint64_t live = values_.live_bytes() + database_.used_bytes();
  const std::uint64_t enough =
      std::max(values_.options().least_garbage_bytes, live / kLivePerNewGarbage);
  if (!is_requested && std::cmp_less(values_.garbage_bytes() - garbage_left_, enough)) return {};
  auto collected = collect(kGarbagePercentLeft);
  // Damage does not go away, but a rollback must end when the damaged key has been replaced.
  if (!collected && (collected.error() != Errc::corrupt_data || is_rolling_back_)) request();
  return collected;
}

Result<void> ValueCollector::collect_all() {
  return collect(0);
}

Result<void> ValueCollector::collect(std::uint64_t garbage_percent) {
  const auto survey = mark_and_sweep();
  if (!survey) return survey.error();
  const auto free_bytes = values_.free_disk_bytes();
  if (!free_bytes) return free_bytes.error();
  const CollectionGoal goal = {
      .garbage_percent = garbage_percent,
      .least_file_bytes =
          garbage_percent == 0 ? 0 : values_.options().file_bytes / kTinyFileFraction,
      .most_moved_bytes = *free_bytes / 2};
  Pass pass = {.victims = choose_victims(survey->usage, goal),
               .allows_files = survey->allows_files,
               .next = std::string(kFirstVersionRecord),
               .unreadable = survey->has_all_files};
  const bool has_work = pass.allows_files ? !pass.victims.empty() ||
                                                (survey->has_large_inline_values && may_convert())
                                          : !survey->usage.empty();
  if (!has_work) return pass.unreadable;
  if (auto moved = move_values(pass); !moved) return moved;
  if (auto swept = mark_and_sweep(); !swept) return swept.error();
  return pass.unreadable;
}

Result<ValueCollector::Survey> ValueCollector::mark_and_sweep() {
  Survey survey;
  std::int64_t estimated_garbage = 0;
  // No writer is between an append and its commit now. The new view therefore shows all references
  // to the sealed files, and later writers can only copy these.
  auto view = hooks_.commit([&](Writer&) -> Result<void> {
    const auto sizes = values_.seal();
    if (!sizes) return sizes.error();
    for (const auto& [number, bytes] : *sizes)
      survey.usage[number].bytes = bytes;
    estimated_garbage = values_.garbage_bytes();
    return {};
  });
  if (!view) return view.error();
  survey.allows_files = (*view)->position().allows_value_files();
  is_rolling_back_ = !survey.allows_files;
  history_bytes_ = (*view)->position().history_bytes;
  if (auto marked = mark(**view, survey); !marked) return marked.error();

  const auto garbage = [&] {
    std::int64_t bytes = 0;
    for (const auto& [number, file] : survey.usage)
      bytes += static_cast<std::int64_t>(file.bytes - std::min(file.bytes, file.live_bytes));
    return bytes;
  };
  values_.add_garbage(garbage() - estimated_garbage);
  view->reset();  // it would keep the files
  if (auto swept = sweep(survey); !swept) return swept.error();
  // What has become garbage during a collection counts towards the next one.
  const auto allowed = static_cast<std::int64_t>(values_.live_bytes() * kGarbagePercentLeft / 100);
  garbage_left_ = std::min(garbage(), allowed);
  return survey;
}

Result<void> ValueCollector::mark(const View& view, Survey& survey) const {
  const auto records = view.raw();
  for (records->Seek(slice(kFirstVersionRecord)); is_at_version(*records); records->Next()) {
    if (is_stopping_) return Errc::stopped;
    const auto version = decode_version(mvcc::view(records->value()));
    if (!version) return database_.corruption("the record of a version is damaged");
    if (is_large_and_inline(*version)) survey.has_large_inline_values = true;
    if (const auto file = survey.usage.find(version->ref.file); file != survey.usage.end()) {
      file->second.live_bytes += version->ref.size;
    } else if (version->ref.is_set()) {
      survey.has_all_files = view.values().missing(
          key_of_version(mvcc::view(records->key())).value_or(""), version->ref);
    }
  }
  if (!records->status().ok()) return database_.error(records->status());
  return {};
}

Result<void> ValueCollector::sweep(Survey& survey) {
  std::vector<std::uint32_t> unused;
  for (const auto& [number, file] : survey.usage) {
    if (file.live_bytes == 0) unused.push_back(number);
  }
  for (const std::uint32_t number : unused)
    survey.usage.erase(number);
  if (!unused.empty()) {
    // Otherwise a power cut could bring back records that refer to these files.
    if (auto synced = database_.sync(); !synced) return synced;
  }
  const auto retired = hooks_.commit([&](Writer& writer) -> Result<void> {
    values_.retire(unused);
    if (!values_.has_files() && survey.has_all_files) writer.leave_value_files();
    return {};
  });
  if (!retired) return retired.error();
  values_.delete_retired();
  return {};
}

Result<void> ValueCollector::move_values(Pass& pass) {
  std::string unmerged_from = pass.next;
  std::size_t unmerged_bytes = 0;
  while (!pass.next.empty()) {
    hooks_.before_step();
    if (is_stopping_) return Errc::stopped;
    const auto versions = read_step(pass);
    if (!versions) return versions.error();
    if (auto moved = move_step(*versions, pass); !moved) return moved;
    for (const KeyValue& each : *versions)
      unmerged_bytes += each.ref.is_set() ? 0 : each.value.size();
    if (unmerged_bytes >= (pass.next.empty() ? 1 : kConvertedPieceBytes)) {
      const std::string end = pass.next.empty() ? std::string(1, kHistoryTable + 1) : pass.next;
      database_.merge_tables(std::exchange(unmerged_from, end), end);
      unmerged_bytes = 0;
    }
  }
  return {};
}

Result<void> ValueCollector::move_step(const std::vector<KeyValue>& step, const Pass& pass) const {
  if (step.empty()) return {};
  if (auto fits = check_disk_space(step, pass); !fits) return fits;
  const auto committed = hooks_.commit([&](Writer& writer) -> Result<void> {
    for (const KeyValue& each : step) {
      if (auto moved = writer.move_value(each.view()); !moved) return moved;
    }
    return {};
  });
  if (!committed) return committed.error();
  return {};
}

Result<std::vector<KeyValue>> ValueCollector::read_step(Pass& pass) const {
  leveldb::ReadOptions options;
  options.fill_cache = false;
  const std::unique_ptr<leveldb::Iterator> records(database_.db().NewIterator(options));
  const auto files = values_.files();
  const bool converts = may_convert();
  std::vector<KeyValue> versions;
  std::size_t bytes = 0;
  records->Seek(pass.next);
  for (std::size_t count = 0;
       is_at_version(*records) && bytes < kMoveStepBytes && count < kMoveStepRecords;
       records->Next(), ++count) {
    const auto version = decode_version(view(records->value()));
    if (!version) return database_.corruption("the record of a version is damaged");
    const bool is_misplaced = pass.allows_files ? pass.victims.contains(version->ref.file) ||
                                                      (converts && is_large_and_inline(*version))
                                                : version->ref.is_set();
    if (!is_misplaced) continue;
    const auto key = key_of_version(view(records->key()));
    if (!key) return database_.corruption("a history record's key is damaged");
    KeyValue found(version->of(*key));
    if (auto loaded = load_value(*files, found); !loaded) {
      pass.unreadable = std::move(loaded);
      continue;
    }
    bytes += found.value.size();
    versions.push_back(std::move(found));
  }
  if (!records->status().ok()) return database_.error(records->status());
  pass.next = is_at_version(*records) ? records->key().ToString() : "";
  return versions;
}

Result<void> ValueCollector::check_disk_space(const std::vector<KeyValue>& step,
                                              const Pass& pass) const {
  const auto is_inline = [](const KeyValue& each) { return !each.ref.is_set(); };
  const bool converts = !pass.allows_files || std::any_of(step.begin(), step.end(), is_inline);
  return values_.check_space(converts ? kFreeFilesForConversion : 1);
}

bool ValueCollector::may_convert() const {
  return values_.live_bytes() + database_.used_bytes() + history_bytes_ <
         values_.options().convert_below_bytes;
}

bool ValueCollector::is_large_and_inline(const StoredVersion& version) const {
  return version.value.size() >= values_.options().separate_bytes;
}

}  // namespace kvstore::mvcc
