// The times of a member's unclean starts and of its last backup, which outlast its process.
#pragma once

#include <chrono>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace raftkit::control {

/// The files only inform the operator, so they are not synced, and an error is ignored.
/// Thread-safe.
class Logbook {
 public:
  using Time = std::chrono::sys_seconds;
  static constexpr std::chrono::hours kMemoryOfStarts{1};

  explicit Logbook(const std::string& data_directory) : directory_(data_directory + "/member/") {}

  /// The start is unclean unless the previous process has called note_clean_stop().
  void note_start(Time now);
  void note_clean_stop() const;
  void note_backup(Time now);

  /// Returns the unclean starts within kMemoryOfStarts, the oldest first.
  [[nodiscard]] std::vector<Time> unclean_starts(Time now) const;
  [[nodiscard]] std::optional<Time> last_backup() const;

 private:
  const std::string directory_;
  mutable std::mutex mutex_;  // guards what follows
  std::vector<Time> starts_;
  std::vector<Time> backups_;  // at most one
};

}  // namespace raftkit::control
