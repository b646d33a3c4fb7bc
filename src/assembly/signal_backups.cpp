#include "assembly/signal_backups.hpp"

#include <atomic>
#include <csignal>
#include <mutex>
#include <optional>

#include <boost/asio/signal_set.hpp>

#include "raftkit/backup.hpp"

#include "assembly/progress_log.hpp"

namespace raftkit::assembly {

namespace {

void log_backup(LogSink& log, const std::string& file, const Result<BackupInfo>& written) {
  if (!written) {
    log.log(LogLevel::error,
            "backup_failed",
            "the backup could not be written",
            {{"file", file}, {"error", written.error().message()}});
    return;
  }
  log.log(LogLevel::info,
          "backup_written",
          "wrote a backup",
          {{"file", file},
           {"term", to_string(written->meta.last.term)},
           {"index", to_string(written->meta.last.index)},
           {"content_bytes", std::to_string(written->content_bytes)}});
}

}  // namespace

class SignalBackups::State : public std::enable_shared_from_this<State> {
 public:
  State(const boost::asio::any_io_executor& executor, Instance& member)
      : member_(member),
        log_(member.log_sink()),
        file_(member.backup_file()),
        signals_(std::in_place, executor, SIGUSR1) {}

  void await_signal() {
    const std::lock_guard lock(mutex_);
    if (is_ended_) return;
    signals_->async_wait([self = shared_from_this()](error_code cancelled, int) {
      if (cancelled) return;
      self->maybe_start_backup();
      self->await_signal();
    });
  }

  void end() {
    std::unique_lock lock(mutex_);
    is_ended_ = true;
    lock.unlock();
    // Nobody else uses these now. The signal is caught until the backup's thread has ended.
    task_.reset();
    signals_.reset();
    // Asio has restored the default action, with which a late signal would kill the process.
    (void)std::signal(SIGUSR1, SIG_IGN);
  }

 private:
  void maybe_start_backup() {
    if (is_writing_.exchange(true)) {
      log_->log(LogLevel::warn,
                "backup_in_progress",
                "SIGUSR1 is ignored, because a backup is being written already",
                {{"file", file_}});
      return;
    }
    const std::lock_guard lock(mutex_);
    if (is_ended_) return;
    task_ = async_backup(member_.node(),
                         file_,
                         {&member_.disk(), log_progress(log_, "writing " + file_)},
                         [this](const Result<BackupInfo>& written) {
                           // First, so that whoever sees the log line can ask for the next backup.
                           is_writing_ = false;
                           log_backup(*log_, file_, written);
                         });
  }

  Instance& member_;  // may be gone after end()
  const std::shared_ptr<LogSink> log_;
  const std::string file_;
  std::atomic<bool> is_writing_ = false;
  std::mutex mutex_;  // guards what follows; the backup's thread never takes it
  bool is_ended_ = false;
  std::optional<boost::asio::signal_set> signals_;
  std::unique_ptr<BackupTask> task_;
};

SignalBackups::SignalBackups(const boost::asio::any_io_executor& executor, Instance& member)
    : state_(std::make_shared<State>(executor, member)) {
  state_->await_signal();
}

SignalBackups::~SignalBackups() {
  state_->end();
}

}  // namespace raftkit::assembly
