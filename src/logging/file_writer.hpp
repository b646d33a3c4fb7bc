// A thread that writes log lines to a regular file.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <vector>

#include "base/worker.hpp"
#include "logging/patience.hpp"

namespace raftkit::logging {

/// A write to a regular file cannot be made non-blocking, and a slow disk must not delay
/// heartbeats. A caller still waits briefly for its line, so that a crash loses nothing while the
/// disk is healthy.
///
/// Owner: one thread at a time. The destructor writes what is left.
class FileWriter {
 public:
  /// `write` gets one or several whole lines, on the writer's thread.
  explicit FileWriter(std::function<void(std::string_view)> write);

  /// Returns false, and drops the line, if 4 MiB are waiting already.
  [[nodiscard]] bool add(std::string line);

 private:
  void write_all(const std::vector<std::string>& lines);

  std::function<void(std::string_view)> write_;
  pid_t process_;
  Patience patience_;
  std::mutex mutex_;  // guards waiting_bytes_
  std::condition_variable written_;
  std::size_t waiting_bytes_ = 0;
  // Last: it uses the others. A child of fork() has no such thread, and must not join it.
  std::shared_ptr<base::Worker<std::string>> worker_;
};

}  // namespace raftkit::logging
