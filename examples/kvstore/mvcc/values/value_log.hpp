// The append-only files that hold a store's large values, or the blocks of its history.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/disk.hpp"
#include "raftkit/result.hpp"

#include "mvcc/values/value_files.hpp"

namespace kvstore::mvcc {

struct ValueOptions {
  /// A value of this size or more is stored in a value file.
  std::size_t separate_bytes = 1024;
  /// A file that has reached this size is sealed: nothing more is appended to it.
  std::uint64_t file_bytes = std::uint64_t{16} << 20;
  /// Less garbage than this starts no garbage collection.
  std::uint64_t least_garbage_bytes = std::uint64_t{4} << 20;
  /// Values that are in LevelDB stay there while the store is at least this large. LevelDB
  /// compresses them, so moving them out could exceed the quota.
  std::uint64_t convert_below_bytes = std::numeric_limits<std::uint64_t>::max();
  /// Gets the lines of the Damage.
  std::shared_ptr<raftkit::LogSink> log = raftkit::null_log_sink();
};

/// The free disk space that a change of the store's format needs, in files. It may free no space,
/// so it stops before the Raft log has to refuse writes.
inline constexpr std::uint64_t kFreeFilesForConversion = 16;

/// Appends values to files, and never changes what it has written. It does not know which values
/// are in use; only the records in LevelDB say that. docs/decisions/0017-value-files.md gives the
/// design.
///
/// Threads: one writer at a time, unless a function says otherwise.
class ValueLog {
 public:
  /// Values that have outlived their file are likely to live on. They get files of their own, which
  /// then rarely need to be collected again.
  enum class Age : std::uint8_t { fresh, old };
  /// The sizes of files in bytes, by file number.
  using Sizes = std::map<std::uint32_t, std::uint64_t>;

  /// Opens the files of `kind` in `directory`. All of them are sealed, so a torn write at the end
  /// of a file is only garbage. `disk` must outlive the log. Without `damage`, the log has a record
  /// of its own. Errors: io_error.
  [[nodiscard]] static raftkit::Result<std::unique_ptr<ValueLog>> open(
      raftkit::storage::Disk& disk,
      const std::string& directory,
      const ValueOptions& options,
      const FileKind& kind = kValueFile,
      std::shared_ptr<Damage> damage = nullptr);

  ValueLog(raftkit::storage::Disk& disk, ValueOptions options, const ValueFiles& files);
  ValueLog(const ValueLog&) = delete;
  ValueLog& operator=(const ValueLog&) = delete;
  ValueLog(ValueLog&&) = delete;
  ValueLog& operator=(ValueLog&&) = delete;
  ~ValueLog() { delete_retired(); }

  /// New files get higher numbers than `number`.
  void continue_after(std::uint32_t number) { last_number_ = std::max(last_number_, number); }
  /// The value can be read after flush(), and is durable after the next sync() that follows.
  /// Errors: io_error · out_of_space · corrupt_data: the directory is missing. After an error,
  /// every later append() and flush() fails, too.
  [[nodiscard]] raftkit::Result<ValueRef> append(std::string_view value, Age age);
  /// Writes what append() has buffered. Errors: as append().
  [[nodiscard]] raftkit::Result<void> flush();
  /// Makes all flushed values and the names of their files durable. Errors: io_error ·
  /// out_of_space · not_found: the directory is missing. Threads: any, one call at a time.
  [[nodiscard]] raftkit::Result<void> sync();

  /// Seals all files and returns their sizes. Errors: as append().
  [[nodiscard]] raftkit::Result<Sizes> seal();
  /// Takes sealed files out of files(). Threads: also one call at a time with delete_retired().
  void retire(const std::vector<std::uint32_t>& numbers);
  /// Deletes the retired files that are in no set any more, and returns whether others are left. A
  /// reader never deletes a file, because that may block. Threads: one at a time, beside the
  /// writer.
  bool delete_retired();

  /// Threads: any.
  [[nodiscard]] std::shared_ptr<const ValueFiles> files() const;
  [[nodiscard]] bool has_files() const { return !files()->by_number.empty(); }
  [[nodiscard]] raftkit::Result<std::uint64_t> free_disk_bytes() const {
    return disk_.free_bytes(directory_);
  }
  /// Fails with out_of_space unless the disk has room for `count` more files. Threads: any.
  [[nodiscard]] raftkit::Result<void> check_space(std::uint64_t count) const;
  [[nodiscard]] const ValueOptions& options() const { return options_; }

  /// Garbage is the bytes of values that no record refers to any more. The count decides only when
  /// garbage is collected and which size the store reports, so it may be inexact. Threads: any.
  void add_garbage(std::int64_t bytes) { garbage_bytes_ += bytes; }
  [[nodiscard]] std::int64_t garbage_bytes() const { return garbage_bytes_; }
  /// The size of the files without their garbage. Threads: any.
  [[nodiscard]] std::uint64_t live_bytes() const;

 private:
  using File = raftkit::storage::WritableFile;
  /// A file that is not sealed yet.
  struct Tail {
    std::uint32_t number = 0;
    std::unique_ptr<File> file;
    /// A second handle, because sync() runs on another thread and a handle has only one owner.
    std::shared_ptr<File> for_sync;
    std::string buffer;
  };

  [[nodiscard]] raftkit::Result<ValueRef> append(std::string_view value, Tail& tail);
  [[nodiscard]] raftkit::Result<void> begin_file(Tail& tail);
  [[nodiscard]] raftkit::Result<void> flush(Tail& tail);
  [[nodiscard]] raftkit::Result<void> write(Tail& tail, std::string_view bytes);

  raftkit::storage::Disk& disk_;
  const std::string directory_;
  const FileKind kind_;
  const ValueOptions options_;
  std::array<Tail, 2> tails_;  // by Age
  Sizes sizes_;
  std::map<std::uint32_t, std::shared_ptr<const raftkit::storage::ReadableFile>> retired_;
  std::uint32_t last_number_ = 0;
  raftkit::Result<void> outcome_;
  std::atomic<std::int64_t> bytes_ = 0;  // the sum of sizes_
  std::atomic<std::int64_t> garbage_bytes_ = 0;

  mutable std::mutex mutex_;  // guards the members below
  std::shared_ptr<const ValueFiles> files_;
  std::set<std::shared_ptr<File>> unsynced_;
  bool has_unsynced_names_ = false;
};

}  // namespace kvstore::mvcc
