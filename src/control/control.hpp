// The socket for raftkit-ctl and the status port of one member or host.
#pragma once

#include <optional>
#include <thread>
#include <utility>

#include <boost/asio/io_context.hpp>

#include "raftkit/supervisor.hpp"

#include "control/operations.hpp"
#include "control/status_port.hpp"

namespace raftkit::control {

/// It has its own thread, because a pending accept would keep the application's executor from
/// running out of work. Owner: the Instance or HostInstance, which destroys it first.
class Control {
 public:
  Control() = default;
  Control(const Control&) = delete;
  Control(Control&&) = delete;
  Control& operator=(const Control&) = delete;
  Control& operator=(Control&&) = delete;
  ~Control();

  /// `owner` is an Instance or a HostInstance.
  [[nodiscard]] static Control& of(auto& owner) { return *owner.control_; }

  /// Opens the status port if the options name one, and then sets `metrics` if that is null. The
  /// probes answer from now on. It writes nothing, so a first start that fails here can be
  /// repeated.
  [[nodiscard]] Result<void> listen(const config::MemberOptions& member,
                                    const std::shared_ptr<LogSink>& log,
                                    std::shared_ptr<MetricsSink>& metrics);
  /// Begins to tell systemd about the start.
  void notify_systemd(const std::shared_ptr<LogSink>& log);
  /// Lets the status ask for the jobs of leaders, after start().
  void watch(Vitals::Jobs jobs) { vitals_->watch(std::move(jobs)); }
  /// Tells systemd that the process stops, which cannot be taken back.
  void announce_end_of_process();
  /// Logs a warning if it fails.
  void start(Target target);

 private:
  [[nodiscard]] Result<void> open_socket(const std::string& data_directory);
  void keep_up(const Target& target);
  void report_start(const Target& target);
  void start_thread();

  boost::asio::io_context io_;
  boost::asio::steady_timer timer_{io_};
  boost::asio::steady_timer start_timer_{io_};
  std::shared_ptr<Supervisor> supervisor_;
  std::shared_ptr<Operations> operations_;
  std::optional<StatusPort> port_;
  std::optional<Listener> socket_;
  std::shared_ptr<Vitals> vitals_;
  std::function<bool()> has_failed_;  // set if the logbook has this start
  std::thread thread_;
};

}  // namespace raftkit::control
