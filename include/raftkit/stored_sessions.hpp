// Client sessions for an on-disk state machine, which persists them in its own store.
//
// Tier: extend.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <ranges>
#include <span>
#include <string>
#include <utility>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"
#include "raftkit/sessions.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/types.hpp"

namespace raftkit {

/// The records that the state machine must write, by key. A key without a value must be deleted.
/// Keys are binary and at most 16 bytes long.
using SessionRecords = std::map<std::string, std::optional<std::string>>;

/// The counterpart of SessionStateMachine for an on-disk state machine. Clients have sessions, and
/// each command in a session is applied once. Every command that a member proposes must be a
/// SessionRequest. The state machine calls apply() from its own apply(). It writes the returned
/// records in the same atomic batch as the commands' effects and the applied index:
///
///     void apply(std::span<const Command> commands, EntryId last,
///                std::span<Bytes> results) override {
///       leveldb::WriteBatch batch;
///       const auto records = sessions_.apply(commands, results, [&](const Command& command) {
///         return carry_out(command, batch);  // sees what earlier commands did; gives the answer
///       });
///       for (const auto& [key, value] : records)
///         value ? batch.Put("session/" + key, *value) : batch.Delete("session/" + key);
///       batch.Put("applied", to_string(last.index));
///       ...
///     }
///
/// The answers, and which commands are applied, do not depend on batch boundaries or on restarts.
/// The records are part of the state, so a snapshot must include them. Owner: the same as the state
/// machine's.
class StoredSessions {
 public:
  /// Makes an empty table of sessions. `clock` is this replica's own, which the state machine also
  /// returns from clock_of_sessions(). If it is null, the proposers' stamps count.
  explicit StoredSessions(std::shared_ptr<ClusterClock> clock);
  /// Takes over the sessions of another object.
  StoredSessions(StoredSessions&&) noexcept;
  /// Replaces the sessions with those of another object.
  StoredSessions& operator=(StoredSessions&&) noexcept;
  StoredSessions(const StoredSessions&) = delete;
  StoredSessions& operator=(const StoredSessions&) = delete;
  /// Frees the sessions in memory, and leaves the stored records alone.
  ~StoredSessions();

  /// A callback that returns the next record in ascending key order, or nullopt after the last one.
  using Next = std::function<std::optional<std::pair<std::string, std::string>>()>;

  /// Replaces the sessions in memory with the stored records. Call it before the first apply() and
  /// after restoring a snapshot. `applied` is the state machine's applied index. Errors:
  /// - corrupt_data: a record is missing, is damaged or contradicts another one.
  /// - not_supported: a newer version wrote the records.
  [[nodiscard]] Result<void> load(Index applied, const Next& next);

  /// Replaces the sessions in memory with the rows of a query, in ascending key order. `row[0]` is
  /// a key, and `row[1]` its value. The errors are those of the overload that takes a callback.
  template <std::ranges::forward_range Rows>
  [[nodiscard]] Result<void> load(Index applied, const Rows& rows) {
    auto next = std::ranges::begin(rows);
    return load(applied, [&]() -> Next::result_type {
      if (next == std::ranges::end(rows)) return std::nullopt;
      const auto& row = *next++;
      return std::pair<std::string, std::string>(row[0], row[1]);
    });
  }

  /// Calls `carry_out`, in order, for each command that must be applied, and fills in `results`.
  /// Returns the records to write. Passes on exceptions from `carry_out`, and throws
  /// std::runtime_error if a newer version wrote a request. Either exception must stop the node.
  [[nodiscard]] SessionRecords apply(std::span<const Command> commands,
                                     std::span<Bytes> results,
                                     const std::function<Bytes(const Command&)>& carry_out);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace raftkit
