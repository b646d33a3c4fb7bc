// An external merge sort of keys with values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/disk.hpp"
#include "raftkit/result.hpp"

namespace kvstore::backup {

struct SorterOptions {
  /// For temporary files. The sorter creates it only if the records do not fit into memory, and
  /// removes it with all its contents at the end.
  std::string directory;
  raftkit::storage::Disk* disk = &raftkit::storage::posix_disk();
  /// The limit for the buffers, unless single records are larger.
  std::size_t memory_bytes = std::size_t{16} << 20;
  /// The sorter leaves this much disk space free, because the Raft log may share the disk.
  std::uint64_t reserved_bytes = std::uint64_t{128} << 20;
  /// Called for each record that finish() merges. An error ends finish(), which returns it.
  std::function<raftkit::Result<void>()> on_merged = [] { return raftkit::Result<void>(); };
};

/// Sorts records bytewise by key. Records with equal keys are kept, in no particular order. All
/// functions can fail with out_of_space, io_error or corrupt_data. Owner: one thread at a time.
class RecordSorter {
 public:
  /// The views are valid only during the call. An error ends the walk, which returns it.
  using Visitor =
      std::function<raftkit::Result<void>(std::string_view key, std::string_view value)>;

  explicit RecordSorter(SorterOptions options);
  RecordSorter(const RecordSorter&) = delete;
  RecordSorter& operator=(const RecordSorter&) = delete;
  RecordSorter(RecordSorter&&) = delete;
  RecordSorter& operator=(RecordSorter&&) = delete;
  ~RecordSorter();  // It removes the directory.

  /// The key and the value together must have less than 2 GiB.
  [[nodiscard]] raftkit::Result<void> add(std::string_view key, std::string_view value);
  /// Must be called once, after the last add().
  [[nodiscard]] raftkit::Result<void> finish();
  /// Visits all records in order. It can be called any number of times after finish().
  [[nodiscard]] raftkit::Result<void> for_each(const Visitor& visit) const;

  /// The number of records that were added.
  [[nodiscard]] std::uint64_t count() const { return count_; }

 private:
  /// A sorted sequence of records in the current file.
  struct Run {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
  };

  void sort_buffer();
  [[nodiscard]] raftkit::Result<void> spill();
  [[nodiscard]] raftkit::Result<void> merge_into_fewer_runs();
  [[nodiscard]] raftkit::Result<void> merge(const std::string& path,
                                            std::span<const Run> runs,
                                            const Visitor& visit) const;
  [[nodiscard]] raftkit::Result<void> write(std::string_view key, std::string_view value);
  [[nodiscard]] raftkit::Result<void> end_run();
  [[nodiscard]] raftkit::Result<void> flush();
  [[nodiscard]] std::string file_path() const;
  [[nodiscard]] std::size_t max_merged_runs() const;

  const SorterOptions options_;
  std::uint64_t count_ = 0;
  std::size_t longest_record_ = 0;

  std::string buffer_;                  // The records that are in no run yet.
  std::vector<std::uint32_t> offsets_;  // Where each of them begins.

  unsigned generation_ = 0;  // Each merge pass writes a new file.
  std::unique_ptr<raftkit::storage::WritableFile> file_;
  std::vector<Run> runs_;
  std::string unwritten_;
};

}  // namespace kvstore::backup
