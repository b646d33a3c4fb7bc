// Snapshots of a file or a directory tree, such as a SQLite database or a RocksDB checkpoint.
//
// A snapshot holds the names and contents of files and directories, but no owners, permissions or
// times, so the same content always gives the same bytes. Symbolic links are followed. A snapshot
// has at most 100,000 files and directories, with relative paths of at most 1,024 bytes. Only the
// paths are kept in memory. docs/storage-format.md specifies the format.
//
// Tier: extend.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "raftkit/disk.hpp"
#include "raftkit/result.hpp"
#include "raftkit/snapshot.hpp"

namespace raftkit::storage {

/// Makes the sources and sinks for StateMachine::capture() and restore(), and removes their
/// temporary files. A state machine that uses it should return true from has_file_snapshots().
///
/// Owner: one thread at a time. The sources and sinks may outlive this object, but not the disk.
class FileSnapshots {
 public:
  /// A callback of the state machine. An exception counts as state_machine_failed.
  using Callback = std::function<Result<void>(const std::string& path)>;

  /// Keeps the temporary files in `directory`, which it creates if necessary. It takes the names
  /// `raftkit-staging-N` there, removes what a crash has left of them, and touches nothing else.
  /// Choose the state machine's directory or one inside it, so that files can be renamed from it.
  /// Errors: those of Disk.
  [[nodiscard]] static Result<FileSnapshots> open(Disk& disk, std::string directory);

  /// Opens the snapshots of a state that is a whole directory, which no rename can replace. It
  /// works as open() does, and also enables current() and make_current(). In `home`, it takes the
  /// names `staging` and `state-N`, and removes what a crash has left of them.
  [[nodiscard]] static Result<FileSnapshots> open_directory(Disk& disk, const std::string& home);

  FileSnapshots(FileSnapshots&&) noexcept = default;
  FileSnapshots& operator=(FileSnapshots&&) noexcept = default;
  FileSnapshots(const FileSnapshots&) = delete;
  FileSnapshots& operator=(const FileSnapshots&) = delete;
  ~FileSnapshots() = default;

  /// Calls `produce` now, which must create a file or a directory at `path`, and returns a source
  /// that reads it. Use it if `produce` is quick, as a checkpoint made of hard links is.
  ///
  /// Errors:
  /// - invalid_argument, from the source: The snapshot has too many files, or a path is too long.
  /// - Those of `produce` and of Disk.
  [[nodiscard]] Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta,
                                                                const Callback& produce);

  /// Returns a source as capture() does, but the source calls `produce` before its first read, on
  /// another thread and while commands are applied. `produce` may take long. It must own a view of
  /// the state as of `meta`, such as a read transaction, and is destroyed as soon as it has
  /// returned.
  [[nodiscard]] std::unique_ptr<SnapshotSource> capture_lazily(const SnapshotMeta& meta,
                                                               Callback produce);

  /// Returns a sink whose commit() calls `install` with the path of the complete, verified and
  /// durable file or directory. `install` must replace the state atomically and durably. Whatever
  /// it leaves at `path` is removed.
  /// - If the state is one file, rename `path` over it and sync its directory.
  /// - If the state is a directory, use open_directory() and call make_current(). A rename cannot
  ///   replace a directory that has files.
  ///
  /// A reader, a snapshot source or a digest source may still use the old database, so keep it open
  /// until they have finished.
  ///
  /// The files may be hard links to the member's received snapshot, which is restored again if the
  /// process ends before the new state is durable. So do not modify them until then, unless they
  /// have another applied index than the one to restore, which happens only with a seed.
  ///
  /// Errors of the sink:
  /// - corrupt_data: The stream is damaged, truncated or not a file snapshot, or has a path that
  ///   leads outside of `path`.
  /// - not_supported: A newer release wrote the snapshot.
  /// - Those of `install` and of Disk.
  [[nodiscard]] std::unique_ptr<SnapshotSink> restore(Callback install);

  /// Returns the path of the directory that holds the state, which is empty at first. Keep the
  /// result for as long as the database in it is open, but no longer than the state machine. After
  /// make_current(), the old directory is removed with the last copy, on any thread. The result is
  /// null unless this object comes from open_directory().
  [[nodiscard]] std::shared_ptr<const std::string> current() const;

  /// Makes the directory `path` the current one, atomically and durably. Call it in the `install`
  /// of restore(), and then open the database in current(). Readers of the old one can go on.
  /// Errors:
  /// - Those of Disk.
  /// - invalid_argument: This object does not come from open_directory().
  [[nodiscard]] Result<void> make_current(const std::string& path);

 private:
  struct Generation;

  FileSnapshots(Disk& disk, std::string directory)
      : disk_(&disk), directory_(std::move(directory)) {}
  [[nodiscard]] std::string next_directory();

  Disk* disk_;
  std::string directory_;
  std::uint64_t used_directories_ = 0;
  std::shared_ptr<Generation> current_;
};

/// Returns a source that reads the existing file or directory `path` and leaves it in place, for
/// example to seed a cluster. Nothing may modify `path` meanwhile. `disk` must outlive the source.
///
/// Errors of the source:
/// - invalid_argument: The snapshot has too many files, or a path is too long.
/// - Those of Disk.
[[nodiscard]] std::unique_ptr<SnapshotSource> make_file_snapshot_source(Disk& disk,
                                                                        SnapshotMeta meta,
                                                                        std::string path);

/// Returns a store for file snapshots only. It unpacks them into `directory`, so that the sink of
/// FileSnapshots::restore() can take hard links to the files instead of writing them again. `index`
/// must be the result of open_file_snapshot_store() for the same directory, and records which files
/// belong to which snapshot. launch() calls this for a state machine that has_file_snapshots().
/// Errors: those of Disk.
[[nodiscard]] Result<std::unique_ptr<SnapshotStore>> open_unpacking_snapshot_store(
    Disk& disk, std::string directory, std::unique_ptr<SnapshotStore> index);

}  // namespace raftkit::storage
