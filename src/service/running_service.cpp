#include "service/running_service.hpp"

#include <chrono>
#include <functional>
#include <istream>
#include <system_error>
#include <thread>

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "raftkit/program.hpp"

#include "base/thread_posix.hpp"
#include "control/control.hpp"
#include "placement/placement.hpp"
#include "runtime/answers.hpp"
#include "runtime/group.hpp"
#include "runtime/group_manager.hpp"
#include "service/renewed_machine.hpp"
#include "service/standard_input.hpp"

namespace raftkit::serving {

namespace {

Error needs_typed_machine() {
  return {Errc::invalid_option,
          "the option `clients` needs a typed machine; start it with Service::start<Machine>()"};
}

}  // namespace

/// An io_context with the one thread that runs it.
class RunningService::Thread {
 public:
  explicit Thread(const char* name)
      : thread_(base::start_thread(name, [this] {
          const auto work = boost::asio::make_work_guard(io_);
          io_.run();
        })) {}
  Thread(const Thread&) = delete;
  Thread(Thread&&) = delete;
  Thread& operator=(const Thread&) = delete;
  Thread& operator=(Thread&&) = delete;
  ~Thread() { finish(); }

  [[nodiscard]] boost::asio::any_io_executor executor() { return io_.get_executor(); }
  [[nodiscard]] boost::asio::io_context& context() { return io_; }
  [[nodiscard]] bool is_current() { return io_.get_executor().running_in_this_thread(); }

  /// Runs the handlers that have been posted, and ends the thread.
  void finish() {
    if (!thread_.joinable()) return;
    boost::asio::post(io_, [this] { io_.stop(); });
    thread_.join();
  }

 private:
  boost::asio::io_context io_;
  std::thread thread_;
};

RunningService::RunningService(ServiceOptions options)
    : options_(std::move(options)),
      callbacks_(std::make_unique<Thread>("raft-callbacks")),
      answers_(std::make_unique<Thread>("raft-answers")),
      network_(std::make_unique<Thread>("raft-network")),
      leaders_(options_.while_leading ? std::make_unique<Thread>("raft-leaders") : nullptr),
      leader_work_([this](GroupId group, Term term, const std::stop_token& stop) {
        lead(group, term, stop);
      }) {}

RunningService::~RunningService() = default;

Result<void> RunningService::start(LaunchOptions options) {
  if (options.clients) return needs_typed_machine();
  // One group may take half of the bound.
  const auto held_bytes = std::make_shared<std::size_t>(HostOptions().max_held_bytes);
  options.tune = [this, held_bytes, tune = std::move(options.tune)](NodeOptions& node) {
    if (tune) tune(node);
    *held_bytes = std::max(*held_bytes, 2 * std::min(node.max_pending_bytes, SIZE_MAX / 2));
    move_answer(node);
  };
  if (options.state_machine)
    options.state_machine =
        std::bind_front(RenewedMachine::create, std::move(options.state_machine));
  auto member = launch(network_->executor(), std::move(options));
  if (!member) return std::move(member).error();
  member_ = *std::move(member);
  own_calls_ = std::make_unique<runtime::Calls>(engine(), *held_bytes);
  subscription_ =
      member_->node().subscribe(callbacks_->executor(), [this](const NodeStatus& status) {
        if (options_.on_status) options_.on_status(status);
        if (status.failure) report_failure(*status.failure);
      });
  if (options_.while_leading) {
    control::Control::of(*member_).watch([this] { return leader_work_.overdue(); });
    leadership_ = member_->node().subscribe(
        leaders_->executor(), [this](const NodeStatus& status) { follow_leadership(status); });
  }
  return {};
}

Result<void> RunningService::start(HostLaunchOptions options) {
  if (options.clients) return needs_typed_machine();
  if (!options.state_machine)
    return Error(Errc::invalid_argument,
                 "a Service needs HostLaunchOptions::state_machine, which is not set");
  options.tune_group = [this, tune = std::move(options.tune_group)](GroupId group,
                                                                    NodeOptions& node) {
    if (tune) tune(group, node);
    move_answer(node);
  };
  options.state_machine =
      [make = std::make_shared<decltype(options.state_machine)>(std::move(options.state_machine))](
          GroupId group, const StateMachineHome& home) {
        return RenewedMachine::create(
            [make, group](const auto& own) { return (*make)(group, own); }, home);
      };
  auto host = launch_host(network_->executor(), std::move(options));
  if (!host) return std::move(host).error();
  host_ = *std::move(host);
  if (cluster() == nullptr) {
    own_calls_ = std::make_unique<runtime::Calls>(
        engine(), runtime::GroupManager::of(host_->host()).options().max_held_bytes);
  }
  if (options_.on_status) {
    subscription_ = host_->host().subscribe(
        callbacks_->executor(),
        [this](GroupId, const NodeStatus& status) { options_.on_status(status); });
  }
  if (options_.while_leading) {
    control::Control::of(*host_).watch([this] { return leader_work_.overdue(); });
    leadership_ = host_->host().subscribe(
        leaders_->executor(),
        [this](GroupId, const NodeStatus& status) { follow_leadership(status); });
  }
  if (options_.on_failure) watch_host();
  return {};
}

/// It does not share the thread for callbacks, on which two members may wait for each other's
/// answer.
void RunningService::move_answer(NodeOptions& options) {
  if (options.answer)
    options.answer = runtime::AnswerOn{answers_->executor(), std::move(options.answer)};
}

void RunningService::report_failure(const Error& error) {
  if (const auto once = std::exchange(options_.on_failure, nullptr)) once(error);
}

/// A host notifies only the observers of its groups, and it may fail while none is running.
void RunningService::watch_host() {
  constexpr std::chrono::milliseconds interval{100};
  const auto timer = std::make_shared<boost::asio::steady_timer>(callbacks_->executor(), interval);
  timer->async_wait([this, timer](error_code) {
    const auto failure = host_->host().status().failure;
    failure ? report_failure(*failure) : watch_host();
  });
}

void RunningService::follow_leadership(const NodeStatus& status) {
  if (status.group == kHostListGroup && cluster() != nullptr) return;
  leader_work_.on_status(status);
  start_leader_work(status.group);
}

void RunningService::start_leader_work(GroupId group) {
  constexpr std::chrono::milliseconds pause{100};
  if (leader_work_.maybe_start(group)) return;
  const auto timer = std::make_shared<boost::asio::steady_timer>(leaders_->executor(), pause);
  timer->async_wait([this, timer, group](error_code) { start_leader_work(group); });
}

/// A leader answers a linearizable read only when it has applied an entry of its own term.
void RunningService::lead(GroupId group, Term term, const std::stop_token& stop) {
  constexpr std::chrono::milliseconds pause{100};
  const Replica replica(shared_from_this(), group);
  while (!replica.read_index({.stop = stop})) {
    if (!detail::sleep_unless(stop, pause)) return;
  }
  const auto status = replica.status();
  if (status && status->role == Role::leader && status->term == term && !stop.stop_requested())
    options_.while_leading(replica, term, stop);
}

int RunningService::run_until_signal() {
  boost::asio::io_context& io = signals_ ? *signals_ : signals_.emplace();
  const auto work = boost::asio::make_work_guard(io);
  return host_ ? raftkit::run_until_signal(io, *host_) : raftkit::run_until_signal(io, *member_);
}

/// `read` begins only when the signals are handled, so a caller that has seen an answer may send
/// one.
int RunningService::run_with_input(const std::function<void(std::istream&)>& read) {
  boost::asio::io_context& io = signals_.emplace();
  StandardInput input;
  int status = 0;
  const detail::Awaited<void> is_running;
  boost::asio::post(io, [is_running] { is_running(Result<void>()); });
  std::jthread signals([&](const std::stop_token& joined) {
    const std::stop_callback stop(joined, [&io] { boost::asio::post(io, [&io] { io.stop(); }); });
    status = run_until_signal();
    input.end();
  });
  static_cast<void>(is_running.wait({}));
  std::istream stream(&input);
  read(stream);
  signals.request_stop();
  signals.join();
  return status;
}

void RunningService::stop() {
  leader_work_.request_stop();
  is_stopping_ = true;
  own_use_.reset();
  const detail::Awaited<void> stopped;
  if (host_) host_->host().async_stop(stopped);
  if (member_) member_->node().async_stop(stopped);
  if (host_ || member_) static_cast<void>(stopped.wait({}));
  if (host_) {
    // watch_host() may not get another turn.
    if (const auto failure = host_->host().status().failure)
      call_back([this, why = *failure] { report_failure(why); });
  }

  leader_work_.join();
  static_cast<void>(is_unused_.wait({}));

  client_port_.reset();
  if (leaders_) leaders_->finish();
  answers_->finish();
  callbacks_->finish();
  network_->finish();
  own_calls_.reset();
  subscription_ = {};
  leadership_ = {};
  member_.reset();
  host_.reset();
  network_.reset();
  answers_.reset();
  leaders_.reset();
  callbacks_.reset();
  signals_.reset();
  options_ = {};
}

RunningService::Use RunningService::use() {
  return is_stopping_ ? nullptr : uses_.lock();
}

const char* RunningService::forbids_waiting(std::optional<GroupId> group) const {
  if (network_->is_current()) return "on the thread raft-network";
  runtime::ApplyPool& pool = engine().apply_pool();
  if (!group && pool.is_only_writer()) return "on the thread raftkit-save";
  return runtime::ApplyWorker::forbids_waiting(pool, group) ? "on the thread raftkit-apply"
                                                            : nullptr;
}

runtime::Engine& RunningService::engine() const {
  return host_ ? runtime::GroupManager::of(host_->host()).engine()
               : runtime::Group::of(member_->node()).engine();
}

runtime::Calls& RunningService::calls() const {
  return own_calls_ != nullptr ? *own_calls_ : cluster()->calls();
}

std::shared_ptr<Node> RunningService::find(GroupId group) const {
  if (host_) return host_->host().find(group);
  if (group != GroupId{0}) return nullptr;
  return {member_, &member_->node()};
}

boost::asio::io_context& RunningService::context_of_callbacks() {
  return callbacks_->context();
}

}  // namespace raftkit::serving
