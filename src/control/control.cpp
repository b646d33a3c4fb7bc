#include "control/control.hpp"

#include "base/no_throw.hpp"
#include "base/thread_posix.hpp"
#include "control/local_socket.hpp"
#include "control/own_metrics.hpp"

namespace raftkit::control {

/// The replies of the last operations are sent before the thread ends.
Control::~Control() {
  if (has_failed_ && !has_failed_()) vitals_->logbook().note_clean_stop();
  if (port_) port_->stop();
  if (operations_ != nullptr) operations_->close();
  if (!thread_.joinable()) return;
  boost::asio::post(io_, [this] { io_.stop(); });
  thread_.join();
}

Result<void> Control::listen(const config::MemberOptions& member,
                             const std::shared_ptr<LogSink>& log,
                             std::shared_ptr<MetricsSink>& metrics) {
  if (member.listen_status_urls.empty()) return {};
  if (metrics == nullptr) metrics = make_own_metrics();
  {
    const base::SignalsBlocked blocked;  // The port has threads.
    port_.emplace(io_.get_executor());
  }
  auto done = port_->listen(member, log);
  if (done) start_thread();
  return done;
}

void Control::notify_systemd(const std::shared_ptr<LogSink>& log) {
  supervisor_ = std::make_shared<Supervisor>(log);
  supervisor_->starting("reading the data directory, or looking for the cluster", true);
}

void Control::announce_end_of_process() {
  if (supervisor_ != nullptr) supervisor_->stopping();
}

void Control::start_thread() {
  if (thread_.joinable()) return;
  thread_ = base::start_thread("raft-control", [this] { io_.run(); });
}

void Control::start(Target target) {
  vitals_ = target.vitals;
  if (!target.options.is_enabled && !port_ && supervisor_ == nullptr && !target.on_ready) return;
  target.readiness =
      std::make_shared<Readiness>(target.host != nullptr && target.host->stored_groups().empty());
  const auto attempt = [&](const auto& step) {
    const Result<void> done = base::no_throw(Errc::io_error, step);
    if (done || done.error() == Errc::not_found) return;
    target.events->log(LogLevel::warn,
                       "control_unavailable",
                       "raftkit-ctl cannot reach this member, which runs on without it",
                       {{"error", done.error().message()}});
  };
  target.vitals->logbook().note_start(Vitals::now());
  has_failed_ = target.has_failed;
  target.engine->on_backup(
      [vitals = target.vitals] { vitals->logbook().note_backup(Vitals::now()); });
  target.vitals->measure();
  operations_ = std::make_shared<Operations>(target);
  operations_->serve_peers();
  if (port_) port_->attach(target);
  if (target.options.is_enabled) attempt([&] { return open_socket(target.data_directory); });
  keep_up(target);
  if (supervisor_ != nullptr || target.on_ready) report_start(target);
  attempt([this] {
    start_thread();
    return Result<void>();
  });
  if (!thread_.joinable()) socket_.reset();
}

/// It does not wait for the event loop, because this thread also carries the probes.
void Control::report_start(const Target& target) {
  const auto is_ready = std::make_shared<std::atomic<bool>>(false);
  target.engine->in_strand({nullptr, [target, is_ready, weak = std::weak_ptr(supervisor_)] {
                              if (target.engine->is_finished()) return;
                              const auto wait = target.make_report().start;
                              *is_ready = !wait;
                              const auto supervisor = weak.lock();
                              if (supervisor == nullptr) return;
                              wait ? supervisor->starting(wait->text, wait->may_progress)
                                   : supervisor->ready(target.engine->strand());
                            }});
  start_timer_.expires_after(std::chrono::milliseconds(250));
  start_timer_.async_wait([this, target, is_ready](error_code cancelled) {
    if (cancelled) return;
    if (!*is_ready) return report_start(target);
    if (target.on_ready) target.on_ready();
  });
}

/// Another process may have held the socket's name at the start.
void Control::keep_up(const Target& target) {
  timer_.expires_after(std::chrono::seconds(2));
  timer_.async_wait([this, target](error_code cancelled) {
    if (cancelled) return;
    target.vitals->measure();
    if (target.options.is_enabled && !socket_)
      (void)base::no_throw(Errc::io_error, [&] { return open_socket(target.data_directory); });
    keep_up(target);
  });
}

Result<void> Control::open_socket(const std::string& data_directory) {
  transport::tcp::acceptor acceptor(io_);
  const auto descriptor = listen_locally(data_directory);
  if (!descriptor) return descriptor.error();
  acceptor.assign(transport::tcp::v4(), *descriptor);
  socket_.emplace(std::move(acceptor),
                  [this](Stream::Socket socket) { return operations_->open(std::move(socket)); });
  return {};
}

}  // namespace raftkit::control
