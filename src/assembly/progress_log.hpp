// Log lines about the progress of reading or writing a backup.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "raftkit/backup.hpp"
#include "raftkit/log_sink.hpp"

namespace raftkit::assembly {

/// Returns a value for BackupOptions::progress that logs `text` every 5 seconds.
[[nodiscard]] inline std::function<void(const BackupProgress&)> log_progress(
    std::shared_ptr<LogSink> log, std::string text) {
  using Clock = std::chrono::steady_clock;
  return [log = std::move(log), text = std::move(text), logged = Clock::now()](
             const BackupProgress& progress) mutable {
    if (Clock::now() - logged < std::chrono::seconds(5)) return;
    logged = Clock::now();
    log->log(LogLevel::info,
             "backup_progress",
             text,
             {{"done_bytes", std::to_string(progress.done_bytes)},
              {"total_bytes",
               progress.total_bytes ? std::to_string(*progress.total_bytes) : "unknown"}});
  };
}

}  // namespace raftkit::assembly
