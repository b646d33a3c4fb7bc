// The rows of raftkit's own column family: the applied index, the sessions and their journal.
#pragma once

#include <compare>
#include <cstddef>
#include <memory>
#include <span>

#include "base/protobuf_wire.hpp"
#include "rocks/open_database.hpp"
#include "sessions/stored_table.hpp"

namespace raftkit::rocks {

/// The keys of the sessions sort after all others in raftkit's family.
inline constexpr const char* kSessionPrefix = "s";

/// Orders the writes of a database. A fold can follow a command without raising the index.
struct Position {
  Index index;
  bool is_folded = true;

  // NOLINTNEXTLINE(readability-implicit-bool-conversion): the compiler's comparison of is_folded
  friend auto operator<=>(const Position&, const Position&) = default;
};

/// RocksDB may flush after any write, so each write must also bring the index and the
/// sessions up to date. That would take two rows per command. Instead, a write appends one row to a
/// *journal*. From time to time, a *fold* replaces the journal with its net effect. A folded
/// database has the format of raftkit 0.6.0. Owner: the state machine's thread.
class OwnRows {
 public:
  using Applied = sessions::StoredTable::Applied;

  explicit OwnRows(std::shared_ptr<ClusterClock> clock) : sessions_(std::move(clock)) {}

  /// Returns the position of the last write.
  [[nodiscard]] static Result<Position> position_in(const OpenDatabase& database);
  /// Returns a position that would survive a power cut, and is at least as high as each of the
  /// ascending `candidates` that would.
  [[nodiscard]] static Result<Position> durable_in(const OpenDatabase& database,
                                                   std::span<const Position> candidates);
  /// Returns whether the files hold a folded state at `index`, and nothing later.
  [[nodiscard]] static Result<bool> files_end_at(const OpenDatabase& database, Index index);
  /// Gives a database that comes from elsewhere another index, and leaves it folded.
  [[nodiscard]] static Result<void> renumber(const OpenDatabase& database, Index index);

  [[nodiscard]] Result<void> load(const OpenDatabase& database);
  [[nodiscard]] Position position() const { return position_; }
  /// Returns false from apply() until note() or load(), and so after an exception.
  [[nodiscard]] bool is_in_step() const { return is_in_step_; }
  /// Returns the records of the sessions that only the journal has.
  [[nodiscard]] SessionRecords unfolded() const { return sessions_.changes(); }
  [[nodiscard]] Applied apply(const Command& command,
                              const sessions::StoredTable::CarryOut& carry_out);
  void tell_clock() const { sessions_.tell_clock(); }
  [[nodiscard]] std::uint64_t cluster_time() const { return sessions_.cluster_time(); }

  /// The request at `index` is part of the next write.
  void note(Index index, Applied request);
  /// Returns whether the next write must follow before another apply().
  [[nodiscard]] bool is_fold_due() const;
  /// The writes of the noted requests are lost, so load() must follow.
  void lose_step() { is_in_step_ = false; }

  /// Adds a row of the journal or a fold to the writes of the entries up to `index`. on_written()
  /// must get the result.
  [[nodiscard]] Result<Position> complete(const OpenDatabase& database,
                                          rocksdb::WriteBatch& batch,
                                          Index index);
  [[nodiscard]] Result<Position> fold(const OpenDatabase& database,
                                      rocksdb::WriteBatch& batch,
                                      Index index) const;
  void on_written(Position position);

 private:
  [[nodiscard]] Result<void> repeat(std::string_view notes);

  sessions::StoredTable sessions_;
  base::ProtoWriter notes_;  // for the next row
  Position position_;
  std::size_t journal_bytes_ = 0;
  bool is_in_step_ = true;
};

}  // namespace raftkit::rocks
