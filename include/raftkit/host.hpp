// Many Raft groups in one process, on one port, one log and a fixed number of threads.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12
#include <vector>

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/async_result.hpp>

#include "raftkit/detail/completion.hpp"
#include "raftkit/group_stores.hpp"
#include "raftkit/node.hpp"
#include "raftkit/seed.hpp"

namespace raftkit {

namespace runtime {
class GroupManager;
}

/// Ranks a host as the leader of a group. The voter with the highest rank is preferred. The
/// function must give the same results on all hosts. It runs on the host's strand, and must not
/// block. An exception counts as the rank 0.
using LeaderRank = std::function<std::uint64_t(GroupId group, NodeId host)>;

/// The settings that all groups of a host share.
struct HostOptions {
  ClusterId cluster;
  /// The host's ID, data directory and addresses. `id` and `store` are required.
  Member self;

  /// These apply to every group. They may differ between hosts, as during a rolling restart.
  std::chrono::milliseconds heartbeat_interval{100};
  std::chrono::milliseconds election_timeout{1000};

  /// The threads that run the state machines, from 1 to 256. A state machine that blocks holds one
  /// of them. Snapshots are restored on all but one. Unless this is 1, up to 16 spare threads stand
  /// in for those that are held for an election timeout.
  std::size_t apply_threads = 2;
  std::chrono::microseconds worker_spin{0};  ///< as in NodeOptions

  /// While the log is larger, the host frees its oldest part: it moves the entries of small groups
  /// and has the other groups take snapshots. At least 1 MiB.
  std::uint64_t max_log_bytes = std::uint64_t{1} << 30;
  /// The memory for the proposals and entries of all groups, at least 1 MiB. Above a quarter of it,
  /// the host drops cached entries. Above half, the groups that hold more than their share refuse
  /// proposals with `overloaded`. At the limit, all groups do. What one group holds beyond half
  /// does not count against the others.
  std::size_t max_held_bytes = std::size_t{512} << 20;
  /// The host refuses to start a new group when it stores this many.
  std::size_t max_groups = 100'000;
  /// After a start or the loss of another host, idle groups wake only while fewer than this many
  /// are awake. A request wakes its group at once.
  std::size_t max_waking = 512;
  /// How many snapshots the host sends at a time, and how many it receives.
  std::size_t max_snapshots = 2;

  /// Leaders hand over to a voter of a higher rank once its host has been reachable for 30 election
  /// timeouts. Turn it off to place leaders with Node::async_transfer_leadership().
  bool balance_leaders = true;
  LeaderRank rank = {};  ///< empty: a hash of the group and the host
  HealthOptions health = {};

  /// Errors: invalid_option, naming the field, the value and the bound.
  [[nodiscard]] Result<void> validate() const;
};

/// What a host is made of. Log, stores and transport are required.
struct HostParts {
  std::unique_ptr<LogStorage> log;  ///< must also be a SharedLog
  std::unique_ptr<GroupStores> stores;
  TransportFactory transport;  ///< its result must also be a GroupTransport
  std::shared_ptr<LogSink> log_sink = null_log_sink();
  /// Receives the sums over all groups; may be null.
  std::shared_ptr<MetricsSink> metrics = nullptr;
  /// With this factory the host *owns its replicas*. It starts those that it has stored and those
  /// that a group adds on it, and erases those that their group has removed. It calls the factory
  /// on worker threads at each start of a data member, perhaps for several groups at once, and
  /// before create() has returned. An error or exception fails only that replica.
  std::function<Result<std::unique_ptr<StateMachine>>(GroupId group, bool is_first_start)>
      state_machine = {};
  /// Changes the options of an owned replica at each start, on the same thread. They begin as
  /// Host::node_options() without `promote_learners`.
  std::function<void(GroupId group, NodeOptions& options)> tune_group = {};
};

/// How a replica of a group starts.
struct GroupOptions {
  /// Begin with Host::node_options(). For a new group set `bootstrap`, alike on all of its hosts.
  /// For a replica that is added to a group, set `join`, and set `self.id` to the ID that
  /// Node::async_add_learner() gave. A stored replica needs neither. A witness needs
  /// `self.is_witness` at every start.
  NodeOptions node;
  /// The data of a new group. Every founder needs the same data: their member IDs include its
  /// digest, so founders with other data do not form a group. Seed::founding is not used.
  SeedFactory seed = {};
  /// To found a group again on hosts that have erased it, give all founders a number that was not
  /// used for the group before. Their member IDs include it. A replica that joins with
  /// `bootstrap` set needs the same number, because it replays the log from these founders.
  std::uint64_t generation = 0;
  /// Makes a stored replica the only member of its group, for when most members are gone for good.
  /// Everything in its log is then committed. The group ignores its old replicas from then on, but
  /// these can still serve old data until they are erased.
  bool force_new_group = false;
  /// The Membership::level at which a new group begins, so that its first command already has it,
  /// even while a founder is down. All founders need the same number, or they refuse each other,
  /// and so does a replica that joins with `bootstrap` set. It must exceed neither
  /// CommandVersions::newest nor NodeOptions::held_level. A stored replica ignores it, and a seed
  /// has a level of its own.
  std::uint32_t level = 0;
};

/// How a replica begins on a host that owns its replicas. With the defaults, a stored one starts
/// again.
struct ReplicaOptions {
  std::vector<Member> founders = {};  ///< the hosts of a new group, as for founding_membership()
  SeedFactory seed = {};              ///< as in GroupOptions
  std::uint64_t generation = 0;       ///< as in GroupOptions
  bool force_new_group = false;       ///< as in GroupOptions; a running replica is stopped first
  /// The `id` and `is_witness` of a member that was added. It is needed only under a leader of
  /// raftkit 0.3.0, which tells no host of its new member.
  std::optional<Member> added = {};
  std::uint32_t level = 0;  ///< as in GroupOptions
};

/// A stored replica that has stopped with an error, or could not start.
struct FailedReplica {
  GroupId group;
  /// The first entry that it has not applied; 0 if it could not start. If apply() has thrown, the
  /// error names the entries of that call.
  Index index;
  Error error;
};

/// The state of a host as a whole. It is at most one heartbeat interval old.
struct HostStatus {
  NodeId id;
  std::size_t groups = 0;      ///< that are running
  std::size_t leaders = 0;     ///< groups that this host leads
  std::size_t leaderless = 0;  ///< groups whose leader is not known here
  std::size_t awake = 0;       ///< groups that get ticks; the others cost no CPU time
  std::size_t waiting = 0;     ///< groups that wait for their turn to wake
  std::size_t held_bytes = 0;  ///< see HostOptions::max_held_bytes
  std::uint64_t log_bytes = 0;
  bool log_full = false;  ///< the log's disk is full, and all groups refuse proposals
  /// The groups that keep the log above HostOptions::max_log_bytes, because they are not started,
  /// cannot take snapshots or have stalled. Ascending.
  std::vector<GroupId> holding_log = {};
  std::optional<Error> failure = {};  ///< why the host stopped by itself, with all its groups
  /// Ascending by group. A replica stays listed until it is started again or erased. One that its
  /// group has removed is not listed.
  std::vector<FailedReplica> failed = {};
};

/// Returns the membership of a new group with one voter on each of `hosts`, of which only `id`,
/// `peer_urls` and `is_witness` are used.
[[nodiscard]] MembershipPtr founding_membership(const std::vector<Member>& hosts);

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
  /// `executor`. Errors: invalid_option · invalid_argument (a part is missing) · not_supported (the
  /// log or the transport cannot be shared) · io_error · address_unavailable · overloaded (the
  /// system has no thread left).
  static Result<std::unique_ptr<Host>> create(boost::asio::any_io_executor executor,
                                              const HostOptions& options,
                                              HostParts parts);

  Host(const Host&) = delete;
  Host(Host&&) = delete;
  Host& operator=(const Host&) = delete;
  Host& operator=(Host&&) = delete;
  // NOLINTNEXTLINE(bugprone-exception-escape): Asio throws only for an empty executor
  ~Host();

  /// Returns the groups that have data here, running or not, in ascending order. After a restart
  /// the application starts these, unless the host owns its replicas.
  [[nodiscard]] std::vector<GroupId> stored_groups() const;
  [[nodiscard]] bool is_stored(GroupId group) const;

  /// Returns options with this host's identity and timing.
  [[nodiscard]] NodeOptions node_options() const;

  /// Returns the status of each stored replica, in ascending order of groups. Of one that is not
  /// running, only `group` and `failure` are set.
  [[nodiscard]] std::vector<NodeStatus> replicas() const;

  /// Returns an owned replica, or null unless it is running. Keep the result for one request, and
  /// for as long as you use the state machine or a captured state. The host destroys a stopped
  /// replica's state machine when all copies are gone, and cannot start or erase the replica
  /// before. When the host is destroyed, so are all state machines.
  [[nodiscard]] std::shared_ptr<Node> find(GroupId group) const;

  /// Founds, restores or restarts an owned replica, and completes with void(Result<void>) when it
  /// is running. A program can make the same call with `founders` at each start. Errors: those of
  /// async_start_group() and of the factory, which are also logged · not_found (this host is no
  /// founder) · already_exists (there is a seed or a generation, and the group is stored) ·
  /// invalid_argument (the host does not own its replicas).
  template <class CompletionToken>
  auto async_start_replica(GroupId group, ReplicaOptions options, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(Result<void>)>(
        [this, group](auto handler, ReplicaOptions given) {
          detail::Completion<Result<void>> done(std::move(handler), executor());
          start_replica(group, std::move(given), std::move(done));
        },
        token,
        std::move(options));
  }

  /// Starts this host's replica of `group`, and completes with void(Result<std::unique_ptr<Node>>).
  /// A new replica is durable by then. Calls that overlap share their syncs. `state_machine` must
  /// live until the Node is destroyed or the call has failed, and one in memory must be empty.
  /// Errors: those of Node::create() · already_exists (the group runs here, or another member of it
  /// is stored here) · removed (this replica was erased) · overloaded (HostOptions::max_groups) ·
  /// stopped · those of the seed · invalid_argument (the host owns its replicas).
  template <class CompletionToken>
  auto async_start_group(GroupId group,
                         GroupOptions options,
                         StateMachine& state_machine,
                         CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(Result<std::unique_ptr<Node>>)>(
        [this, group, &state_machine](auto handler, auto given) {
          start_group(group, std::move(given), state_machine, {std::move(handler), executor()});
        },
        token,
        std::move(options));
  }

  /// The same with only GroupOptions::node.
  template <class CompletionToken>
  auto async_start_group(GroupId group,
                         NodeOptions options,
                         StateMachine& state_machine,
                         CompletionToken&& token) {
    return async_start_group(group,
                             GroupOptions{.node = std::move(options)},
                             state_machine,
                             std::forward<CompletionToken>(token));
  }

  /// Erases the data of a group that is not running, and completes with void(Result<void>). An
  /// owned replica is stopped first. That replica can never start again, so remove it from its
  /// group first. The host can get a new replica of the group later. Errors: not_found ·
  /// already_exists (the group runs, or is being started or erased) · out_of_space · io_error (the
  /// replica is erased but some files are left; call again) · storage_failed · stopped.
  template <class CompletionToken>
  auto async_erase_group(GroupId group, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(Result<void>)>(
        [this, group](auto handler) {
          erase_group(group, {std::move(handler), executor()});
        },
        token);
  }

  /// Stops every group as Node::async_stop() does, and closes the connections. Completes with
  /// void(error_code), never with an error, when none of raftkit's threads is left in the
  /// application's code.
  template <class CompletionToken>
  auto async_stop(CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code)>(
        [this](auto handler) {
          stop({std::move(handler), executor()});
        },
        token);
  }

  /// Does not wait for disk, network or state machines.
  [[nodiscard]] HostStatus status() const;

  /// Like Node::subscribe() for every group that runs now or is started later.
  Subscription subscribe(boost::asio::any_io_executor on,
                         std::function<void(GroupId, const NodeStatus&)> observer);

 private:
  explicit Host(std::shared_ptr<runtime::GroupManager> impl);

  [[nodiscard]] boost::asio::any_io_executor executor() const;
  void start_group(GroupId group,
                   GroupOptions options,
                   StateMachine& state_machine,
                   detail::Completion<Result<std::unique_ptr<Node>>> done);
  void start_replica(GroupId group, ReplicaOptions options, detail::Completion<Result<void>> done);
  void erase_group(GroupId group, detail::Completion<Result<void>> done);
  void stop(detail::Completion<error_code> done);

  std::shared_ptr<runtime::GroupManager> impl_;
};

}  // namespace raftkit
