#include "server/data_directory.hpp"

#include <csignal>
#include <cstdlib>

#include "raftkit/supervisor.hpp"

#include "migration/conversion.hpp"
#include "process/descriptor_limited_disk.hpp"
#include "process/descriptors.hpp"
#include "process/process_exit.hpp"

namespace kvstore {

namespace {

/// A conversion logs its progress every few seconds, so one that hangs still times out.
class TimeoutExtendingLog final : public raftkit::LogSink {
 public:
  explicit TimeoutExtendingLog(std::shared_ptr<raftkit::LogSink> log) : log_(std::move(log)) {}

  [[nodiscard]] bool enabled(raftkit::LogLevel level) const override {
    return level >= raftkit::LogLevel::info || log_->enabled(level);
  }

  void write(const raftkit::LogRecord& record) override {
    if (log_->enabled(record.level)) log_->write(record);
    supervisor_.notify("EXTEND_TIMEOUT_USEC=90000000");
  }

 private:
  std::shared_ptr<raftkit::LogSink> log_;
  raftkit::Supervisor supervisor_{log_};
};

// Process 1 of a container ignores a signal for which it has no handler.
extern "C" void end_conversion(int signal) {
  // NOLINTNEXTLINE(bugprone-signal-handler): exit_process calls only async-signal-safe functions
  std::_Exit(exit_process({signal, 0}));
}

}  // namespace

raftkit::Result<void> prepare_data_directory(const raftkit::config::MemberOptions& options,
                                             const std::shared_ptr<raftkit::LogSink>& log) {
  (void)std::signal(SIGUSR2, SIG_IGN);  // It must not end a witness, or a member that is starting.
  (void)std::signal(SIGTERM, end_conversion);
  (void)std::signal(SIGINT, end_conversion);
  DescriptorBudget descriptors(raise_descriptor_limit());
  const auto disk = make_descriptor_limited_disk(raftkit::storage::posix_disk(), descriptors);
  return migration::maybe_convert(*disk, options, std::make_shared<TimeoutExtendingLog>(log));
}

}  // namespace kvstore
