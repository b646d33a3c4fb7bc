#include "mvcc/compactor.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

#include <boost/asio/post.hpp>
#include <leveldb/write_batch.h>

#include "mvcc/lease_records.hpp"
#include "mvcc/records.hpp"

namespace kvstore::mvcc {

using raftkit::Errc;
using raftkit::Result;

namespace {

// Small enough that a client's write hardly waits behind it.
constexpr std::size_t kChangesPerBatch = 1000;
// Between two steps: so ten thousand changes a second go under any load.
constexpr std::chrono::milliseconds kLongestPause{100};
// How often the thread looks whether the readers of retired files are done.
constexpr std::chrono::seconds kRetiredFilesPoll{1};
// Watchers that are always behind must not keep the disk space for ever.
constexpr std::chrono::seconds kLongestPostponement{40};

}  // namespace

Compactor::Compactor(std::shared_ptr<Database> database, Options options)
    : database_(std::move(database)),
      options_(std::move(options)),
      // A deletion that fails here is tried again, and reported, in the round after the merge.
      reclaimer_(*database_, [this] { (void)repeat(options_.carry_out_deletions); }),
      value_collector_(*database_,
                       {.commit = options_.commit, .before_step = [this] { catch_up(); }},
                       is_stopping_),
      history_trimmer_(*database_,
                       {.commit = options_.commit, .before_step = [this] { catch_up(); }},
                       options_.position,
                       is_stopping_) {}

void Compactor::stop() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  pause_ends_.notify_all();
  boost::asio::post(pool_, [this] {
    collection_timer_.cancel();
    deletion_timer_.cancel();
  });
  pool_.join();
  stop_waiting();
}

void Compactor::start(std::int64_t revision) {
  const std::lock_guard lock(mutex_);
  wanted_ = std::max(wanted_, revision);
  has_more_to_do_ = true;
  if (is_running_ || is_stopping_) return;
  is_running_ = true;
  boost::asio::post(pool_, [this] { run(); });
}

void Compactor::wait(std::int64_t revision, Done done) {
  Result<void> outcome;
  {
    const std::lock_guard lock(mutex_);
    const bool is_done = reached_ >= revision && !is_running_;
    if (!is_done && !has_stopped_waiting_) {
      waiting_.emplace(revision, std::move(done));
      pause_ends_.notify_all();
      return;
    }
    if (!is_done) outcome = Errc::stopped;
  }
  done(outcome);
}

void Compactor::defragment(Done done) {
  {
    const std::lock_guard lock(mutex_);
    if (!has_stopped_waiting_) defragmenting_.push_back(std::exchange(done, nullptr));
  }
  pause_ends_.notify_all();
  done ? done(Errc::stopped) : start(0);
}

void Compactor::stop_waiting() {
  {
    const std::lock_guard lock(mutex_);
    has_stopped_waiting_ = true;
  }
  tell_all(Errc::stopped);
}

void Compactor::run() {
  bool has_more_to_do = true;
  while (has_more_to_do) {
    std::int64_t goal = 0;
    {
      const std::lock_guard lock(mutex_);
      goal = wanted_;
      has_more_to_do_ = false;
    }
    const Result<void> done = work(goal);
    // A snapshot replaces the database a moment before it stops this thread.
    if (is_stopping_ || (!done && done.error() == Errc::stopped)) return;
    if (!done) {
      pause_after(done.error());
      continue;
    }
    reach(goal);
    collect_values();
    merge_tables(goal);
    delete_retired_files();
    has_more_to_do = finish();
  }
}

Result<void> Compactor::repeat(const std::function<Result<bool>()>& take_step) {
  Result<bool> more = true;
  while (!is_stopping_ && more && *more) {
    reclaimer_.wait_while_busy(is_stopping_, kLongestPause);
    more = take_step();
  }
  return more ? Result<void>() : more.error();
}

Result<void> Compactor::work(std::int64_t revision) {
  // First: what they ended may be old enough to go.
  if (auto carried_out = repeat(options_.carry_out_deletions); !carried_out) return carried_out;
  if (auto removed = repeat([&] { return step(revision); }); !removed) return removed;
  const auto has_trimmed = history_trimmer_.remove_compacted();
  if (!has_trimmed) return has_trimmed.error();
  has_removed_ = has_removed_ || *has_trimmed;
  for (const char table : {kLeaseSumTable, kQuotaTable}) {
    if (auto forgotten = repeat([&] { return forget_sums(table, revision); }); !forgotten)
      return forgotten;
  }
  // Callers are told that it is gone, and a merge of tables drops only what LevelDB knows to be.
  return database_->drain();
}

/// Between the steps of a collection, which can take minutes. What fails here is tried again, and
/// reported, in the next round.
void Compactor::catch_up() {
  std::unique_lock lock(mutex_);
  const std::int64_t goal = wanted_;
  const bool is_behind = reached_ < goal;
  lock.unlock();
  if (!is_behind) {
    (void)repeat(options_.carry_out_deletions);
  } else if (work(goal) && !is_stopping_) {
    reach(goal);
  }
}

/// A failure does not hold up the other work: it may be due to one damaged value.
void Compactor::collect_values() {
  const Result<void> converted = history_trimmer_.maybe_convert();
  Result<void> collected = value_collector_.maybe_collect();
  if (!converted) collected = converted;
  if (collected || collected.error() == Errc::stopped || is_stopping_) return;
  options_.log->log(raftkit::LogLevel::warn,
                    "value_collection_failed",
                    "cannot free the disk space of old values, or convert the store's format",
                    {{"error", collected.error().message()}});
  if (converted && !value_collector_.is_requested()) return;
  collection_timer_.expires_after(options_.retry_after);
  collection_timer_.async_wait([this](boost::system::error_code cancelled) {
    if (!cancelled) start(0);
  });
}

void Compactor::delete_retired_files() {
  const bool has_value_files_left = database_->values().delete_retired();
  const bool has_history_files_left = database_->history_files().delete_retired();
  if ((!has_value_files_left && !has_history_files_left) || is_stopping_) return;
  deletion_timer_.expires_after(kRetiredFilesPoll);
  deletion_timer_.async_wait([this](boost::system::error_code cancelled) {
    if (!cancelled) delete_retired_files();
  });
}

/// What cannot be removed only takes space, and may be removed later: e.g. when files can be opened
/// again. A store that cannot be written stops the server at the next change.
void Compactor::pause_after(const raftkit::Error& failure) {
  options_.log->log(raftkit::LogLevel::warn,
                    "compaction_failed",
                    "cannot remove compacted history from the store; the member will retry",
                    {{"error", failure.message()}});
  tell_all(failure);
  std::unique_lock lock(mutex_);
  // A caller that waits for the outcome gets a new attempt at once.
  pause_ends_.wait_for(lock, options_.retry_after, [this] {
    return is_stopping_ || !waiting_.empty() || !defragmenting_.empty();
  });
}

void Compactor::reach(std::int64_t revision) {
  std::vector<Done> done;
  {
    const std::lock_guard lock(mutex_);
    reached_ = std::max(reached_, revision);
    done = take_waiting(revision);
  }
  for (const Done& each : done)
    each({});
}

void Compactor::merge_tables(std::int64_t revision) {
  if (std::exchange(has_removed_, false) && reclaimer_.take(revision)) is_merge_due_ = true;
  std::size_t asked = 0;  // callers who come later have it done again
  {
    const std::lock_guard lock(mutex_);
    asked = defragmenting_.size();
  }
  if (!is_merge_due_ && asked == 0) return;
  // This waits for the commit of the compaction to end, in which watchers postpone merges.
  options_.renew_view();
  if (maybe_postpone_merge()) return;
  is_merge_due_ = false;
  if (asked == 0) return reclaimer_.merge_tables(is_stopping_, options_.rewrite);
  const Result<void> trimmed = history_trimmer_.defragment();
  Result<void> collected = value_collector_.collect_all();
  if (!trimmed) collected = trimmed;
  reclaimer_.merge_all_tables(is_stopping_, options_.rewrite);
  if (is_stopping_) return;
  const Result<void> outcome = collected ? database_->drain() : collected;
  std::vector<Done> done;
  {
    const std::lock_guard lock(mutex_);
    const auto end = defragmenting_.begin() +
                     static_cast<std::ptrdiff_t>(std::min(asked, defragmenting_.size()));
    std::move(defragmenting_.begin(), end, std::back_inserter(done));
    defragmenting_.erase(defragmenting_.begin(), end);
  }
  for (const Done& each : done)
    each(outcome);
}

bool Compactor::maybe_postpone_merge() {
  const auto now = std::chrono::steady_clock::now();
  const auto since = postponed_since_.value_or(now);
  if (!database_->are_merges_postponed() || now - since >= kLongestPostponement) {
    postponed_since_.reset();
    return false;
  }
  postponed_since_ = since;
  merge_timer_.expires_after(kLongestPause);
  merge_timer_.async_wait([this](boost::system::error_code replaced) {
    if (!replaced) start(0);
  });
  return true;
}

bool Compactor::finish() {
  std::vector<Done> done;
  bool has_more_to_do = false;
  {
    const std::lock_guard lock(mutex_);
    is_running_ = has_more_to_do = has_more_to_do_;
    done = take_waiting(reached_);
  }
  for (const Done& each : done)
    each({});
  return has_more_to_do;
}

std::vector<Compactor::Done> Compactor::take_waiting(std::int64_t revision) {
  std::vector<Done> done;
  const auto end = waiting_.upper_bound(revision);
  for (auto waiter = waiting_.begin(); waiter != end; ++waiter)
    done.push_back(std::move(waiter->second));
  waiting_.erase(waiting_.begin(), end);
  return done;
}

void Compactor::tell_all(const raftkit::Error& why) {
  std::multimap<std::int64_t, Done> waiting;
  std::vector<Done> defragmenting;
  {
    const std::lock_guard lock(mutex_);
    waiting.swap(waiting_);
    defragmenting.swap(defragmenting_);
  }
  for (const auto& [revision, done] : waiting)
    done(why);
  for (const Done& done : defragmenting)
    done(why);
}

// Watchers may begin at the compacted revision: its own changes stay until the next compaction,
// without what they superseded.
Result<bool> Compactor::step(std::int64_t revision) {
  if (revision > goal_) {
    next_ = std::min(next_, change_key(goal_, 0));
    goal_ = revision;
  }
  leveldb::ReadOptions options;
  options.fill_cache = false;
  const std::unique_ptr<leveldb::Iterator> changes(database_->db().NewIterator(options));
  leveldb::WriteBatch batch;
  std::size_t count = 0;
  std::string next;
  std::string record;
  const bool has_value_files = database_->values().has_files();
  changes->Seek(std::max(next_, change_key(0, 0)));
  for (; changes->Valid() && count < kChangesPerBatch; changes->Next(), ++count) {
    const auto main = main_of_change(view(changes->key()));
    if (!main || *main > revision) break;
    auto change = decode_change(view(changes->value()));
    if (!change) return database_->corruption("the record of a change is damaged");
    const auto previous = std::exchange(change->previous, 0);
    if (previous != 0) {
      const std::string superseded = history_key(change->key, previous);
      if (auto released = has_value_files ? release_value(superseded) : Result<void>(); !released)
        return released.error();
      batch.Delete(superseded);
    }
    if (*main < revision) {
      batch.Delete(changes->key());
    } else if (previous != 0) {
      encode(*change, record);
      batch.Put(changes->key(), record);
    }
    next = changes->key().ToString() + '\0';
  }
  if (!changes->status().ok()) return database_->error(changes->status());
  if (count == 0) return false;
  if (auto written = database_->write(batch, Database::Durability::staged); !written) {
    return written.error();
  }
  next_ = std::move(next);
  has_removed_ = true;
  return count == kChangesPerBatch;
}

Result<void> Compactor::release_value(const std::string& history_record) {
  const auto stored = database_->get(history_record, nullptr);
  if (!stored) return stored.error();
  if (const auto version = *stored ? decode_version(**stored) : std::nullopt)
    database_->values().add_garbage(version->ref.size);
  return {};
}

/// As step(): all but the one that holds for `revision`.
Result<bool> Compactor::forget_sums(char table, std::int64_t revision) {
  leveldb::ReadOptions options;
  options.fill_cache = false;
  const std::unique_ptr<leveldb::Iterator> sums(database_->db().NewIterator(options));
  leveldb::WriteBatch batch;
  std::size_t count = 0;
  sums->Seek(table + encode_number(~static_cast<std::uint64_t>(revision)));
  if (sums->Valid()) sums->Next();
  for (; sums->Valid() && count < kChangesPerBatch; sums->Next(), ++count) {
    if (sums->key()[0] != table) break;
    batch.Delete(sums->key());
  }
  if (!sums->status().ok()) return database_->error(sums->status());
  if (count == 0) return false;
  if (auto written = database_->write(batch, Database::Durability::staged); !written) {
    return written.error();
  }
  return count == kChangesPerBatch;
}

}  // namespace kvstore::mvcc
