// raftkit's log in etcd's two formats.
//
// Tier: extend.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "raftkit/log_sink.hpp"
#include "raftkit/result.hpp"

namespace raftkit::logging {

/// As an operator writes them: --log-level, --log-outputs, --logger.
struct LoggingOptions {
  /// Least important lines to be written: debug, info, warn, error, panic or fatal. raftkit writes
  /// nothing above error, so the last two silence it.
  std::string level = "info";
  /// The destinations of the lines. "default" and "stderr" mean standard error, and "stdout" means
  /// standard output. Any other text is the path of a file to append to. "default" must stand
  /// alone, and the format capnslog takes exactly one of the three words. "systemd/journal" is
  /// refused, because systemd passes standard error to its journal.
  std::vector<std::string> outputs = {"default"};
  /// The format of the lines. It is one of:
  /// - "capnslog": `2026-11-23 01:02:03.123456 I | event: text key=value`, in local time.
  /// - "zap": `{"level":"info","ts":"2026-11-23T01:02:03.123Z","msg":"text","event":"event",...}`,
  ///   in UTC.
  /// - "console": The format of capnslog, with any `outputs`.
  std::string format = "capnslog";
};

/// A sink for these options. Every line is handed to the operating system before write() returns,
/// unless a file is slow: then up to 4 MiB of lines wait for a thread of the sink's. A line that
/// cannot be written (full disk, closed pipe, a pipe that is not read) is lost, with a word about
/// it on standard error and a line as soon as there is room again: never an exception, a signal, or
/// a wait of more than a moment.
///
/// Errors:
/// - invalid_option: The message names the flag and its value.
/// - io_error: An output cannot be opened.
[[nodiscard]] Result<std::shared_ptr<LogSink>> make_log_sink(const LoggingOptions& options);

}  // namespace raftkit::logging
