// A SQLite database as an on-disk state machine with client sessions.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "raftkit/disk.hpp"
#include "raftkit/file_snapshot.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/stored_sessions.hpp"

#include "connection.hpp"

namespace replicated_sql {

/// A command is SQL, and runs as one transaction. Its result is "ok ROWS" or "error REASON".
///
/// The database is the file NUMBER.db with the highest number. A restored snapshot gets the next
/// number. So one rename replaces the state, the new file never meets the old file's write-ahead
/// log, and a snapshot that is being sent can still read the old file.
///
/// Local failures are thrown, which stops the member. For a corrupt or missing database, the node
/// fetches that of another member instead. Owner: the node's apply worker.
class SqlStateMachine final : public raftkit::StateMachine {
 public:
  SqlStateMachine(raftkit::storage::Disk& disk,
                  std::string directory,
                  bool is_first_start,
                  std::shared_ptr<raftkit::ClusterClock> clock);

  [[nodiscard]] raftkit::StateMachineKind kind() const override {
    return raftkit::StateMachineKind::on_disk;
  }
  [[nodiscard]] bool has_file_snapshots() const override { return true; }
  raftkit::Result<raftkit::Index> applied_index() override;
  void apply(std::span<const raftkit::Command> commands,
             raftkit::EntryId last,
             std::span<raftkit::Bytes> results) override;
  void async_sync(std::function<void(raftkit::Result<raftkit::Index>)> done) override;
  [[nodiscard]] std::shared_ptr<raftkit::ClusterClock> clock_of_sessions() const override {
    return clock_;
  }
  [[nodiscard]] bool survives_full_disk() const override { return true; }
  raftkit::Result<std::unique_ptr<raftkit::SnapshotSource>> capture(
      const raftkit::SnapshotMeta& meta) override;
  raftkit::Result<std::unique_ptr<raftkit::SnapshotSink>> restore(
      const raftkit::SnapshotMeta& meta) override;

  [[nodiscard]] std::uint32_t digest_version() const override { return 1; }
  raftkit::Result<std::unique_ptr<raftkit::DigestSource>> capture_digest(
      const raftkit::SnapshotMeta& meta) override;

  /// Runs SQL that changes nothing. Returns "ok ROWS" or "error REASON".
  [[nodiscard]] std::string query(std::string_view sql);

 private:
  [[nodiscard]] std::string path_of(std::uint64_t number) const;
  void open_database();
  void load_sessions();
  void apply_one(const raftkit::Command& command, raftkit::Bytes& result);
  [[nodiscard]] std::string write(std::string_view sql);

  raftkit::storage::Disk& disk_;
  std::string directory_;
  raftkit::storage::FileSnapshots snapshots_;
  std::shared_ptr<raftkit::ClusterClock> clock_;
  raftkit::StoredSessions sessions_{clock_};
  std::uint64_t number_ = 0;
  std::unique_ptr<Connection> database_;
  std::optional<raftkit::Error> damage_;  // why the database could not be opened
};

}  // namespace replicated_sql
