// The one write that consecutive commands share.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <rocksdb/write_batch.h>
#include <string>
#include <thread>

#include "rocks/memtables.hpp"

namespace raftkit::rocks {

/// Collects the writes of commands until the database is first read during one. That read stores
/// them, and nothing is shared afterwards. docs/decisions/0059-shared-writes.md has the reasons.
/// Owner: the state machine's thread, except for is_over() and before_read().
class SharedWrite {
 public:
  /// Where the writes go. A replaced database changes it.
  struct Target {
    OwnRows& rows;
    const OpenDatabase& database;
    Memtables& memtables;
  };

  explicit SharedWrite(bool may_share) : is_over_(!may_share) {}

  /// Adds the writes of the entries up to `index`. It may move from `batch`.
  void add(rocksdb::WriteBatch& batch, Index index, std::uint64_t cluster_time);
  /// Returns whether store() must come before the next command.
  [[nodiscard]] bool is_due() const;
  /// Adds raftkit's own rows, and makes one attempt. If that fails, it keeps the writes, and
  /// nothing may be added to them.
  [[nodiscard]] Result<void> store(const Target& target);
  void discard();

  /// Returns what `command` returns, or nothing if a read has failed in it because store() did.
  /// Throws std::runtime_error if that read was on another thread.
  [[nodiscard]] std::optional<Bytes> during(const Target& target,
                                            const std::function<Bytes()>& command);
  /// Returns whether reads no longer need before_read().
  [[nodiscard]] bool is_over() const { return is_over_; }
  /// Throws std::runtime_error on the command's thread, if the read would miss earlier writes.
  void before_read();

 private:
  static constexpr std::size_t kMostBytes = std::size_t{128} << 10;

  void set_command(const Target* target);

  std::string data_;  // in the format of a batch, but without its count
  std::uint32_t count_ = 0;
  std::optional<rocksdb::WriteBatch> whole_;  // in place of those two
  std::optional<Position> position_;          // once `whole_` has raftkit's rows
  Index index_;
  std::uint64_t cluster_time_ = 0;
  std::size_t last_bytes_ = 0;

  std::mutex mutex_;                    // guards all members while a command runs
  const Target* of_command_ = nullptr;  // null between commands
  std::thread::id thread_of_command_;
  Result<void> stored_for_read_;
  bool has_stale_reader_ = false;
  std::atomic<bool> is_over_;
};

}  // namespace raftkit::rocks
