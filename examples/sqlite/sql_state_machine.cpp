#include "sql_state_machine.hpp"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "raftkit/crc32c.hpp"

#include "client_sql.hpp"

namespace replicated_sql {

namespace {

using raftkit::Bytes;
using raftkit::Index;
using raftkit::Result;

constexpr int kOpenOrCreate = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE;

template <class T>
T or_throw(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().message());
  return std::move(result).value();
}

/// Returns the number that a file name starts with, or 0.
std::uint64_t number_of(std::string_view name) {
  std::uint64_t number = 0;
  std::from_chars(name.data(), name.data() + name.size(), number);
  return number;
}

std::optional<Index> stored_index(Connection& database) {
  if (database.execute("SELECT 1 FROM sqlite_master WHERE name = 'raftkit_state'").empty())
    return std::nullopt;
  return Index{std::stoull(database.execute("SELECT applied FROM raftkit_state").at(0).at(0))};
}

/// Durably gives a database the tables of this state machine, without any sessions.
void adopt(Connection& database, Index applied) {
  database.execute(
      "PRAGMA journal_mode = DELETE; PRAGMA synchronous = EXTRA; BEGIN;"
      "DROP TABLE IF EXISTS raftkit_state; DROP TABLE IF EXISTS raftkit_sessions;"
      "CREATE TABLE raftkit_state (applied INTEGER, sync_count INTEGER);"
      "CREATE TABLE raftkit_sessions (key BLOB PRIMARY KEY, value BLOB);"
      "INSERT INTO raftkit_state VALUES (" +
      to_string(applied) + ", 0); COMMIT");
}

void check_structure(Connection& database) {
  const std::string found = database.execute("PRAGMA integrity_check(1)").at(0).at(0);
  if (found != "ok") throw raftkit::StateDamaged(found);
}

/// Sums up the rows, one table per step. SQLite has no checksums, so only this finds a wrong value.
class TableDigest final : public raftkit::DigestSource {
 public:
  explicit TableDigest(const std::string& path)
      : reader_(path, SQLITE_OPEN_READONLY),
        queries_(reader_.execute(
            R"(BEGIN; SELECT printf('SELECT %Q, * FROM "%w"', name, name) FROM sqlite_master )"
            "WHERE type = 'table' AND name != 'raftkit_state'")) {}

  Result<std::optional<std::uint64_t>> step(std::size_t /*bytes*/) override {
    if (queries_.empty()) {
      check_structure(reader_);
      return std::optional(sum_);
    }
    reader_.for_each_row(queries_.back().at(0), {}, [this](const Row& row) {
      std::string text;
      for (const std::string& value : row)
        text += value + '\0';
      sum_ += raftkit::crc32c(std::as_bytes(std::span(text)));
    });
    queries_.pop_back();
    return std::optional<std::uint64_t>();
  }

 private:
  Connection reader_;
  std::vector<Row> queries_;
  std::uint64_t sum_ = 0;
};

void store_index(Connection& database, Index applied) {
  database.execute("UPDATE raftkit_state SET applied = " + to_string(applied));
}

}  // namespace

SqlStateMachine::SqlStateMachine(raftkit::storage::Disk& disk,
                                 std::string directory,
                                 bool is_first_start,
                                 std::shared_ptr<raftkit::ClusterClock> clock)
    : disk_(disk),
      directory_(std::move(directory)),
      snapshots_(or_throw(raftkit::storage::FileSnapshots::open(disk, directory_ + "/staging"))),
      clock_(std::move(clock)) {
  for (const std::string& name : or_throw(disk_.list(directory_))) {
    if (name.ends_with(".db")) number_ = std::max(number_, number_of(name));
  }
  if (is_first_start) {
    number_ = std::max<std::uint64_t>(number_, 1);
    Connection database(path_of(number_), kOpenOrCreate);
    if (!stored_index(database)) adopt(database, Index{0});
  }
  try {
    if (number_ == 0) throw raftkit::StateDamaged(directory_ + " has no database");
    open_database();
  } catch (const raftkit::StateDamaged& damage) {
    damage_.emplace(raftkit::Errc::damaged, damage.what());
  }
}

std::string SqlStateMachine::path_of(std::uint64_t number) const {
  return directory_ + "/" + std::to_string(number) + ".db";
}

void SqlStateMachine::open_database() {
  damage_.reset();
  // The new file's name must be durable before the file is modified or an older one is removed.
  or_throw(disk_.sync_directory(directory_));
  database_ = std::make_unique<Connection>(path_of(number_), SQLITE_OPEN_READWRITE);
  for (const std::string& name : or_throw(disk_.list(directory_))) {
    if (number_of(name) != 0 && number_of(name) != number_)
      or_throw(disk_.remove_tree(directory_ + "/" + name));
  }
  if (!stored_index(*database_))
    throw raftkit::StateDamaged(path_of(number_) + " has no table raftkit_state");
  // Commits are not synced, because raftkit applies its log again after a power loss.
  database_->execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL");
  disable_nondeterministic_functions(*database_);
  load_sessions();
}

void SqlStateMachine::load_sessions() {
  const auto records = database_->execute("SELECT key, value FROM raftkit_sessions ORDER BY key");
  or_throw(sessions_.load(or_throw(applied_index()), records));
}

Result<Index> SqlStateMachine::applied_index() {
  if (damage_) return *damage_;
  if (const auto index = stored_index(*database_)) return *index;
  return raftkit::Errc::damaged;
}

Result<std::unique_ptr<raftkit::DigestSource>> SqlStateMachine::capture_digest(
    const raftkit::SnapshotMeta& /*meta*/) {
  return std::make_unique<TableDigest>(path_of(number_));
}

void SqlStateMachine::apply(std::span<const raftkit::Command> commands,
                            raftkit::EntryId last,
                            std::span<Bytes> results) {
  std::size_t at = 0;
  try {
    for (; at < commands.size(); ++at)
      apply_one(commands[at], results[at]);
    if (commands.empty() || commands.back().id != last) store_index(*database_, last.index);
  } catch (const raftkit::DiskFull& full) {
    if (sqlite3_get_autocommit(database_->handle()) == 0) database_->execute("ROLLBACK");
    load_sessions();
    throw raftkit::DiskFull(full.what(), at);
  }
}

void SqlStateMachine::apply_one(const raftkit::Command& command, Bytes& result) {
  database_->execute("BEGIN");
  const auto records = sessions_.apply({&command, 1}, {&result, 1}, [this](const auto& inner) {
    return Bytes::copy_of(write(inner.payload.view()));
  });
  for (const auto& [key, value] : records) {
    if (value) {
      database_->execute("REPLACE INTO raftkit_sessions VALUES (?, ?)", {key, *value});
    } else {
      database_->execute("DELETE FROM raftkit_sessions WHERE key = ?", {key});
    }
  }
  store_index(*database_, command.id.index);
  database_->execute("COMMIT");
}

std::string SqlStateMachine::write(std::string_view sql) {
  try {
    return run_client_sql(*database_, sql, Access::write);
  } catch (const StatementError& error) {
    // A statement with OR ROLLBACK has already ended the transaction.
    if (sqlite3_get_autocommit(database_->handle()) == 0) database_->execute("ROLLBACK");
    database_->execute("BEGIN");
    return std::string("error ") + error.what();
  }
}

std::string SqlStateMachine::query(std::string_view sql) {
  try {
    return run_client_sql(*database_, sql, Access::read);
  } catch (const StatementError& error) {
    return std::string("error ") + error.what();
  }
}

void SqlStateMachine::async_sync(std::function<void(Result<Index>)> done) {
  // SQLite syncs its write-ahead log only for a commit that changes something.
  database_->execute("PRAGMA synchronous = FULL");
  database_->execute("UPDATE raftkit_state SET sync_count = sync_count + 1");
  database_->execute("PRAGMA synchronous = NORMAL");
  done(applied_index());
}

Result<std::unique_ptr<raftkit::SnapshotSource>> SqlStateMachine::capture(
    const raftkit::SnapshotMeta& meta) {
  // The first read fixes the version that the transaction sees.
  const auto reader = std::make_shared<Connection>(path_of(number_), SQLITE_OPEN_READONLY);
  reader->execute("BEGIN; SELECT applied FROM raftkit_state");
  return snapshots_.capture_lazily(meta, [reader](const std::string& path) -> Result<void> {
    check_structure(*reader);
    Connection copy(path, kOpenOrCreate);
    copy.execute("PRAGMA synchronous = OFF");
    copy.copy_from(*reader);
    return {};
  });
}

Result<std::unique_ptr<raftkit::SnapshotSink>> SqlStateMachine::restore(
    const raftkit::SnapshotMeta& meta) {
  return snapshots_.restore([this, index = meta.last.index](const std::string& path) {
    // Only a database from outside of raftkit lacks the snapshot's index.
    if (Connection received(path, SQLITE_OPEN_READWRITE); stored_index(received) != index)
      adopt(received, index);
    // The write-ahead log of a lost database may still be there.
    while (disk_.exists(path_of(number_ + 1) + "-wal"))
      ++number_;
    auto renamed = disk_.rename(path, path_of(++number_));
    if (renamed) open_database();
    return renamed;
  });
}

}  // namespace replicated_sql
