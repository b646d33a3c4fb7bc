// The one write that consecutive commands share.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <rocksdb/write_batch.h>
#include <string>

#include "rocks/memtables.hpp"

namespace raftkit::rocks {

/// Collects the writes of commands until the database is first read during one. That read stores
/// them, and nothing is shared afterwards. docs/decisions/0059-shared-writes.md has the reasons.
/// Owner: the state machine's thread, except for is_over() and before_read().
class SharedWrite {
 public:
  /// Adds the writes that lead to `position`. It may move from `batch`.
  void add(rocksdb::WriteBatch& batch, Position position, std::uint64_t cluster_time);
  /// Returns whether store() must come before the next command.
  [[nodiscard]] bool is_due() const;
  /// Makes one attempt, and keeps the writes if it fails. Nothing may be added to them then.
  [[nodiscard]] Result<void> store(Memtables& memtables);
  void discard();

  /// Returns what `command` returns, or nothing if a read has failed in it because store() did.
  [[nodiscard]] std::optional<Bytes> during(Memtables& memtables,
                                            const std::function<Bytes()>& command);
  /// Returns whether reads no longer need before_read().
  [[nodiscard]] bool is_over() const { return is_over_; }
  /// Throws std::runtime_error if the read would miss the writes of an earlier command.
  void before_read();

 private:
  static constexpr std::size_t kMostBytes = std::size_t{128} << 10;

  void set_command(Memtables* memtables);

  std::string data_;  // in the format of a batch, but without its count
  std::uint32_t count_ = 0;
  std::optional<rocksdb::WriteBatch> complete_;  // in place of those two
  Position position_;
  std::uint64_t cluster_time_ = 0;
  std::size_t last_bytes_ = 0;

  std::mutex mutex_;                 // guards all members while a command runs
  Memtables* of_command_ = nullptr;  // null between commands
  Result<void> stored_for_read_;
  std::atomic<bool> is_over_ = false;
};

}  // namespace raftkit::rocks
