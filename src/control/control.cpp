#include "control/control.hpp"

#include "base/no_throw.hpp"
#include "base/thread_name_posix.hpp"
#include "control/local_socket.hpp"
#include "control/own_metrics.hpp"

namespace raftkit::control {

/// The replies of the last operations are sent before the thread ends.
Control::~Control() {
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
  return port_.emplace(io_.get_executor()).listen(member, log);
}

void Control::start(const Target& target) {
  if (!target.options.is_enabled && !port_) return;
  const auto attempt = [&](const auto& step) {
    const Result<void> done = base::no_throw(Errc::io_error, step);
    if (done || done.error() == Errc::not_found) return;
    target.events->log(LogLevel::warn,
                       "control_unavailable",
                       "raftkit-ctl cannot reach this member, which runs on without it",
                       {{"error", done.error().message()}});
  };
  target.vitals->measure();
  operations_ = std::make_shared<Operations>(target);
  operations_->serve_peers();
  if (port_) port_->attach(target);
  if (target.options.is_enabled) attempt([&] { return open_socket(target.data_directory); });
  keep_up(target);
  attempt([this] {
    thread_ = std::thread([this] { io_.run(); });
    base::set_thread_name(thread_, "raft-control");
    return Result<void>();
  });
  if (!thread_.joinable()) socket_.reset();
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
