// The sessions of an on-disk state machine, and the records that its store still lacks.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "raftkit/stored_sessions.hpp"

#include "sessions/table.hpp"

namespace raftkit::sessions {

/// A store can take changes() after each batch, as StoredSessions does. Or it keeps a short note of
/// each request for a while, and repeats the notes after a restart. The records are the same either
/// way. Owner: the state machine's.
class StoredTable : private SessionTable::Observer {
 public:
  using CarryOut = std::function<Bytes(const Command&)>;
  struct Applied {
    Bytes answer;
    std::optional<StampedSessionRequest> request;  ///< empty if it was malformed
  };

  /// `clock` may be null.
  explicit StoredTable(std::shared_ptr<ClusterClock> clock);

  /// Works as StoredSessions::load() does.
  [[nodiscard]] Result<void> load(Index applied, const StoredSessions::Next& next);
  [[nodiscard]] Applied apply(const Command& entry, const CarryOut& carry_out);
  /// Passes the cluster time of the sessions on to the clock.
  void tell_clock() const;
  [[nodiscard]] std::uint64_t cluster_time() const { return table_.cluster_time(); }

  /// Returns the request with the answer in place of its command. It is never empty.
  [[nodiscard]] static Bytes note_of(Applied applied);
  /// Changes the sessions as the request at `index` did. Errors: corrupt_data.
  [[nodiscard]] Result<void> repeat(Index index, const Bytes& note);

  /// Returns what has changed since load() or on_stored().
  [[nodiscard]] SessionRecords changes() const;
  void on_stored();

 private:
  /// The sequence numbers of one session's answers that have come and gone.
  struct Answers {
    std::vector<std::uint64_t> kept;
    std::vector<std::uint64_t> forgotten;
  };

  void on_use(SessionId session) override { changed_.try_emplace(session); }
  void on_keep(SessionId session, const SessionTable::Kept& kept) override {
    changed_[session].kept.push_back(kept.sequence);
  }
  void on_forget(SessionId session, std::uint64_t sequence) override {
    changed_[session].forgotten.push_back(sequence);
  }
  void on_end(SessionId session) override { changed_.try_emplace(session); }

  void replace(SessionTable table);
  /// Carries out the application's part of `entry`.
  [[nodiscard]] Bytes unwrapped(const Command& entry,
                                const Bytes& payload,
                                const CarryOut& carry_out) const;
  Bytes take(const PlainCommand& plain, const Command& entry, const CarryOut& carry_out);
  Bytes take(const OpenSession& open, const Command& entry, const CarryOut& carry_out);
  Bytes take(const SessionCommand& command, const Command& entry, const CarryOut& carry_out);
  Bytes take(const KeepSessionAlive& alive, const Command& entry, const CarryOut& carry_out);
  Bytes take(const CloseSession& close, const Command& entry, const CarryOut& carry_out);

  std::shared_ptr<ClusterClock> clock_;
  SessionTable table_;
  std::map<SessionId, Answers> changed_;
  bool has_new_requests_ = false;
  std::optional<std::uint64_t> stored_time_;
};

}  // namespace raftkit::sessions
