#include "raftkit/supervisor.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <mutex>
#include <thread>
#include <unistd.h>

#include <boost/asio/post.hpp>

#include "raftkit/config.hpp"

#include "assembly/service_manager.hpp"
#include "base/thread_posix.hpp"

namespace raftkit {

/// It has a thread, because reading the log blocks the event loop. A handler on that loop may
/// outlive the Supervisor.
class Supervisor::Reporter : public std::enable_shared_from_this<Reporter> {
 public:
  explicit Reporter(std::shared_ptr<LogSink> log) : log_(std::move(log)) {
    auto variables = config::process_environment();
    const auto number_in = [&variables](const char* name) {
      return std::strtoll(variables[name].c_str(), nullptr, 10);
    };
    address_ = variables["NOTIFY_SOCKET"];
    if (const auto watched = number_in("WATCHDOG_PID"); watched == 0 || watched == ::getpid())
      interval_ =
          std::min<Interval>(Interval(number_in("WATCHDOG_USEC") / 2), std::chrono::minutes(1));
  }

  void notify(std::string_view state) const {
    assembly::notify_service_manager(address_.c_str(), state, *log_);
  }

  void starting(std::string text, bool may_progress) {
    const std::lock_guard lock(mutex_);
    if (phase_ != Phase::starting) return;
    text_ = std::move(text);
    may_progress_ = may_progress;
    start_thread();
  }

  /// An earlier message to the watchdog would begin its timeout during a slow start.
  void ready(const boost::asio::any_io_executor& loop) {
    const std::lock_guard lock(mutex_);
    if (phase_ != Phase::starting) return;
    enter(Phase::ready);
    notify("READY=1");
    if (interval_.count() <= 0) return;
    loop_ = loop;
    notify("WATCHDOG=1");
    start_thread();
  }

  /// Returns false if it had ended before.
  bool end() {
    std::unique_lock lock(mutex_);
    if (phase_ == Phase::ended) return false;
    enter(Phase::ended);
    loop_ = {};
    lock.unlock();
    if (thread_.joinable()) thread_.join();
    return true;
  }

 private:
  enum class Phase : std::uint8_t { starting, ready, ended };
  using Interval = std::chrono::microseconds;

  void enter(Phase next) {
    if (std::exchange(has_status_, false)) notify("STATUS=");
    phase_ = next;
    changed_.notify_one();
  }

  void start_thread() {
    if (!address_.empty() && !thread_.joinable())
      thread_ = base::start_thread("raft-systemd", [this] { run(); });
  }

  void run() {
    std::unique_lock lock(mutex_);
    const auto lasts = [&](Phase phase, Interval time) {
      return !changed_.wait_for(lock, time, [&] { return phase_ != phase; });
    };
    for (auto bytes = assembly::transferred_bytes();
         lasts(Phase::starting, std::chrono::seconds(3));) {
      const std::uint64_t before = std::exchange(bytes, assembly::transferred_bytes());
      notify(assembly::start_report(text_, may_progress_, bytes - std::min(bytes, before)));
      has_status_ = true;
    }
    while (loop_ != nullptr && lasts(Phase::ready, interval_)) {
      if (!std::exchange(is_posted_, true))
        boost::asio::post(loop_, [self = shared_from_this()] { self->keep_alive(); });
    }
  }

  void keep_alive() {
    const std::lock_guard lock(mutex_);
    is_posted_ = false;
    if (phase_ == Phase::ready) notify("WATCHDOG=1");
  }

  const std::shared_ptr<LogSink> log_;
  std::string address_;
  Interval interval_{};
  std::mutex mutex_;  // guards what follows, and keeps the messages in order
  std::condition_variable changed_;
  Phase phase_ = Phase::starting;
  std::string text_;
  bool may_progress_ = false;
  bool has_status_ = false;
  bool is_posted_ = false;
  boost::asio::any_io_executor loop_;
  std::thread thread_;
};

Supervisor::Supervisor(std::shared_ptr<LogSink> log)
    : reporter_(std::make_shared<Reporter>(log ? std::move(log) : null_log_sink())) {}

Supervisor::~Supervisor() {
  reporter_->end();
}

void Supervisor::starting(std::string text, bool may_progress) {
  reporter_->starting(std::move(text), may_progress);
}

void Supervisor::ready(const boost::asio::any_io_executor& loop) {
  reporter_->ready(loop);
}

void Supervisor::stopping() {
  if (reporter_->end()) notify("STOPPING=1");
}

void Supervisor::notify(std::string_view state) const {
  reporter_->notify(state);
}

}  // namespace raftkit
