// The read-only HTTP server for the status page, the probes and the metrics.
#pragma once

#include <atomic>
#include <optional>
#include <utility>

#include <boost/asio/thread_pool.hpp>

#include "control/http_server.hpp"
#include "control/target.hpp"
#include "transport/http/http.hpp"

namespace raftkit::control {

/// Owner: the control thread, which must have ended before this is destroyed.
class StatusPort {
 public:
  explicit StatusPort(boost::asio::any_io_executor executor) : executor_(std::move(executor)) {}

  /// Errors: address_unavailable · invalid_option.
  [[nodiscard]] Result<void> listen(const config::MemberOptions& member,
                                    const std::shared_ptr<LogSink>& log);
  /// Until this call, which any thread may make once, the port answers that the member is starting.
  void attach(Target target) {
    target_ = std::move(target);
    is_attached_ = true;
  }
  /// Cuts short the requests that wait for the member. Any thread.
  void stop() { stop_.request_stop(); }

 private:
  void enqueue(const transport::HttpRequest& request, HttpServer::Respond respond);
  // These run on the two threads below.
  [[nodiscard]] transport::HttpResponse answer(const std::string& path);
  [[nodiscard]] transport::HttpResponse probe(const std::string& path) const;

  const boost::asio::any_io_executor executor_;
  Target target_;
  std::atomic<bool> is_attached_ = false;
  std::optional<HttpServer> server_;
  std::stop_source stop_;
  // All viewers share one survey in a second. Only surveys_ uses these three.
  transport::HttpResponse surveyed_;
  std::string gauge_;
  std::chrono::steady_clock::time_point fresh_until_;
  // A survey waits for hosts that hang, which must not delay a probe.
  boost::asio::thread_pool surveys_{1};
  boost::asio::thread_pool others_{1};
};

/// The files of the page, from status_page.cpp.
extern const std::string_view kPageHtml;
extern const std::string_view kPageScript;

}  // namespace raftkit::control
