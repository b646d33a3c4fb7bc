// The record of the damage that readers have met in one database.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>

#include "raftkit/error.hpp"
#include "raftkit/log_sink.hpp"

namespace kvstore::mvcc {

/// Every error about damaged data is made here, so none stays with the one caller that met it.
/// Thread-safe.
class Damage {
 public:
  explicit Damage(std::shared_ptr<raftkit::LogSink> log = raftkit::null_log_sink())
      : log_(std::move(log)) {}

  /// Records and logs the damage, and returns it as corrupt_data. `key` is the key that was being
  /// read, or empty.
  [[nodiscard]] raftkit::Error report(std::string what, std::string_view key = {});

  [[nodiscard]] bool is_known() const;
  [[nodiscard]] std::uint64_t report_count() const;
  /// To be called when the whole store has been read without an error. `count` is the
  /// report_count() from before that; after a later report the damage stays known.
  void forget(std::uint64_t count);

 private:
  const std::shared_ptr<raftkit::LogSink> log_;
  mutable std::mutex mutex_;  // guards the members below
  std::uint64_t count_ = 0;
  std::set<std::string> logged_;
};

/// Returns `key` in single quotes, as bash reads it after a dollar sign. A very long key is cut.
[[nodiscard]] std::string quoted_key(std::string_view key);

}  // namespace kvstore::mvcc
