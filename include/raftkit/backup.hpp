// Backups: the state of a state machine in one checksummed file, and seeds that are made from it.
//
// write_backup(), verify_backup() and open_backup() are in raftkit::wal, and so in
// raftkit::storage. Everything else needs raftkit::assembly.
//
// Tier: extend.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "raftkit/disk.hpp"
#include "raftkit/result.hpp"
#include "raftkit/seed.hpp"
#include "raftkit/snapshot.hpp"

namespace raftkit {

class Node;

/// The description of a backup file.
struct BackupInfo {
  /// The last entry that the backup includes, and the membership at that entry.
  SnapshotMeta meta;
  /// The size of the state machine's data.
  std::uint64_t content_bytes = 0;
};

/// How far the writing or reading of a backup has come.
struct BackupProgress {
  /// The number of bytes that have been written or read.
  std::uint64_t done_bytes = 0;
  /// The number of bytes to read in all. It has no value while a backup is written.
  std::optional<std::uint64_t> total_bytes = {};
};

/// The options for writing or reading a backup.
struct BackupOptions {
  /// The file system to use. If it is null, that of the operating system is used.
  storage::Disk* disk = nullptr;
  /// Called after each piece of at most 256 KiB, on the thread that reads or writes the file.
  std::function<void(const BackupProgress&)> progress = {};
  /// Lets a member without a quorum save what it has applied, which may lack acknowledged commands.
  bool may_be_stale = false;
  /// Lets Service::backup_cluster() save each group at its own instant, without a pause. The backup
  /// may then have a command of one group, but lack its cause in another.
  bool may_be_torn = false;
};

/// Writes all of `source` to PATH.tmp, and renames that file to `path` when it is complete and
/// durable. If anything fails before that, a file at `path` is unchanged. Blocks, and uses less
/// than 1 MiB of memory.
///
/// Errors:
/// - not_found: The directory does not exist.
/// - already_locked: Another backup is being written to `path`.
/// - out_of_space: The disk is full.
/// - io_error: The operating system has refused a file operation.
/// - state_machine_failed: `source` has thrown.
/// - Those of `source`.
[[nodiscard]] Result<BackupInfo> write_backup(SnapshotSource& source,
                                              const std::string& path,
                                              const BackupOptions& options = {});

/// Reads a whole backup file and checks every checksum.
///
/// Errors:
/// - not_found: The file does not exist.
/// - io_error: The file cannot be read.
/// - corrupt_data: The file is damaged, truncated or not a backup.
[[nodiscard]] Result<BackupInfo> verify_backup(const std::string& path,
                                               const BackupOptions& options = {});

/// Opens the content of a backup. The source returns no byte that it has not checked.
/// Errors, from here or from the source: as verify_backup().
[[nodiscard]] Result<std::unique_ptr<SnapshotSource>> open_backup(
    const std::string& path, const BackupOptions& options = {});

/// Opens data in the format that StateMachine::restore() reads.
using SourceFactory = std::function<Result<std::unique_ptr<SnapshotSource>>()>;

/// Returns a seed that passes the content of a source to StateMachine::restore(). Its digest is the
/// SHA-256 of the content, so every initial member needs the same bytes. The log continues after
/// the source's `meta().last`. If that is left empty, it continues after the default of Seed::last.
/// Of the source's membership, only the level is used.
[[nodiscard]] SeedFactory seed_from_source(SourceFactory open);

/// Returns a seed that restores a backup file, by the rules of seed_from_source(). The file is
/// verified before the state machine sees any of it. The file is opened only if the seed is needed.
[[nodiscard]] SeedFactory seed_from_backup(std::string path, BackupOptions options = {});

/// A backup that async_backup() has started. The destructor cancels it and waits for its thread, so
/// destroy it before the node and the state machine, and not inside its own handler.
class BackupTask {
 public:
  BackupTask() = default;
  BackupTask(const BackupTask&) = delete;
  BackupTask(BackupTask&&) = delete;
  BackupTask& operator=(const BackupTask&) = delete;
  BackupTask& operator=(BackupTask&&) = delete;
  virtual ~BackupTask() = default;
};

/// A callback that receives the result of async_backup().
using BackupHandler = std::function<void(Result<BackupInfo>)>;

/// Captures the state after a linearizable read, so that it has every acknowledged command. It then
/// writes it with write_backup() on a new thread, while the node continues to serve. `done` is
/// called once, on that thread, and must not throw.
///
/// Errors:
/// - stopped: The task was destroyed.
/// - no_leader, timed_out: The node reaches no quorum, or lags. See BackupOptions::may_be_stale.
/// - unavailable: The node has not applied any entry yet.
/// - overloaded: No thread could be started. `done` then runs inside this function, which returns
///   null.
/// - Those of Node::async_capture() and write_backup().
///
/// Threads: any.
[[nodiscard]] std::unique_ptr<BackupTask> async_backup(Node& node,
                                                       std::string path,
                                                       BackupOptions options,
                                                       const BackupHandler& done);

}  // namespace raftkit
