// Progress logging and cancellation for an export.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "raftkit/result.hpp"

#include "backup/export.hpp"
#include "backup/progress_timer.hpp"

namespace kvstore::backup {

/// Owner: the export's thread.
class ExportProgress {
 public:
  /// `options` must outlive it.
  explicit ExportProgress(const ExportOptions& options) : options_(options) {}

  /// `text` and `unit` must be literals. A `total` of 0 means that it is not known.
  void begin_phase(std::string_view text, std::string_view unit, std::uint64_t total) {
    text_ = text;
    unit_ = unit;
    total_ = total;
    done_ = 0;
  }

  /// Errors: stopped: the export is cancelled.
  [[nodiscard]] raftkit::Result<void> advance(std::uint64_t units) {
    if (options_.is_cancelled())
      return raftkit::Error(raftkit::Errc::stopped, "the export was cancelled");
    done_ += units;
    if (!timer_.take_turn()) return {};
    options_.log->log(raftkit::LogLevel::info,
                      "export_progress",
                      text_,
                      {{unit_, std::to_string(done_)},
                       {"total", total_ == 0 ? "unknown" : std::to_string(total_)}});
    return {};
  }

 private:
  const ExportOptions& options_;
  std::string_view text_;
  std::string_view unit_;
  std::uint64_t total_ = 0;
  std::uint64_t done_ = 0;
  ProgressTimer timer_;
};

}  // namespace kvstore::backup
