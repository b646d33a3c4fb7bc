// A member or a host on threads of its own, for programs that do not use Asio.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <iosfwd>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "raftkit/backup.hpp"
#include "raftkit/detail/answer.hpp"
#include "raftkit/detail/asio_check.hpp"
#include "raftkit/launch_options.hpp"
#include "raftkit/membership_change.hpp"
#include "raftkit/sessions.hpp"

namespace raftkit {

class Node;
/// The calls on one group's replica in a Service.
///
/// A call blocks and returns a Result. If its last argument is a callback, it returns at once, and
/// the callback gets that Result. Callbacks run one at a time on a thread that does nothing else,
/// so they may block and make blocking calls. They must not throw. A blocking call fails at
/// once with invalid_argument on the protocol's thread of the same Service, and inside the calls of
/// its state machines. The function of a read may wait for another group, if the host has several
/// apply threads.
///
/// Each call has the errors of the call of Node that it names, and those of CallLimits. It fails
/// with `stopped` while the replica is not running. That includes the time after the Service's
/// destructor has begun, when a callback runs inside its call. A callback must therefore not
/// repeat a call that has failed with `stopped`.
///
/// A Replica is cheap to copy, and stays valid when a host restarts the replica. Thread-safe.
class Replica {
 public:
  /// Replicates `command` as Node::async_propose() does, and gives a Result<ProposeResult>. If the
  /// state machine has sessions, the command goes through a Session, which repeats it safely. With
  /// PlacementOptions, the call also works on a host without a replica, and fails with not_found
  /// for a group that the cluster does not have.
  template <class Done = detail::Wait>
  [[nodiscard]] auto propose(Bytes command, const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_propose, limits, std::move(command));
  }

  /// Replicates a command of the leader of `term` as Node::async_propose_in_term() does, and gives
  /// a Result<ProposeResult>. It uses no session, even if the state machine has them.
  template <class Done = detail::Wait>
  [[nodiscard]] auto propose_in_term(Term term,
                                     Bytes command,
                                     const CallLimits& limits = {},
                                     Done done = {}) const {
    return call(std::move(done), &Replica::start_propose_in_term, limits, term, std::move(command));
  }

  /// Proposes the request of a client that has its own session, as Session::async_forward() does.
  /// Gives a Result<ProposeResult>. With PlacementOptions, the call works on any host as propose()
  /// does. It then tries other replicas for SessionClientOptions::retry_for, and its error covers
  /// all those attempts.
  template <class Done = detail::Wait>
  [[nodiscard]] auto forward(SessionRequest request,
                             const CallLimits& limits = {},
                             Done done = {}) const {
    return call(std::move(done), &Replica::start_forward, limits, std::move(request));
  }

  /// Calls StateMachine::answer_query() in a linearizable read, and gives its Result<Bytes>. With
  /// PlacementOptions, the call works on any host as propose() does, and tries other replicas for
  /// SessionClientOptions::retry_for.
  template <class Done = detail::Wait>
  [[nodiscard]] auto query(Bytes question, const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_query, limits, std::move(question));
  }

  /// Waits until the answer to `question` differs from `known`, and gives it as query() does. It
  /// misses no change that lasts, but it may miss one that the next commands undo. Only commands
  /// make it look again, and it lets an idle group sleep. With PlacementOptions, it works on any
  /// host and follows the group's moves.
  ///
  /// Errors:
  /// - timed_out: CallLimits::timeout has passed, which may exceed NodeOptions::request_timeout.
  ///   Without one, the call waits for any time.
  /// - overloaded: The watches of this host or member take 128 MiB. Each counts 1 KiB, and the
  ///   sizes of `question` and `known`.
  /// - no_leader: The replica has lost touch with its group, and no other one could be asked.
  /// - Those of query().
  template <class Done = detail::Wait>
  [[nodiscard]] auto watch(Bytes question,
                           Bytes known,
                           const CallLimits& limits = {},
                           Done done = {}) const {
    return call(
        std::move(done), &Replica::start_watch, limits, std::move(question), std::move(known));
  }

  /// Gives the hosts of the group's replicas as a Result<std::vector<Member>>, with the attributes
  /// that they publish. The leader comes first if there is one, and unreachable hosts come last.
  /// The list of the hosts may be an election timeout old. A host that has just started first waits
  /// up to two election timeouts for that list. It needs PlacementOptions.
  template <class Done = detail::Wait>
  [[nodiscard]] auto locate(Done done = {}) const {
    return call(std::move(done), &Replica::start_locate);
  }

  /// Makes a linearizable read as Node::async_read() does. It calls `look` with the state machine
  /// as a `const Machine&`, between two batches of commands, and gives a Result of what `look`
  /// returns. `Machine` is the type that the factory makes or, with RTTI, the one in its
  /// SessionStateMachine. `look` never runs after the call has ended.
  template <class Machine, class Look, class Done = detail::Wait>
  [[nodiscard]] auto read(Look look, const CallLimits& limits = {}, Done done = {}) const {
    return read_with<Machine>(&Replica::start_read, std::move(look), limits, std::move(done));
  }

  /// Does what a blocking read() does, but calls `look` on the calling thread, while commands are
  /// applied and other reads run. Use it for a state machine that is thread-safe, as
  /// RocksDbStateMachine is, on which `look` sees one state. If `look` throws StateDamaged, the
  /// replica is repaired, and the error is `damaged`. Any other exception reaches the caller.
  template <class Machine, class Look>
  [[nodiscard]] auto read_in_parallel(Look look, const CallLimits& limits = {}) const {
    Result<std::decay_t<std::invoke_result_t<Look&, const Machine&>>> value = Errc::stopped;
    const auto outcome = read_here(
        limits, [&](const StateMachine& machine) { look_at<Machine>(machine, look, value); });
    if (!outcome) value = outcome.error();
    return value;
  }

  /// Reads as read() does, but without a quorum and perhaps old data, as Node::async_read_local()
  /// does. `look` may take a `const ReadPosition&` as its second argument.
  template <class Machine, class Look, class Done = detail::Wait>
  [[nodiscard]] auto read_local(Look look, const CallLimits& limits = {}, Done done = {}) const {
    return read_with<Machine>(&Replica::start_read_local, std::move(look), limits, std::move(done));
  }

  /// Waits until the state machine has all acknowledged commands, as Node::async_read_index() does,
  /// and gives a Result<Index>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto read_index(const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_read_index, limits);
  }

  /// Waits until this replica has applied `index`, as Node::async_wait_applied() does, and gives a
  /// Result<Index>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto wait_applied(Index index,
                                  std::chrono::milliseconds timeout,
                                  const CallLimits& limits = {},
                                  Done done = {}) const {
    return call(std::move(done), &Replica::start_wait_applied, limits, index, timeout);
  }

  /// Asks the member `to` as Node::async_request() does, and gives its reply as a Result<Bytes>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto request(NodeId to,
                             Bytes message,
                             const CallLimits& limits = {},
                             Done done = {}) const {
    return call(std::move(done), &Replica::start_request, limits, to, std::move(message));
  }

  /// Adds a member as Node::async_add_learner() does, and gives its ID as a Result<NodeId>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto add_learner(const std::string& peer_urls,
                                 const CallLimits& limits = {},
                                 Done done = {}) const {
    return call(std::move(done), &Replica::start_add_learner, limits, peer_urls);
  }

  /// Adds a learner on `host`, which is Service::self() there, and gives its ID as a
  /// Result<NodeId>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto add_learner_on(const Member& host,
                                    const CallLimits& limits = {},
                                    Done done = {}) const {
    return call(std::move(done), &Replica::start_add_learner_on, limits, host);
  }

  /// Adds a witness as Node::async_add_witness() does, and gives its ID as a Result<NodeId>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto add_witness(const std::string& peer_urls,
                                 const CallLimits& limits = {},
                                 Done done = {}) const {
    return call(std::move(done), &Replica::start_add_witness, limits, peer_urls);
  }

  /// Adds a witness on `host`, which is Service::self() there, and gives its ID as a
  /// Result<NodeId>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto add_witness_on(const Member& host,
                                    const CallLimits& limits = {},
                                    Done done = {}) const {
    return call(std::move(done), &Replica::start_add_witness_on, limits, host);
  }

  /// Makes a voter of a learner as Node::async_promote() does, and gives a Result<void>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto promote(NodeId learner, const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_promote, limits, learner);
  }

  /// Removes a member as Node::async_remove() does, and gives a Result<void>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto remove(NodeId member, const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_remove, limits, member);
  }

  /// Changes the membership as Node::async_change_membership() does, and gives a
  /// Result<MembershipPtr>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto change_membership(const MembershipChange& change,
                                       const CallLimits& limits = {},
                                       Done done = {}) const {
    return call(std::move(done), &Replica::start_change, limits, change);
  }

  /// Moves a replica to another host as Node::async_move_replica() does, and gives a Result<void>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto move_replica(NodeId from,
                                  const Member& to,
                                  const CallLimits& limits = {},
                                  Done done = {}) const {
    return call(std::move(done), &Replica::start_move, limits, from, to);
  }

  /// Hands the leadership over as Node::async_transfer_leadership() does, and gives a Result<void>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto transfer_leadership(std::optional<NodeId> target = {},
                                         const CallLimits& limits = {},
                                         Done done = {}) const {
    return call(std::move(done), &Replica::start_transfer_leadership, limits, target);
  }

  /// Takes the leadership over as Node::async_request_leadership() does, and gives a Result<void>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto request_leadership(const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_request_leadership, limits);
  }

  /// Compacts the log as Node::async_snapshot() does, and gives a Result<Index>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto snapshot(const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_snapshot, limits);
  }

  /// Compares the replicas as Node::async_compare() does, and gives a Result<DigestComparison>.
  template <class Done = detail::Wait>
  [[nodiscard]] auto compare(const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_compare, limits);
  }

  /// Writes a backup file as Node::async_backup() does, and gives a Result<BackupInfo>. Call
  /// read_index() first if it must have all acknowledged commands. The Service's destructor cancels
  /// it.
  template <class Done = detail::Wait>
  [[nodiscard]] auto backup(std::string path, BackupOptions options = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_backup, std::move(path), std::move(options));
  }

  /// Captures the state as Node::async_capture() does, and gives a
  /// Result<std::unique_ptr<SnapshotSource>>. The Service's destructor waits until the source is
  /// destroyed.
  template <class Done = detail::Wait>
  [[nodiscard]] auto capture(const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_capture, limits);
  }

  /// Stops this replica as Node::async_stop() does, and gives a Result<void>. On a host,
  /// Service::start_replica() starts it again.
  template <class Done = detail::Wait>
  [[nodiscard]] auto stop(Done done = {}) const {
    return call(std::move(done), &Replica::start_stop);
  }

  /// Replaces this replica's state as Node::repair() does. It does not wait.
  [[nodiscard]] Result<void> repair(std::optional<NodeId> source = {}) const;
  /// Starts a repair as Node::repair_damage() does. It does not wait.
  [[nodiscard]] Result<void> repair_damage(
      std::string what, UntilRepaired meanwhile = UntilRepaired::stop_serving) const;
  /// Ends a repair as Node::report_intact() does. It does not wait.
  [[nodiscard]] Result<void> report_intact() const;
  /// Frees disk space as Node::shrink_log() does. It does not wait.
  [[nodiscard]] Result<void> shrink_log() const;
  /// Changes the priority in elections as Node::set_priority() does. It does not wait.
  [[nodiscard]] Result<void> set_priority(std::uint32_t priority) const;

  /// Returns what the replica knows now, without waiting. If the replica has failed and is no
  /// longer running, the error `stopped` names the cause, and Service::host_status() has more.
  [[nodiscard]] Result<NodeStatus> status() const;

  /// Returns the Node for a program that uses Asio, or null unless the replica is
  /// running. Using it needs node.hpp. Keep the result for one request, because the Service's
  /// destructor waits for it.
  [[nodiscard]] std::shared_ptr<Node> node() const;

 private:
  friend class Service;
  friend class assembly::RunningService;
  using Reader = std::function<void(const StateMachine&)>;
  using PositionedReader = std::function<void(const StateMachine&, const ReadPosition&)>;

  Replica(std::shared_ptr<assembly::RunningService> service, GroupId group)
      : service_(std::move(service)), group_(group) {}

  [[nodiscard]] detail::Callee callee() const { return {service_.get(), group_}; }

  template <class Done, class T, class... Parameters, class... Arguments>
  [[nodiscard]] auto call(Done done,
                          void (Replica::*start)(detail::Answer<T>, Parameters...) const,
                          Arguments&&... arguments) const {
    return detail::answer_to<T>(callee(), std::move(done), [&](detail::Answer<T> answer) {
      (this->*start)(std::move(answer), std::forward<Arguments>(arguments)...);
    });
  }

  template <class Machine, class Start, class Look, class Done>
  [[nodiscard]] auto read_with(Start start, Look look, const CallLimits& limits, Done done) const {
    constexpr bool is_reader = std::is_invocable_v<Look&, const Machine&> ||
                               std::is_invocable_v<Look&, const Machine&, const ReadPosition&>;
    static_assert(is_reader,
                  "the function of a read must take the state machine as const Machine&");
    if constexpr (is_reader)
      return run_read<Machine>(start, std::move(look), limits, std::move(done));
  }

  template <class Machine, class Start, class Look, class Done>
  [[nodiscard]] auto run_read(Start start, Look look, const CallLimits& limits, Done done) const {
    const auto at = [own = std::make_shared<Look>(std::move(look))](const Machine& machine,
                                                                    const ReadPosition& position) {
      if constexpr (std::is_invocable_v<Look&, const Machine&>) {
        return (*own)(machine);
      } else {
        return (*own)(machine, position);
      }
    };
    using Value = std::invoke_result_t<decltype(at), const Machine&, ReadPosition>;
    return detail::answer_to<Value>(callee(), std::move(done), [&](detail::Answer<Value> answer) {
      const auto value = std::make_shared<Result<Value>>(Errc::stopped);
      auto give = [value, to = std::move(answer.give)](const Result<void>& outcome) {
        outcome ? to(std::move(*value)) : to(outcome.error());
      };
      (this->*start)({std::move(give), answer.is_callback},
                     limits,
                     [value, at](const StateMachine& machine, const ReadPosition& position) {
                       const auto here = [&](const Machine& own) { return at(own, position); };
                       look_at<Machine>(machine, here, *value);
                     });
    });
  }

  template <class Machine, class Look, class Value>
  static void look_at(const StateMachine& machine, Look& look, Result<Value>& value) {
#ifdef __cpp_rtti
    const auto* own = dynamic_cast<const Machine*>(&machine);
    if (const auto* outer =
            own == nullptr ? dynamic_cast<const SessionStateMachine*>(&machine) : nullptr)
      own = dynamic_cast<const Machine*>(&outer->machine());
#else
    const auto* own = static_cast<const Machine*>(&machine);
#endif
    if (own == nullptr) {
      value =
          Error(Errc::invalid_argument, "the read names another type than the factory has made");
    } else if constexpr (std::is_void_v<Value>) {
      look(*own);
      value = {};
    } else {
      value = look(*own);
    }
  }

  void start_propose(detail::Answer<ProposeResult> answer,
                     const CallLimits& limits,
                     Bytes command) const;
  void start_query(detail::Answer<Bytes> answer, const CallLimits& limits, Bytes question) const;
  void start_watch(detail::Answer<Bytes> answer,
                   const CallLimits& limits,
                   Bytes question,
                   Bytes known) const;
  void start_locate(detail::Answer<std::vector<Member>> answer) const;
  void start_forward(detail::Answer<ProposeResult> answer,
                     const CallLimits& limits,
                     SessionRequest request) const;
  void start_read(detail::Answer<void> answer,
                  const CallLimits& limits,
                  PositionedReader look) const;
  void start_read_local(detail::Answer<void> answer,
                        const CallLimits& limits,
                        PositionedReader look) const;
  [[nodiscard]] Result<void> read_here(const CallLimits& limits, const Reader& look) const;
  void start_add_learner(detail::Answer<NodeId> answer,
                         const CallLimits& limits,
                         const std::string& peer_urls) const;
  void start_promote(detail::Answer<void> answer, const CallLimits& limits, NodeId learner) const;
  void start_remove(detail::Answer<void> answer, const CallLimits& limits, NodeId member) const;
  void start_change(detail::Answer<MembershipPtr> answer,
                    const CallLimits& limits,
                    const MembershipChange& change) const;
  void start_move(detail::Answer<void> answer,
                  const CallLimits& limits,
                  NodeId from,
                  const Member& to) const;
  void start_snapshot(detail::Answer<Index> answer, const CallLimits& limits) const;
  void start_compare(detail::Answer<DigestComparison> answer, const CallLimits& limits) const;
  void start_propose_in_term(detail::Answer<ProposeResult> answer,
                             const CallLimits& limits,
                             Term term,
                             Bytes command) const;
  void start_read_index(detail::Answer<Index> answer, const CallLimits& limits) const;
  void start_wait_applied(detail::Answer<Index> answer,
                          const CallLimits& limits,
                          Index index,
                          std::chrono::milliseconds timeout) const;
  void start_request(detail::Answer<Bytes> answer,
                     const CallLimits& limits,
                     NodeId to,
                     Bytes message) const;
  void start_add_learner_on(detail::Answer<NodeId> answer,
                            const CallLimits& limits,
                            const Member& host) const;
  void start_add_witness(detail::Answer<NodeId> answer,
                         const CallLimits& limits,
                         const std::string& peer_urls) const;
  void start_add_witness_on(detail::Answer<NodeId> answer,
                            const CallLimits& limits,
                            const Member& host) const;
  void start_transfer_leadership(detail::Answer<void> answer,
                                 const CallLimits& limits,
                                 std::optional<NodeId> target) const;
  void start_request_leadership(detail::Answer<void> answer, const CallLimits& limits) const;
  void start_backup(detail::Answer<BackupInfo> answer,
                    std::string path,
                    BackupOptions options) const;
  void start_capture(detail::Answer<std::unique_ptr<SnapshotSource>> answer,
                     const CallLimits& limits) const;
  void start_stop(detail::Answer<void> answer) const;

  std::shared_ptr<assembly::RunningService> service_;
  GroupId group_;
};

/// What Service::start() takes besides the options of the member or the host. The callbacks follow
/// the rules of Replica, and may run before start() has returned.
struct ServiceOptions {
  /// The service calls this once if the member, or the host as a whole, cannot go on. The error is
  /// Errc::removed for a member that the cluster has removed.
  std::function<void(const Error&)> on_failure = {};
  /// The service calls this whenever Node::subscribe() would, for the replicas of all groups.
  std::function<void(const NodeStatus&)> on_status = {};
  /// The options of the sessions that Replica::propose() opens. With PlacementOptions, commands
  /// wait up to HostOptions::max_held_bytes instead of `max_waiting_bytes`, and the default of
  /// `max_answer_bytes` is 16 MiB.
  SessionClientOptions sessions = {.session = {.max_unanswered = 1024}, .max_waiting_bytes = {}};
  /// The service calls this once for each term in which a replica here leads its group, when the
  /// replica has applied all commands of earlier leaders. It runs on a thread of its own, and may
  /// block until the token asks it to stop. That happens when the leadership or the Service ends.
  /// A group's next call waits until it has returned. Another host may lead before this one knows
  /// it, so propose with Replica::propose_in_term().
  std::function<void(const Replica&, Term, std::stop_token)> while_leading = {};
};

/// A running member or host, which owns its threads. The calls that it inherits from Replica go to
/// group 0, which is the only group of a member. NodeOptions::answer runs on a thread of its own,
/// and may make blocking calls. Thread-safe.
class Service : public Replica {
 public:
  /// Starts a member. It blocks and fails as launch() does.
  [[nodiscard]] static Result<Service> start(LaunchOptions member, ServiceOptions options = {});
  /// Starts a host, which needs HostLaunchOptions::state_machine. It blocks and fails as
  /// launch_host() does.
  [[nodiscard]] static Result<Service> start(HostLaunchOptions host, ServiceOptions options = {});

  /// Takes over a running service. `other` may only be destroyed afterwards.
  Service(Service&& other) noexcept = default;
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;
  Service& operator=(Service&&) = delete;
  /// Stops as Node::async_stop() does, answers all calls, waits for the callbacks and destroys the
  /// state machines. It must not run in a callback.
  ~Service();

  /// Blocks until SIGINT or SIGTERM arrives or the service fails, and then stops it. The exit
  /// status that it returns, and the other signals, are those of raftkit::run_until_signal(). Only
  /// this call and run_with_input() handle signals. Call one of them, and at most once.
  [[nodiscard]] int run_until_signal();
  /// Does the same for a program that reads its standard input. It calls `read` on this thread with
  /// a stream of that input, and returns when `read` does. A signal or a failure of the service
  /// ends the stream. Under systemd, and as process 1 of a container, nothing else ends it.
  [[nodiscard]] int run_with_input(const std::function<void(std::istream&)>& read);

  /// Keeps Membership::level from rising above `level`, or ends that hold, as Node::hold_level() or
  /// Host::hold_level() does.
  void hold_level(std::optional<std::uint32_t> level);

  /// Returns the calls on a host's replica of `group`, which need not exist yet.
  [[nodiscard]] Replica replica(GroupId group) const { return {service_, group}; }

  /// Founds or restores a replica as Host::async_start_replica() does, and gives a Result<void>. On
  /// a member the error is not_supported. It waits for no other host, and takes no CallLimits.
  template <class Done = detail::Wait>
  [[nodiscard]] auto start_replica(GroupId group, ReplicaOptions options, Done done = {}) {
    return detail::answer_to<void>(
        {service_.get()}, std::move(done), [&](detail::Answer<void> answer) {
          begin_replica(std::move(answer), group, std::move(options));
        });
  }

  /// Stops and erases a replica as Host::async_erase_group() does, and gives a Result<void>. On a
  /// member the error is not_supported.
  template <class Done = detail::Wait>
  [[nodiscard]] auto erase_replica(GroupId group, Done done = {}) {
    return detail::answer_to<void>(
        {service_.get()}, std::move(done), [&](detail::Answer<void> answer) {
          begin_erasure(std::move(answer), group);
        });
  }

  /// Moves all replicas off a host as Host::async_drain() does, and gives a Result<void>. On a
  /// member the error is not_supported.
  template <class Done = detail::Wait>
  [[nodiscard]] auto drain(NodeId from,
                           std::vector<Member> to,
                           const CallLimits& limits = {},
                           Done done = {}) {
    return detail::answer_to<void>(
        {service_.get()}, std::move(done), [&](detail::Answer<void> answer) {
          begin_drain(std::move(answer), limits, from, std::move(to));
        });
  }

  /// Returns the ID, the name and the peer URLs of this host or member. Other hosts need them to
  /// move a replica here.
  [[nodiscard]] Member self() const;
  /// Returns the hosts with which the cluster began, from HostInstance::founding_hosts(). The list
  /// is empty on a member.
  [[nodiscard]] std::vector<Member> founding_hosts() const;
  /// Returns the groups that have data here, as Host::stored_groups() does. A member has only group
  /// 0.
  [[nodiscard]] std::vector<GroupId> stored_groups() const;
  /// Returns the status of each stored replica, as Host::replicas() does. A member has one.
  [[nodiscard]] std::vector<NodeStatus> replicas() const;
  /// Returns the status of the host as a whole. On a member the error is not_supported.
  [[nodiscard]] Result<HostStatus> host_status() const;

  /// Returns the status of the cluster, without waiting. This call and the following ones work on
  /// any host, and fail with not_supported without PlacementOptions.
  [[nodiscard]] Result<ClusterStatus> cluster_status() const;
  /// Has the cluster found the groups that it lacks. It blocks until they are listed. Other hosts
  /// learn of them within an election timeout. After any error, the call can be repeated. The
  /// error is `removed` if one of the groups was removed. The others are then added.
  [[nodiscard]] Result<void> add_groups(const std::vector<GroupId>& groups,
                                        const CallLimits& limits = {});
  /// Removes groups with all their data, also if they have no quorum. That cannot be undone, and
  /// their IDs cannot be used again. It blocks until the removal is recorded. Each host erases its
  /// replicas when it learns of that, and its commands and queries for them then fail with
  /// not_found. A group that is removed already is no error.
  ///
  /// Errors:
  /// - not_found: The cluster has never had one of the groups. None is removed.
  /// - not_supported: A host runs a release before 0.7.0. None is removed.
  /// - After any other error the groups may be removed, and the call can be repeated.
  [[nodiscard]] Result<void> remove_groups(const std::vector<GroupId>& groups,
                                           const CallLimits& limits = {});
  /// Has the cluster move all replicas off a host, which may be dead, or takes that back. It blocks
  /// until that is recorded. Stop the host when ClusterStatus::Host::is_empty. The error for an
  /// unknown host is peer_not_found.
  [[nodiscard]] Result<void> retire(NodeId host,
                                    bool is_retired = true,
                                    const CallLimits& limits = {});
  /// Keeps the cluster from beginning moves, or lets it go on. It blocks until that is recorded.
  [[nodiscard]] Result<void> pause_placement(bool is_paused = true, const CallLimits& limits = {});
  /// Writes all groups and a manifest into `directory` on this host, and blocks meanwhile. Each
  /// group has at least the commands that were acknowledged before the call, but the groups are not
  /// saved at one instant. An earlier backup there stays valid until the new one is complete. The
  /// errors are those of write_backup() and of Replica::capture().
  [[nodiscard]] Result<void> backup_cluster(const std::string& directory,
                                            const BackupOptions& options = {});

 private:
  explicit Service(std::shared_ptr<assembly::RunningService> service)
      : Replica(std::move(service), GroupId{0}) {}

  void begin_replica(detail::Answer<void> answer, GroupId group, ReplicaOptions options);
  void begin_erasure(detail::Answer<void> answer, GroupId group);
  void begin_drain(detail::Answer<void> answer,
                   const CallLimits& limits,
                   NodeId from,
                   std::vector<Member> to);
};

}  // namespace raftkit
