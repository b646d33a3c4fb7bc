// A log output (a standard stream or a file) that tolerates write failures.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "raftkit/result.hpp"

#include "logging/patience.hpp"

namespace raftkit::logging {

/// A standard stream or a file. Owner: one thread at a time.
class Output {
 public:
  /// Opens "stderr", "stdout" or a file path. A file is opened for appending, and is created with
  /// its directories if needed. Errors: io_error, with the system's reason.
  [[nodiscard]] static Result<Output> open(const std::string& name);

  Output(Output&& other) noexcept;
  Output& operator=(Output&&) = delete;
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;
  ~Output();

  /// Passes a line to the operating system, and drops it if it cannot be written. A closed pipe
  /// raises no signal. If the reader does not consume the output, write() waits briefly, and only
  /// once.
  void write(std::string_view line);

  [[nodiscard]] const std::string& name() const { return name_; }
  /// Returns whether it is a regular file, for which write() may block for any time.
  [[nodiscard]] bool is_file() const;
  /// Returns whether it leads to systemd's journal.
  [[nodiscard]] bool is_journal() const;
  /// Returns the number of lines lost since the last successful write.
  [[nodiscard]] std::size_t lost() const { return lost_; }
  /// Returns the system's reason why the last line was lost.
  [[nodiscard]] std::string reason() const;

 private:
  Output(std::string name, int descriptor) : name_(std::move(name)), descriptor_(descriptor) {}

  std::string name_;
  int descriptor_;
  Patience patience_;
  std::size_t lost_ = 0;
  int reason_ = 0;        // an errno
  bool is_torn_ = false;  // the output ends in a partial line
};

}  // namespace raftkit::logging
