// Many Raft groups in one process, on one port, one log and a fixed number of threads.
//
// Tier: expert.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>  // Boost 1.74 needs it before Asio
#include <vector>

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/async_result.hpp>

#include "raftkit/detail/completion.hpp"
#include "raftkit/group_stores.hpp"
#include "raftkit/host_types.hpp"
#include "raftkit/node.hpp"
#include "raftkit/seed.hpp"

namespace raftkit {

namespace runtime {
class GroupManager;
}

/// What a host is made of. Log, stores and transport are required.
struct HostParts {
  /// The log of all groups, which must also implement SharedLog.
  std::unique_ptr<LogStorage> log;
  /// The snapshot stores of the groups.
  std::unique_ptr<GroupStores> stores;
  /// Makes the transport, which must also implement GroupTransport.
  TransportFactory transport;
  /// Receives the log lines of the host and its groups.
  std::shared_ptr<LogSink> log_sink = null_log_sink();
  /// Receives the metrics, summed over all groups. It may be null.
  std::shared_ptr<MetricsSink> metrics = nullptr;
  /// Makes the state machine of a group. With this factory the host *owns its replicas*. It starts
  /// those that it has stored and those that a group adds on it, and erases those that their group
  /// has removed. It calls the factory on worker threads at each start of a data member, perhaps
  /// for several groups at once, and before create() has returned. An error or exception fails only
  /// that replica.
  std::function<Result<std::unique_ptr<StateMachine>>(GroupId group, bool is_first_start)>
      state_machine = {};
  /// Changes the options of an owned replica at each start, on the thread that calls
  /// `state_machine`. They begin as Host::node_options() without `promote_learners`. A placed
  /// host without a replica also calls it on a proposer's thread, to learn the limit of a large
  /// command.
  std::function<void(GroupId group, NodeOptions& options)> tune_group = {};
};

/// Runs replicas of many groups. Each is a Node, with all of its calls; Node::async_stop() stops
/// one group and keeps its data. A group that fails stops alone. Only a failure of the log stops
/// the host. Which groups exist, and where their replicas live, is the application's decision.
///
/// Asynchronous operations follow the rules of Node. Thread-safe, except that destruction needs
/// either a completed async_stop() or an executor that has stopped running. The Nodes may outlive
/// the host. If a Node is destroyed without a stop, its callers are answered when the executor runs
/// or the host is destroyed.
class Host {
 public:
  /// Starts listening, with no group running. The protocol work of all groups runs in one strand on
  /// `executor`.
  ///
  /// Errors:
  /// - invalid_option: HostOptions::validate() refuses an option.
  /// - invalid_argument: A required part is missing.
  /// - not_supported: The log is not a SharedLog, or the transport is not a GroupTransport.
  /// - io_error: The operating system has refused an operation, or a part has thrown.
  /// - address_unavailable: The transport cannot listen on its address.
  /// - overloaded: The system cannot start another thread.
  static Result<std::unique_ptr<Host>> create(boost::asio::any_io_executor executor,
                                              const HostOptions& options,
                                              HostParts parts);

  Host(const Host&) = delete;
  Host(Host&&) = delete;
  Host& operator=(const Host&) = delete;
  Host& operator=(Host&&) = delete;
  /// Closes the host. Either async_stop() must have completed, or the executor must have stopped
  /// running.
  // NOLINTNEXTLINE(bugprone-exception-escape): Asio throws only for an empty executor
  ~Host();

  /// Returns the groups that have data here, running or not, in ascending order. After a restart
  /// the application starts these, unless the host owns its replicas.
  [[nodiscard]] std::vector<GroupId> stored_groups() const;
  /// Returns whether `group` has data here, whether or not it is running.
  [[nodiscard]] bool is_stored(GroupId group) const;

  /// Returns options with this host's identity and timing.
  [[nodiscard]] NodeOptions node_options() const;

  /// Returns the status of each stored replica, in ascending order of groups. Of one that is not
  /// running, only `group` is set, and after a failure also `failure` and `id`.
  [[nodiscard]] std::vector<NodeStatus> replicas() const;

  /// Returns an owned replica, or null unless it is running. Keep the result for one request, and
  /// for as long as you use the state machine or a captured state. The host destroys a stopped
  /// replica's state machine when all copies are gone, and cannot start or erase the replica
  /// before. When the host is destroyed, so are all state machines.
  [[nodiscard]] std::shared_ptr<Node> find(GroupId group) const;

  /// Founds, restores or restarts an owned replica, and completes with void(Result<void>) when it
  /// is running. A program can make the same call with `founders` at each start.
  ///
  /// Errors:
  /// - not_found: The group is not stored here, and this host is not among the initial members.
  /// - already_exists: There is a seed or a generation, and the group is stored.
  /// - invalid_argument: The host does not own its replicas.
  /// - Those of async_start_group() and of HostParts::state_machine, which are also logged.
  template <class CompletionToken>
  auto async_start_replica(GroupId group, ReplicaOptions options, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(Result<void>)>(
        detail::initiator(executor(),
                          [this, group](auto handler, ReplicaOptions given) {
                            detail::Completion<Result<void>> done(std::move(handler), executor());
                            start_replica(group, std::move(given), std::move(done));
                          }),
        token,
        std::move(options));
  }

  /// Starts this host's replica of `group`, and completes with void(Result<std::unique_ptr<Node>>).
  /// A new replica is durable by then. Calls that overlap share their syncs. `state_machine` must
  /// live until the Node is destroyed or the call has failed, and one in memory must be empty.
  ///
  /// Errors:
  /// - already_exists: The group runs here, or another member of it is stored here.
  /// - removed: This replica was erased.
  /// - overloaded: The host stores HostOptions::max_groups groups.
  /// - invalid_argument: The host owns its replicas.
  /// - stopped: The host is stopping or has stopped.
  /// - Those of Node::create() and of GroupOptions::seed.
  template <class CompletionToken>
  auto async_start_group(GroupId group,
                         GroupOptions options,
                         StateMachine& state_machine,
                         CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(Result<std::unique_ptr<Node>>)>(
        detail::initiator(
            executor(),
            [this, group, &state_machine](auto handler, auto given) {
              start_group(group, std::move(given), state_machine, {std::move(handler), executor()});
            }),
        token,
        std::move(options));
  }

  /// Erases the data of a group that is not running, and completes with void(Result<void>). An
  /// owned replica is stopped first. That replica can never start again, so remove it from its
  /// group first. The host can get a new replica of the group later.
  ///
  /// Errors:
  /// - not_found: The group is not stored here.
  /// - already_exists: The group runs, or is being started or erased.
  /// - out_of_space: The log lacks the disk space to record the erasure.
  /// - io_error: The replica is erased, but some of its files are left. Call again.
  /// - storage_failed: A write to the log has failed.
  /// - stopped: The host is stopping or has stopped.
  template <class CompletionToken>
  auto async_erase_group(GroupId group, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(Result<void>)>(
        detail::initiator(
            executor(),
            [this, group](auto handler) { erase_group(group, {std::move(handler), executor()}); }),
        token);
  }

  /// Moves the replicas of the host `from` to the hosts `to`, in all groups that this host stores,
  /// and completes with void(Result<void>). `from` may be this host, or a dead one. The hosts of
  /// `to` take turns, and a group skips those on which it has a voter. A learner on `from` is
  /// removed. Each move is that of Node::async_move_replica(), and is logged as `drain_progress`.
  ///
  /// One group's error does not end the call. The result has the first error, and counts the groups
  /// that are left. Repeat the call to continue. Errors:
  /// - Those of Node::async_move_replica().
  /// - already_exists: A group has a voter on each host of `to`.
  /// - is_witness: This host has only a witness of a group, so call a host with a data member.
  /// - stopped: This host's replica of a group is not running.
  /// - commit_unknown: A CallLimits has ended the call. The moves begin no further step.
  template <class CompletionToken>
  auto async_drain(NodeId from, std::vector<Member> to, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(Result<void>)>(
        detail::initiator(
            executor(),
            [this, from](auto handler, const std::vector<Member>& targets) {
              drain(from, targets, {std::move(handler), executor(), detail::Effect::unknown});
            }),
        token,
        std::move(to));
  }

  /// Replaces NodeOptions::held_level in all groups that run here, or start here later, until the
  /// host stops. Without a value it ends the hold. Threads: any.
  void hold_level(std::optional<std::uint32_t> level);

  /// Stops every group as Node::async_stop() does, and closes the connections. Completes with
  /// void(error_code), never with an error, when none of raftkit's threads is left in the
  /// application's code.
  template <class CompletionToken>
  auto async_stop(CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code)>(
        detail::initiator(executor(),
                          [this](auto handler) { stop({std::move(handler), executor()}); }),
        token);
  }

  /// Returns the status of the host, without waiting for disk, network or state machines.
  [[nodiscard]] HostStatus status() const;

  /// Calls `observer` on `on` when the status of a group changes, by the rules of
  /// Node::subscribe(). It covers every group that runs now or is started later.
  Subscription subscribe(boost::asio::any_io_executor on,
                         std::function<void(GroupId, const NodeStatus&)> observer);

 private:
  friend class runtime::GroupManager;
  explicit Host(std::shared_ptr<runtime::GroupManager> impl);

  [[nodiscard]] boost::asio::any_io_executor executor() const;
  void start_group(GroupId group,
                   GroupOptions options,
                   StateMachine& state_machine,
                   detail::Completion<Result<std::unique_ptr<Node>>> done);
  void start_replica(GroupId group, ReplicaOptions options, detail::Completion<Result<void>> done);
  void erase_group(GroupId group, detail::Completion<Result<void>> done);
  void drain(NodeId from, std::vector<Member> to, detail::Completion<Result<void>> done);
  void stop(detail::Completion<error_code> done);

  std::shared_ptr<runtime::GroupManager> impl_;
};

}  // namespace raftkit
