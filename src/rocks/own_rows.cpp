// docs/storage-format.md describes the rows.
#include "rocks/own_rows.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include "raftkit/detail/endian.hpp"
#include "raftkit/detail/text.hpp"

namespace raftkit::rocks {

namespace {

constexpr const char* kAppliedKey = "applied";
constexpr char kJournalMark = '*';
constexpr char kMarkOfFormat2 = '+';  // Each row of its journal is one note.
constexpr std::string_view kJournalPrefix = "journal";
constexpr const char* kAfterJournal = "k";
constexpr const char* kAfterSessions = "t";
constexpr std::size_t kIndexBytes = 8;

/// A start reads the whole journal. A fold writes at most two rows for each unanswered command, so
/// it must be much rarer than a session has such commands.
constexpr std::size_t kMostJournalBytes = std::size_t{1} << 20;
constexpr std::size_t kBytesPerNote = 96;

class JournalKey {
 public:
  explicit JournalKey(Index index) {
    std::ranges::copy(kJournalPrefix, bytes_.begin());
    store_big_endian(std::span(bytes_).last(kIndexBytes), index.value);
  }

  [[nodiscard]] static Index index_of(const rocksdb::Slice& key) {
    if (key.size() < kJournalPrefix.size() + kIndexBytes) return {};
    return Index{load_big_endian<std::uint64_t>(key.ToStringView(), kJournalPrefix.size())};
  }
  [[nodiscard]] rocksdb::Slice slice() const { return {bytes_.data(), bytes_.size()}; }

 private:
  std::array<char, kJournalPrefix.size() + kIndexBytes> bytes_{};
};

/// The state of the last fold.
struct Base {
  Index index;
  bool has_journal = false;
  bool has_format_2 = false;
};

rocksdb::ReadOptions reading(rocksdb::ReadTier tier) {
  rocksdb::ReadOptions options;
  options.read_tier = tier;
  return options;
}

Result<Base> read_base(const OpenDatabase& database,
                       rocksdb::ReadTier tier = rocksdb::kReadAllTier) {
  std::string text;
  const auto status = database.db->Get(reading(tier), database.own(), kAppliedKey, &text);
  if (status.IsNotFound()) return Base();
  if (auto found = result_of(status); !found) return std::move(found).error();
  Base base{.index = {}, .has_format_2 = text.ends_with(kMarkOfFormat2)};
  base.has_journal = base.has_format_2 || text.ends_with(kJournalMark);
  if (base.has_journal) text.pop_back();
  base.index.value = parse_number<std::uint64_t>(text).value_or(0);
  if (text == to_string(base.index)) return base;
  return Error(
      Errc::not_supported,
      database.directory() + " was written by a newer version of raftkit; run that version");
}

std::unique_ptr<rocksdb::Iterator> rows_of(const OpenDatabase& database) {
  return std::unique_ptr<rocksdb::Iterator>(database.db->NewIterator({}, database.own()));
}

bool is_in_journal(const rocksdb::Iterator& rows) {
  return rows.Valid() && rows.key().starts_with(kJournalPrefix);
}

/// A failed read comes first, because it makes the rows look incomplete.
Result<void> outcome_of(const rocksdb::Iterator& rows, const Result<void>& loaded) {
  if (!rows.status().ok()) return result_of(rows.status());
  if (!loaded && loaded.error() == Errc::corrupt_data)
    return Error(Errc::damaged, loaded.error().message());
  return loaded;
}

Error missing_journal(const OpenDatabase& database) {
  return {Errc::corrupt_data, database.directory() + " has lost the journal of its sessions"};
}

}  // namespace

// --- reading

Result<Position> OwnRows::position_in(const OpenDatabase& database) {
  const auto base = read_base(database);
  if (!base) return base.error();
  if (!base->has_journal) return Position{base->index};
  const auto rows = rows_of(database);
  rows->SeekForPrev(kAfterJournal);
  if (is_in_journal(*rows)) return Position{JournalKey::index_of(rows->key()), false};
  return outcome_of(*rows, missing_journal(database)).error();
}

/// RocksDB's iterators cannot leave the memtables out, so this asks for single rows.
Result<Position> OwnRows::durable_in(const OpenDatabase& database,
                                     std::span<const Position> candidates) {
  const auto base = read_base(database, rocksdb::kPersistedTier);
  if (!base) return base.error();
  for (std::size_t left = candidates.size(); left > 0; --left) {
    const Position candidate = candidates[left - 1];
    if (candidate.index <= base->index) break;
    std::string note;
    const auto status = database.db->Get(reading(rocksdb::kPersistedTier),
                                         database.own(),
                                         JournalKey(candidate.index).slice(),
                                         &note);
    if (status.ok()) return Position{candidate.index, false};
    if (!status.IsNotFound()) return result_of(status).error();
  }
  return Position{base->index};
}

Result<bool> OwnRows::files_end_at(const OpenDatabase& database, Index index) {
  const auto base = read_base(database, rocksdb::kPersistedTier);
  if (!base) return base.error();
  return base->index == index && !base->has_journal;
}

Result<void> OwnRows::load(const OpenDatabase& database) {
  const auto base = read_base(database);
  if (!base) return base.error();
  is_in_step_ = false;
  const auto rows = rows_of(database);
  rows->Seek(kSessionPrefix);
  auto loaded = sessions_.load(base->index, [&]() -> StoredSessions::Next::result_type {
    if (!rows->Valid()) return std::nullopt;
    std::pair record(rows->key().ToString().substr(1), rows->value().ToString());
    rows->Next();
    return record;
  });
  position_ = {base->index};
  journal_bytes_ = 0;
  notes_ = {};
  if (loaded && base->has_journal && rows->status().ok()) {
    for (rows->Seek(kJournalPrefix); loaded && is_in_journal(*rows); rows->Next()) {
      position_ = {JournalKey::index_of(rows->key()), false};
      const std::string_view row = rows->value().ToStringView();
      if (row.empty()) continue;
      loaded =
          base->has_format_2 ? sessions_.repeat(position_.index, Bytes::copy_of(row)) : repeat(row);
    }
    // Two formats must not meet in one journal, so the next write is a fold.
    if (base->has_format_2) journal_bytes_ = kMostJournalBytes;
    if (position_.is_folded) loaded = missing_journal(database);
    tell_clock();
  }
  loaded = outcome_of(*rows, loaded);
  is_in_step_ = loaded.has_value();
  return loaded;
}

Result<void> OwnRows::repeat(std::string_view notes) {
  base::ProtoReader reader(notes);
  Index index;
  while (const auto field = reader.next()) {
    if (*field == 1) {
      index = Index{reader.number()};
      continue;
    }
    journal_bytes_ += reader.text().size() + kBytesPerNote;
    if (auto done = sessions_.repeat(index, Bytes::copy_of(reader.text())); !done) return done;
  }
  if (reader.failed()) return Error(Errc::corrupt_data, "a row of the journal is malformed");
  return {};
}

// --- writing

OwnRows::Applied OwnRows::apply(const Command& command,
                                const sessions::StoredTable::CarryOut& carry_out) {
  is_in_step_ = false;
  return sessions_.apply(command, carry_out);
}

/// A large answer would be written twice, so it begins no journal.
void OwnRows::note(Index index, Applied request) {
  constexpr std::size_t large_answer_bytes = 1'024;
  if (journal_bytes_ == 0 && request.answer.size() > large_answer_bytes)
    journal_bytes_ = kMostJournalBytes;
  if (!is_fold_due()) {
    const Bytes note = sessions::StoredTable::note_of(std::move(request));
    notes_.always_varint(1, index.value);
    notes_.always_text(2, note.view());
    journal_bytes_ += note.size() + kBytesPerNote;
  }
  is_in_step_ = true;
}

bool OwnRows::is_fold_due() const {
  return journal_bytes_ >= kMostJournalBytes;
}

/// A command that is under way has changed the sessions, which a fold must not store. But the write
/// before it was a fold if one was due, and without sessions no command changes them.
Result<Position> OwnRows::complete(const OpenDatabase& database,
                                   rocksdb::WriteBatch& batch,
                                   Index index) {
  const std::string& notes = notes_.bytes();
  if (is_fold_due() || (position_.is_folded && notes.empty())) return fold(database, batch, index);
  if (notes.empty()) journal_bytes_ += kBytesPerNote;
  auto status = batch.Put(database.own(), JournalKey(index).slice(), notes);
  if (status.ok() && position_.is_folded)
    status = batch.Put(database.own(), kAppliedKey, to_string(position_.index) + kJournalMark);
  if (!status.ok()) return result_of(status).error();
  return Position{index, false};
}

Result<Position> OwnRows::fold(const OpenDatabase& database,
                               rocksdb::WriteBatch& batch,
                               Index index) const {
  auto status = batch.Put(database.own(), kAppliedKey, to_string(index));
  // No range may begin at a row's key, because the two would share the memtable's hint.
  if (status.ok() && !position_.is_folded)
    status = batch.DeleteRange(database.own(), kJournalPrefix, kAfterJournal);
  for (const auto& [key, value] : sessions_.changes()) {
    if (!status.ok()) break;
    status = value ? batch.Put(database.own(), kSessionPrefix + key, *value)
                   : batch.Delete(database.own(), kSessionPrefix + key);
  }
  if (!status.ok()) return result_of(status).error();
  return Position{index};
}

void OwnRows::on_written(Position position) {
  position_ = position;
  constexpr std::size_t most_kept_bytes = 4'096;
  std::string memory = notes_.take();
  notes_ =
      base::ProtoWriter(memory.capacity() > most_kept_bytes ? std::string() : std::move(memory));
  if (!position.is_folded) return;
  journal_bytes_ = 0;
  sessions_.on_stored();
}

Result<void> OwnRows::renumber(const OpenDatabase& database, Index index) {
  const auto found = position_in(database);
  if (!found) return found.error();
  if (*found == Position{index}) return {};
  OwnRows rows(nullptr);
  if (auto loaded = found->is_folded ? Result<void>() : rows.load(database); !loaded) return loaded;
  rocksdb::WriteBatch batch;
  if (const auto folded = rows.fold(database, batch, index); !folded) return folded.error();
  // A session's ID is an index, so the new log would give out those of another cluster again.
  // The first record stays, because stored deadlines count from its time.
  if (found->index > index) {
    const std::string after_time = kSessionPrefix + std::string(kIndexBytes + 1, '\0');
    const auto status = batch.DeleteRange(database.own(), after_time, kAfterSessions);
    if (!status.ok()) return result_of(status);
  }
  return database.write(batch);
}

}  // namespace raftkit::rocks
