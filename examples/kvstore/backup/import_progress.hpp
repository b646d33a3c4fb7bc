// Log lines that show how far an import is.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "raftkit/log_sink.hpp"

#include "backup/progress_timer.hpp"

namespace kvstore::backup {

/// Logs at most one line every 5 seconds. Owner: one thread at a time.
class ImportProgress {
 public:
  /// `log` must outlive this object.
  explicit ImportProgress(raftkit::LogSink& log) : log_(log) {}

  /// Starts a phase that has about `total` of `unit` to do.
  void begin(std::string_view phase, std::string_view unit, std::uint64_t total) {
    phase_ = phase;
    unit_ = unit;
    total_ = total;
    done_ = 0;
  }

  void advance(std::uint64_t amount) {
    done_ += amount;
    if (!timer_.take_turn()) return;
    log_.log(raftkit::LogLevel::info,
             "import_progress",
             "the import is " + phase_,
             {{"done", std::to_string(done_)}, {"total", std::to_string(total_)}, {"unit", unit_}});
  }

 private:
  raftkit::LogSink& log_;
  std::string phase_;
  std::string unit_;
  std::uint64_t total_ = 0;
  std::uint64_t done_ = 0;
  ProgressTimer timer_;
};

}  // namespace kvstore::backup
