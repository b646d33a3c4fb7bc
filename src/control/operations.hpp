// Takes requests from the local socket and from other members, and gives each a thread.
#pragma once

#include <atomic>
#include <list>
#include <mutex>
#include <thread>

#include "control/listener.hpp"
#include "control/protocol.hpp"
#include "control/target.hpp"
#include "control/tool_disk.hpp"

namespace raftkit::control {

/// Thread-safe.
class Operations : public std::enable_shared_from_this<Operations> {
 public:
  explicit Operations(Target target) : target_(std::move(target)) {}

  /// Lets other members ask for reports and, unless the tool is turned off, for operations.
  void serve_peers();
  /// For the Listener of the local socket.
  [[nodiscard]] std::shared_ptr<Connection> open(Stream::Socket socket);
  /// Stops all operations, and waits for their threads. Nothing is posted to a connection
  /// afterwards.
  void close();

 private:
  using Send = std::function<void(const Reply&)>;
  /// Each lane has its own threads, so the status shows what the others wait for.
  enum class Lane : std::uint8_t { views, waits, changes };
  struct Running {
    Lane lane = Lane::views;
    std::atomic<bool> holds_place = true;  // until the reply, which may prompt the next command
    std::atomic<bool> has_ended = false;
    std::jthread thread;
  };

  /// Calls `send` on any thread, also with a refusal. `files` is null for another member's request.
  std::stop_source start(const Result<Request>& request,
                         const std::shared_ptr<ToolDisk>& files,
                         const Send& send);
  void post(const boost::asio::any_io_executor& to, std::function<void()> work);

  const Target target_;
  std::atomic<bool> has_refused_user_ = false;
  std::mutex mutex_;  // guards what follows
  std::list<Running> running_;
  enum class Phase : std::uint8_t { open, closing, closed } phase_ = Phase::open;
};

}  // namespace raftkit::control
