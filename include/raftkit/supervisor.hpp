// Tells systemd what a member does, through the protocol of sd_notify(3). A program that sets
// ControlOptions::notifies_systemd needs nothing from here. docs/operating/deployment.md has a
// sample unit.
//
// Tier: extend.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/any_io_executor.hpp>

#include "raftkit/log_sink.hpp"

namespace raftkit {

/// For a program that decides by itself when it is ready. All calls do nothing unless the variable
/// NOTIFY_SOCKET is set. A message that cannot be sent is logged as `service_manager_not_notified`.
/// Thread-safe.
class Supervisor {
 public:
  /// Reads the variables that systemd sets, and sends nothing.
  explicit Supervisor(std::shared_ptr<LogSink> log);
  /// Ends the reports and the watchdog's messages.
  ~Supervisor();
  Supervisor(const Supervisor&) = delete;
  Supervisor(Supervisor&&) = delete;
  Supervisor& operator=(const Supervisor&) = delete;
  Supervisor& operator=(Supervisor&&) = delete;

  /// Says what the start waits for. A thread reports the latest text every 3 seconds until ready()
  /// or stopping(). If `may_progress` is set and the process reads or writes, the report also
  /// extends the unit's timeout, so a start that hangs still fails.
  void starting(std::string text, bool may_progress);
  /// Reports readiness. If the unit has a watchdog, handlers on `loop` then keep it content, so
  /// systemd restarts a member whose event loop hangs. `loop` must outlive this object.
  void ready(const boost::asio::any_io_executor& loop);
  /// Reports that the program stops.
  void stopping();
  /// Sends any other state, such as "STATUS=compacting". While systemd's queue is full, the call
  /// blocks for up to 5 seconds.
  void notify(std::string_view state) const;

 private:
  class Reporter;
  std::shared_ptr<Reporter> reporter_;
};

}  // namespace raftkit
