// The threads of a Service, and the order in which its parts end.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include "raftkit/launch_host.hpp"
#include "raftkit/service.hpp"
#include "raftkit/session_client.hpp"

#include "runtime/calls.hpp"
#include "service/leader_work.hpp"

namespace raftkit::serving {

/// It outlives its Service while a Replica exists, but holds no thread or file after stop().
/// Thread-safe.
class RunningService : public std::enable_shared_from_this<RunningService> {
 public:
  /// Throws if the system has no thread or descriptor left.
  explicit RunningService(ServiceOptions options);
  RunningService(const RunningService&) = delete;
  RunningService(RunningService&&) = delete;
  RunningService& operator=(const RunningService&) = delete;
  RunningService& operator=(RunningService&&) = delete;
  ~RunningService();

  [[nodiscard]] Result<void> start(LaunchOptions options);
  [[nodiscard]] Result<void> start(HostLaunchOptions options);
  [[nodiscard]] int run_until_signal();
  [[nodiscard]] int run_with_input(const std::function<void(std::istream&)>& read);
  void stop();

  /// stop() waits until all copies of a use are gone. The result is null once stop() has begun.
  using Use = std::shared_ptr<void>;
  [[nodiscard]] Use use();

  // These need a use, or a Service that is not being destroyed.
  [[nodiscard]] HostInstance* host() const { return host_.get(); }
  [[nodiscard]] placement::Placement* cluster() const {
    return host_ ? host_->placement_ : nullptr;
  }
  [[nodiscard]] const SessionClientOptions& session_options() const { return options_.sessions; }
  [[nodiscard]] runtime::Bundling bundling() const { return bundling_; }
  /// The state machines are typed.
  void allow_bundles() { bundling_ = runtime::Bundling::allowed; }
  /// stop() destroys `port` when all calls have their answers.
  void keep_client_port(std::shared_ptr<void> port) { client_port_ = std::move(port); }
  /// Names the calling thread if it must not wait for `group`, and otherwise returns null.
  [[nodiscard]] const char* forbids_waiting(std::optional<GroupId> group) const;
  [[nodiscard]] std::shared_ptr<Node> find(GroupId group) const;
  [[nodiscard]] runtime::Calls& calls() const;
  [[nodiscard]] runtime::Engine& engine() const;
  template <class Callback>
  void call_back(Callback callback) {
    boost::asio::post(context_of_callbacks(), std::move(callback));
  }

 private:
  class Thread;

  [[nodiscard]] boost::asio::io_context& context_of_callbacks();
  /// Makes NodeOptions::answer run on its own thread.
  void move_answer(NodeOptions& options);
  void report_failure(const Error& error);
  void watch_host();
  void follow_leadership(const NodeStatus& status);
  /// Tries again while the system has no thread left.
  void start_leader_work(GroupId group);
  void lead(GroupId group, Term term, const std::stop_token& stop);

  ServiceOptions options_;  // Each of its callbacks is used only by the threads that run it.
  std::optional<boost::asio::io_context> signals_;
  std::unique_ptr<Thread> callbacks_;
  std::unique_ptr<Thread> answers_;
  std::unique_ptr<Thread> network_;
  /// Null without `while_leading`. Its stop callbacks run here, where they hold up no other call.
  std::unique_ptr<Thread> leaders_;
  std::shared_ptr<Instance> member_;
  std::unique_ptr<HostInstance> host_;
  std::unique_ptr<runtime::Calls> own_calls_;  // null with a placement
  std::atomic<runtime::Bundling> bundling_ = runtime::Bundling::never;
  std::shared_ptr<void> client_port_;
  Subscription subscription_;
  LeaderWork leader_work_;
  Subscription leadership_;

  detail::Awaited<void> is_unused_;
  Use own_use_{this, [is_unused = is_unused_](RunningService*) { is_unused(Result<void>()); }};
  const std::weak_ptr<void> uses_ = own_use_;
  std::atomic<bool> is_stopping_ = false;
};

}  // namespace raftkit::serving
