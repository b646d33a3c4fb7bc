#include "mvcc/store.hpp"

#include <algorithm>
#include <charconv>
#include <limits>
#include <span>

#include <boost/asio/post.hpp>

#include "auth/records.hpp"
#include "mvcc/records.hpp"

namespace kvstore::mvcc {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;
using Durability = Database::Durability;

namespace {

constexpr std::size_t kMaxNameBytes = 64;
constexpr std::size_t kReplacementBatchBytes = std::size_t{1} << 20;
constexpr std::uint64_t kAnySize = std::numeric_limits<std::uint64_t>::max();
constexpr const char* kCurrentFile = "current";
const std::string kDatabasePrefix = "db-";

/// An import writes in key order and reads nothing back, so it needs no caches.
DatabaseOptions options_for_import(DatabaseOptions options) {
  constexpr std::size_t write_buffer_bytes = std::size_t{4} << 20;
  options.cache_bytes = 0;
  options.write_buffer_bytes = std::min(options.write_buffer_bytes, write_buffer_bytes);
  options.open_tables = 0;  // LevelDB raises this to its minimum of 64.
  return options;
}

Result<auth::PolicyPtr> read_policy(Database& database) {
  auto policy = std::make_shared<auth::Policy>();
  const std::unique_ptr<leveldb::Iterator> records(database.db().NewIterator({}));
  for (records->Seek(leveldb::Slice(&auth::kAuthTable, 1)); records->Valid(); records->Next()) {
    if (!view(records->key()).starts_with(auth::kAuthTable)) break;
    if (!auth::load_record(*policy, view(records->key()), view(records->value())))
      return database.corruption("the record of a user or role is damaged");
  }
  if (!records->status().ok()) return database.error(records->status());
  return auth::PolicyPtr(std::move(policy));
}

Result<void> write_first_records(Database& database) {
  leveldb::WriteBatch first;
  const View::Position start;
  first.Put(slice(kFormatKey), encode_number(kFormat));
  first.Put(slice(kAppliedKey), encode_number(start.applied));
  first.Put(slice(kRevisionKey), encode_number(static_cast<std::uint64_t>(start.revision)));
  first.Put(slice(kCompactedKey), encode_number(static_cast<std::uint64_t>(start.compacted)));
  return database.write(first, Durability::synced);
}

/// Both are 0 if there is no such record.
Result<std::pair<std::uint64_t, std::uint64_t>> read_two_numbers(Database& database,
                                                                 std::string_view key) {
  const auto stored = database.get(key, nullptr);
  if (!stored) return stored.error();
  const std::string both = stored->value_or(std::string(2 * kNumberBytes, '\0'));
  const auto first = decode_number(both.substr(0, kNumberBytes));
  const auto second = first ? decode_number(both.substr(kNumberBytes)) : std::nullopt;
  if (!first || !second)
    return database.corruption("the record " + std::string(key) + " is damaged");
  return std::pair(*first, *second);
}

/// Where an existing database stands.
Result<View::Position> read_position(Database& database, std::uint32_t newest_level) {
  const auto number = [&](std::string_view key) -> Result<std::uint64_t> {
    const auto stored = database.get(key, nullptr);
    if (!stored) return stored.error();
    const auto decoded = *stored ? decode_number(**stored) : std::nullopt;
    if (!decoded)
      return database.corruption("the record " + std::string(key) + " is missing or damaged");
    return *decoded;
  };
  const auto format = number(kFormatKey);
  if (!format) return format.error();
  if (*format < kFormat || *format > kFormatWithHistoryFiles) {
    return Error(Errc::not_supported,
                 "store in " + database.directory() + ": its format is " + std::to_string(*format) +
                     ", and this version understands only " + std::to_string(kFormat) + " to " +
                     std::to_string(kFormatWithHistoryFiles));
  }
  const auto applied = number(kAppliedKey);
  const auto revision = number(kRevisionKey);
  const auto compacted = number(kCompactedKey);
  for (const auto* each : {&applied, &revision, &compacted}) {
    if (!*each) return each->error();
  }
  const auto stored = database.get(kDeletionsKey, nullptr);
  if (!stored) return stored.error();
  auto deletions = decode_deletions(stored->value_or(""));
  if (!deletions) return database.corruption("the record of deletions is damaged");
  const auto leases = read_two_numbers(database, kLeasesKey);
  if (!leases) return leases.error();
  const auto history = read_two_numbers(database, kHistoryTotalsKey);
  if (!history) return history.error();
  const auto raised = database.get(kAlarmsKey, nullptr);
  if (!raised) return raised.error();
  auto alarms = decode_alarms(raised->value_or(""));
  if (!alarms) return database.corruption("the record of alarms is damaged");
  const auto level = database.get(kLevelKey, nullptr);
  if (!level) return level.error();
  const auto feature_level = decode_feature_level(level->value_or(encode(FeatureLevel{})));
  if (!feature_level) return database.corruption("the record of the feature level is damaged");
  if (feature_level->level > newest_level) {
    return Error(Errc::not_supported,
                 database.directory() + " is at feature level " +
                     std::to_string(feature_level->level) +
                     ", but this version supports only up to level " +
                     std::to_string(newest_level) + ": start the newer kvstore");
  }
  auto policy = read_policy(database);
  if (!policy) return std::move(policy).error();
  return View::Position{.applied = *applied,
                        .revision = static_cast<std::int64_t>(*revision),
                        .compacted = static_cast<std::int64_t>(*compacted),
                        .deletions = *std::move(deletions),
                        .lease_count = static_cast<std::int64_t>(leases->first),
                        .lease_sum = leases->second,
                        .alarms = *std::move(alarms),
                        .format = *format,
                        .feature_level = *feature_level,
                        .policy = *std::move(policy),
                        .history_bytes = history->first,
                        .newest_history_file = static_cast<std::uint32_t>(history->second)};
}

}  // namespace

Store::Store(StoreOptions options)
    : options_(std::move(options)),
      disk_(options_.disk != nullptr ? *options_.disk : raftkit::storage::posix_disk()) {
  options_.database.values.log = options_.log;
}

Store::~Store() {
  syncs_.join();
  if (compactor_ != nullptr) compactor_->stop();  // its steps use the rest, and compactor_ itself
}

Result<std::unique_ptr<Store>> Store::open(const StoreOptions& options) {
  std::unique_ptr<Store> store(new Store(options));
  if (auto made = store->disk_.create_directories(options.directory); !made) return made.error();
  if (options.is_placeholder) {
    if (auto opened = store->open_placeholder(); !opened) return opened.error();
    return store;
  }
  const auto current =
      raftkit::storage::read_file(store->disk_, store->path(kCurrentFile), kMaxNameBytes);
  if (current) {
    store->name_ = *current;
    if (!store->name_.starts_with(kDatabasePrefix) ||
        !store->disk_.exists(store->path(store->name_))) {
      return Error(Errc::corrupt_data,
                   store->path(kCurrentFile) + " does not name an existing database");
    }
  } else if (current.error() == Errc::not_found && options.must_exist) {
    return Error(Errc::corrupt_data,
                 options.directory + " contains no store, although this member has run before");
  } else if (current.error() == Errc::not_found) {
    store->is_new_ = true;
    store->name_ = kDatabasePrefix + "1";
  } else {
    return current.error();
  }
  store->remove_leftovers(store->is_new_ ? "" : store->name_);
  if (auto opened = store->open_current(); !opened) return opened.error();
  return store;
}

std::string Store::path(const std::string& name) const {
  return options_.directory + "/" + name;
}

void Store::remove_leftovers(const std::string& current) {
  const auto names = disk_.list(options_.directory);
  if (!names) return;
  for (const std::string& name : *names) {
    // What cannot be removed only takes space.
    if (name.starts_with(kDatabasePrefix) && name != current) (void)disk_.remove_tree(path(name));
  }
}

Result<void> Store::open_current() {
  auto database = Database::open(disk_, path(name_), options_.database);
  if (!database) return std::move(database).error();
  if (is_new_) {
    if (auto written = write_first_records(**database); !written) return written;
    if (auto named = make_current(name_); !named) return named;
  }
  const auto position = read_position(**database, options_.newest_level);
  if (!position) return position.error();
  return use(*database, *position, options_.quota_bytes.value_or(kAnySize));
}

Result<void> Store::open_placeholder() {
  const auto names = disk_.list(options_.directory);
  if (!names) return names.error();
  // The replacement must not take the name of the damaged store, even if that is gone.
  std::uint64_t newest = 0;
  const auto note = [&newest](std::string_view name) {
    std::uint64_t number = 0;
    if (name.starts_with(kDatabasePrefix))
      std::from_chars(name.data() + kDatabasePrefix.size(), name.data() + name.size(), number);
    newest = std::max(newest, number);
  };
  std::ranges::for_each(*names, note);
  if (const auto current = raftkit::storage::read_file(disk_, path(kCurrentFile), kMaxNameBytes))
    note(*current);
  name_ = kDatabasePrefix + std::to_string(newest);

  const std::string directory = path(kDatabasePrefix + "placeholder");
  if (auto removed = disk_.remove_tree(directory); !removed) return removed;
  auto database = Database::open(disk_, directory, options_.database);
  if (!database) return std::move(database).error();
  (*database)->on_close([&disk = disk_, directory] { (void)disk.remove_tree(directory); });
  if (auto written = write_first_records(**database); !written) return written;
  const auto position = read_position(**database, options_.newest_level);
  return position ? use(*database, *position, kAnySize) : position.error();
}

Result<void> Store::make_current(const std::string& name) {
  return raftkit::storage::write_file_atomically(
      disk_, path(kCurrentFile), std::as_bytes(std::span(name)));
}

Result<void> Store::use(std::shared_ptr<Database> database,
                        View::Position position,
                        std::uint64_t quota_bytes) {
  if (options_.quota_bytes) {
    const auto sums = open_quota_sums(View(database, position), quota_bytes);
    if (!sums) return sums.error();
    position.sums = *sums;
  }
  auto key_counts = KeyCounts::load(*database, position.revision, options_.step_bytes);
  if (!key_counts) return std::move(key_counts).error();
  // That file may be missing, and the files must follow each other as their blocks do.
  database->history_files().continue_after(position.newest_history_file);
  auto compactor = std::make_shared<Compactor>(
      database,
      Compactor::Options{
          .carry_out_deletions = [this] { return take_step(); },
          .renew_view = [this] { renew_view(); },
          .rewrite = [this](std::string_view stored) { rewrite(stored); },
          .commit = [this, &own = *database](
                        const ValueCollector::Edit& edit) { return commit_edit(own, edit); },
          .position = [this] { return this->view()->position(); },
          .log = options_.log,
          .retry_after = options_.retry_after});
  auto view = std::make_shared<const View>(std::move(database), position);
  // The format does not say whether a store with history files refers to value files too.
  const bool has_files = position.format >= kFormatWithValueFiles ||
                         !view->values().by_number.empty() ||
                         !view->history_files().by_number.empty();
  if (has_files) compactor->request_value_collection();
  const bool has_work = position.compacted > 0 || !position.deletions.empty() ||
                        !key_counts->is_complete() || has_files;
  {
    const auto write_lock = write_mutex_.lock_for_request();
    key_cache_.reset(position.revision);
    {
      const std::lock_guard lock(mutex_);
      compactor_.swap(compactor);
      view_.swap(view);
      key_counts_ = std::make_shared<KeyCounts>(*std::move(key_counts));
    }
    tell_observer(std::nullopt);
  }
  // The thread of the one before may be taking steps already, of what is here now.
  if (has_work) compactor_->start(position.compacted);
  return {};
}

std::shared_ptr<const View> Store::view() const {
  const std::lock_guard lock(mutex_);
  return view_;
}

std::int64_t Store::revision() const {
  const std::lock_guard lock(mutex_);
  return view_->revision();
}

Alarms Store::alarms() const {
  const std::lock_guard lock(mutex_);
  return view_->position().alarms;
}

FeatureLevel Store::feature_level() const {
  const std::lock_guard lock(mutex_);
  return view_->position().feature_level;
}

auth::PolicyPtr Store::policy() const {
  const std::lock_guard lock(mutex_);
  return view_->position().policy;
}

bool Store::is_damaged() const {
  const std::lock_guard lock(mutex_);
  return view_->database().damage().is_known();
}

void Store::observe(Observer* observer) {
  const auto write_lock = write_mutex_.lock_for_request();
  observer_ = observer;
  tell_observer(std::nullopt);
}

void Store::tell_observer(std::optional<Events> events) const {
  if (observer_ != nullptr) observer_->committed(view()->position(), std::move(events));
}

Writer Store::begin() const {
  const auto now = view();
  Writer writer(
      now->database_handle(), now->position(), key_counts_, key_cache_, options_.step_bytes);
  if (observer_ != nullptr && observer_->wants_events())
    writer.events().start(options_.event_bytes);
  return writer;
}

Result<void> Store::commit(Writer& writer, std::uint64_t applied) {
  const auto before = view();
  if (auto written = writer.commit(applied); !written) return written;
  auto next = std::make_shared<const View>(before->database_handle(), writer.position());
  {
    const std::lock_guard lock(mutex_);
    view_.swap(next);
    compactor_->add_superseded(writer.position().revision, writer.take_superseded_bytes());
    const View::Position& now = writer.position();
    const View::Position& then = before->position();
    // Only a collection can tell that the format need not name value files either.
    const bool converts_values =
        now.allows_value_files() != then.allows_value_files() ||
        (!now.allows_value_files() && now.has_history_files() != then.has_history_files());
    if (converts_values) compactor_->request_value_collection();
    if (writer.take_has_wasted_values() || converts_values || now.compacted > then.compacted ||
        now.deletions.size() > then.deletions.size()) {
      compactor_->start(now.compacted);
    }
  }
  tell_observer(writer.events().take());
  return {};
}

Result<void> Store::check_no_failed_writer() const {
  if (!key_counts_->has_unstored_keys()) return {};
  return Error(Errc::io_error,
               "store in " + options_.directory + ": an earlier command has failed");
}

Result<bool> Store::take_step() {
  const auto write_lock = write_mutex_.lock_for_background();
  const auto now = view();
  const bool has_deletions = !now->position().deletions.empty();
  if (!has_deletions && key_counts_->is_complete()) return false;
  if (has_deletions && now->position().deletions.front().revision > now->compacted()) {
    const auto free = disk_.free_bytes(options_.directory);
    if (free && *free < options_.least_free_bytes) return false;
  }
  if (auto usable = check_no_failed_writer(); !usable) return usable.error();
  Writer writer = begin();
  if (auto done = has_deletions ? writer.carry_out_deletion() : writer.count_more(); !done) {
    return done.error();
  }
  if (has_deletions) {  // these versions ended with the deletion, not now
    compactor_->add_superseded(now->position().deletions.front().revision,
                               writer.take_superseded_bytes());
  }
  if (auto written = commit(writer, now->position().applied); !written) return written.error();
  return true;
}

Result<std::shared_ptr<const View>> Store::commit_edit(const Database& database,
                                                       const ValueCollector::Edit& edit) {
  const auto write_lock = write_mutex_.lock_for_background();
  if (&view()->database() != &database) return Errc::stopped;
  if (auto usable = check_no_failed_writer(); !usable) return usable.error();
  Writer writer = begin();
  if (auto edited = edit(writer); !edited) return edited.error();
  if (auto written = commit(writer, writer.position().applied); !written) return written.error();
  return view();
}

void Store::renew_view() {
  const auto write_lock = write_mutex_.lock_for_background();
  const auto now = view();
  auto next = std::make_shared<const View>(now->database_handle(), now->position());
  const std::lock_guard lock(mutex_);
  view_.swap(next);
}

void Store::rewrite(std::string_view stored) {
  const auto write_lock = write_mutex_.lock_for_background();
  const auto now = view();
  const auto value = now->database().get(stored, nullptr);
  if (!value) return;
  leveldb::WriteBatch batch;
  *value ? batch.Put(slice(stored), slice(**value)) : batch.Delete(slice(stored));
  // If it fails, so does the next change, whose caller is told.
  (void)now->database().write(batch, Durability::staged);
}

void Store::async_sync(std::function<void(Result<std::uint64_t>)> done) {
  boost::asio::post(syncs_, [now = view(), done = std::move(done)] {
    if (auto synced = now->database().sync(); !synced) return done(synced.error());
    done(now->position().applied);
  });
}

std::shared_ptr<Compactor> Store::compactor() const {
  const std::lock_guard lock(mutex_);
  return compactor_;
}

void Store::async_compacted(std::int64_t revision, Compactor::Done done) {
  compactor()->wait(revision, std::move(done));
}

void Store::async_defragment(Compactor::Done done) {
  compactor()->defragment(std::move(done));
}

void Store::stop_waiting() {
  compactor()->stop_waiting();
}

Store::Sizes Store::sizes() const {
  const auto now = view();
  Sizes sizes;
  sizes.in_use_bytes = count_for_quota(*now);
  sizes.file_bytes = now->database().staged_bytes();
  const std::string& directory = now->database().directory();
  if (const auto names = disk_.list(directory)) {
    for (const std::string& name : *names) {
      if (const auto bytes = disk_.file_size(directory + "/" + name)) sizes.file_bytes += *bytes;
    }
  }
  // The files are compressed, and etcd's tools take the difference for the free space in them.
  sizes.file_bytes = std::max(sizes.file_bytes, sizes.in_use_bytes);
  return sizes;
}

Result<std::unique_ptr<Store::Replacement>> Store::replace(Origin origin) {
  const std::uint64_t number = std::stoull(name_.substr(kDatabasePrefix.size())) + 1;
  const std::string name = kDatabasePrefix + std::to_string(number);
  if (auto removed = disk_.remove_tree(path(name)); !removed) return removed.error();
  const bool is_import = origin == Origin::import;
  auto database = Database::open(
      disk_, path(name), is_import ? options_for_import(options_.database) : options_.database);
  if (!database) {
    (void)disk_.remove_tree(path(name));  // what stays is removed at the next start
    return std::move(database).error();
  }
  std::unique_ptr<Replacement> replacement(new Replacement(*this, name, *std::move(database)));
  if (!is_import) return replacement;
  auto key_counts = KeyCounts::load(*replacement->database_, 1, options_.step_bytes);
  if (!key_counts) return std::move(key_counts).error();
  replacement->key_counts_ = *std::move(key_counts);
  // An import begins at the newest level, and adds that record in its place in the key order.
  replacement->allows_value_files_ = options_.newest_level >= kFirstGuardedLevel;
  return replacement;
}

Store::Replacement::Replacement(Store& store, std::string name, std::shared_ptr<Database> database)
    : store_(store), name_(std::move(name)), database_(std::move(database)) {
  ++store_.replacements_;
}

Store::Replacement::~Replacement() {
  --store_.replacements_;
  database_.reset();
  if (!is_named_) (void)store_.disk_.remove_tree(store_.path(name_));
  if (key_counts_) (void)store_.disk_.remove_tree(scratch_directory());
}

std::string Store::Replacement::scratch_directory() const {
  return store_.path(name_ + ".scratch");  // remove_leftovers() finds it by its prefix
}

Result<void> Store::Replacement::add(std::string_view key, std::string_view value) {
  if (key == kLevelKey) {
    View::Position position;
    position.feature_level = decode_feature_level(value).value_or(FeatureLevel{});
    allows_value_files_ = position.allows_value_files();
  }
  if (!is_version_key(key)) {
    batch_.Put(slice(key), slice(value));
  } else if (auto added = add_version(key, value); !added) {
    return added;
  }
  // With the values in files: each file stays open until a write has made it durable.
  added_bytes_ += key.size() + value.size();
  if (added_bytes_ < kReplacementBatchBytes) return {};
  return write(Durability::staged);
}

Result<void> Store::Replacement::add_version(std::string_view key, std::string_view record) {
  auto version = decode_version(record);
  if (!version || version->ref.is_set())
    return Error(Errc::corrupt_data, "the snapshot has a damaged record of a version");
  if (key_counts_ && key.starts_with(kCurrentTable))
    key_counts_->append(buckets_, version->of(key_of_current(key)));
  ValueLog& values = database_->values();
  if (!allows_value_files_ || version->value.size() < values.options().separate_bytes) {
    batch_.Put(slice(key), slice(record));
    return {};
  }
  // History is compacted soon, so it does not share files with the present versions.
  const auto age = version->superseded_by == 0 ? ValueLog::Age::old : ValueLog::Age::fresh;
  const auto ref = values.append(version->value, age);
  if (!ref) return ref.error();
  version->ref = *ref;
  std::string separated;
  encode(*version, separated);
  batch_.Put(slice(key), separated);
  return {};
}

Result<void> Store::Replacement::write(Durability durability) {
  added_bytes_ = 0;
  if (auto flushed = database_->values().flush(); !flushed) return flushed;
  return database_->write(batch_, durability);
}

/// Stores the key counts, and opens the database again with the options for serving.
Result<void> Store::Replacement::finish_import() {
  const auto position = read_position(*database_, store_.options_.newest_level);
  if (!position) return position.error();
  key_counts_->replace(std::exchange(buckets_, {}), true);
  key_counts_->store(position->revision, batch_);
  key_counts_.emplace();  // frees the memory
  if (auto written = write(Durability::synced); !written) return written;
  database_.reset();
  auto reopened = Database::open(store_.disk_, store_.path(name_), store_.options_.database);
  if (!reopened) return std::move(reopened).error();
  database_ = *std::move(reopened);
  return {};
}

Result<void> Store::Replacement::commit(std::uint64_t applied) {
  batch_.Put(slice(kAppliedKey), encode_number(applied));
  if (database_->values().has_files())
    batch_.Put(slice(kFormatKey), encode_number(kFormatWithValueFiles));
  if (auto written = write(Durability::synced); !written) return written;
  if (auto finished = key_counts_ ? finish_import() : Result<void>(); !finished) return finished;
  const auto position = read_position(*database_, store_.options_.newest_level);
  if (!position) return position.error();
  is_named_ = true;
  if (auto switched = store_.make_current(name_); !switched) return switched;

  const auto old = store_.view();
  old->database().on_close([&disk = store_.disk_, directory = old->database().directory()] {
    (void)disk.remove_tree(directory);  // what stays is removed at the next start
  });
  store_.name_ = name_;
  if (std::exchange(store_.options_.is_placeholder, false)) store_.remove_leftovers(name_);
  // Only a start can be refused. A running member must take the state of its cluster.
  return store_.use(std::move(database_), *position, kAnySize);
}

}  // namespace kvstore::mvcc
