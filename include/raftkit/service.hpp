// A member or a host on threads of its own, for programs that do not use Asio.
//
// Tier: start.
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
#include "raftkit/retry.hpp"
#include "raftkit/sessions.hpp"

namespace raftkit {

class Node;
template <class Machine>
class TypedService;
struct RocksDbOptions;
namespace detail {
struct TypedAccess;
}

/// The calls on one group's replica in a Service.
///
/// A call blocks and returns a Result. If its last argument is a callback, it returns at once, and
/// the callback gets that Result. Callbacks run one at a time on a thread that does nothing else,
/// so they may block and make blocking calls. They must not throw. A blocking call fails at
/// once with invalid_argument on the protocol's thread of the same Service, and inside the calls of
/// its state machines. The function of a read may wait for another group, if the host has several
/// apply threads.
///
/// Besides the errors that it lists, each call can end with those of its CallLimits, and fails with
/// `stopped` while the replica is not running. That includes the time after the Service's
/// destructor has begun, when a callback runs inside its call. A callback must therefore not
/// repeat a call that has failed with `stopped`. Where a comment names a call of Node or Host, that
/// call's comment has the details.
///
/// A Replica is cheap to copy, and stays valid when a host restarts the replica. Thread-safe.
class Replica {
 public:
  /// @name Calls that work on any host of a placed cluster
  /// @{

  /// Replicates `command`, and gives a Result<ProposeResult> with the state machine's answer. If
  /// the state machine has sessions, raftkit repeats the command for up to
  /// SessionClientOptions::retry_for, and applies it only once. With PlacementOptions, the call
  /// also works on a host without a replica.
  ///
  ///     const auto done = replica.propose(Bytes::copy_of("add 2"), {.timeout = 2s});
  ///     std::cout << (done ? std::string(done->result.view()) : done.error().message());
  ///     replica.propose(Bytes::copy_of("add 3"), {}, [](const Result<ProposeResult>&) {});
  ///
  /// After commit_unknown the command may still be applied, so repeat it only if applying it twice
  /// is harmless. After any other error it is never applied.
  ///
  /// Errors:
  /// - commit_unknown: The command was sent, and its result has not arrived in time, or is too
  ///   large for a message from another host.
  /// - proposal_dropped: No leader took the command in time.
  /// - no_leader: The group had no leader until the time was up.
  /// - overloaded: Too many commands or bytes are waiting. Try again later.
  /// - command_too_large: The command exceeds NodeOptions::max_command_bytes, or what another
  ///   member can receive.
  /// - invalid_argument: The command is empty, or CommandVersions::of has thrown.
  /// - level_too_low: The command's version is above Membership::level.
  /// - out_of_space: A disk that the command needs is full.
  /// - session_expired: The session of the command has expired, and so has the one that replaced
  ///   it.
  /// - damaged: The replica is not healthy (NodeStatus::health).
  /// - is_witness: The replica is a witness.
  /// - not_found: The placed cluster does not have the group.
  /// - store_mismatch: This placed host has lost its data directory, and the cluster has not listed
  ///   the new one yet.
  template <class Done = detail::Wait>
  [[nodiscard]] auto propose(Bytes command, const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_propose, limits, std::move(command));
  }

  /// Calls StateMachine::answer_query() in a linearizable read, and gives its Result<Bytes>. With
  /// PlacementOptions, the call works on any host, and tries other replicas for
  /// SessionClientOptions::retry_for.
  ///
  ///     if (const auto sum = replica.query(Bytes::copy_of("sum"))) std::cout << sum->view();
  ///
  /// Errors:
  /// - The error that answer_query() returns, if its code is an Errc. It is not_supported if the
  ///   state machine lacks that function.
  /// - query_refused: answer_query() has returned an error of another category.
  /// - state_machine_failed: answer_query() has thrown.
  /// - no_leader: The group had no leader until the time was up.
  /// - timed_out: No quorum confirmed the read in time, or the replica did not catch up in time.
  /// - overloaded: Too many reads are waiting. Try again later.
  /// - command_too_large: The question is too large for a message.
  /// - message_too_large: The answer is too large for a message, and comes from another host.
  /// - damaged: The replica is not healthy (NodeStatus::health).
  /// - is_witness: The replica is a witness.
  /// - not_found: The placed cluster does not have the group.
  /// - store_mismatch: This placed host has lost its data directory, and the cluster has not listed
  ///   the new one yet.
  template <class Done = detail::Wait>
  [[nodiscard]] auto query(Bytes question, const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_query, limits, std::move(question));
  }

  /// Waits until the answer to `question` differs from `known`, and gives it as query() does. It
  /// misses no change that lasts, but it may miss one that the next commands undo. Only commands
  /// make it look again, and it lets an idle group sleep. With PlacementOptions, it works on any
  /// host and follows the group's moves.
  ///
  ///     for (Bytes sum; const auto next = replica.watch(Bytes::copy_of("sum"), sum); sum = *next)
  ///       std::cout << next->view();
  ///
  /// Errors:
  /// - timed_out: CallLimits::timeout has passed. A query during the call has given `known`, and no
  ///   change has arrived in time since. The timeout may exceed NodeOptions::request_timeout.
  ///   Without one, the call waits for any time.
  /// - no_leader: This host cannot tell whether anything has changed. Its first query has not
  ///   succeeded in time, or it has lost touch with the group.
  /// - overloaded: The watches of this group, or of all groups, take too much memory here.
  /// - Those of query().
  template <class Done = detail::Wait>
  [[nodiscard]] auto watch(Bytes question,
                           Bytes known,
                           const CallLimits& limits = {},
                           Done done = {}) const {
    return call(
        std::move(done), &Replica::start_watch, limits, std::move(question), std::move(known));
  }

  /// Returns the calls on another group of the same Service, whose replica need not exist yet.
  ///
  ///     const auto done = service.replica(GroupId{7}).propose(Bytes::copy_of("add 2"));
  [[nodiscard]] Replica replica(GroupId group) const { return {service_, group}; }

  /// Returns the group to which the calls go.
  [[nodiscard]] GroupId group() const { return group_; }

  /// Proposes the request of a client that has its own session, as Session::async_forward() does,
  /// and gives a Result<ProposeResult>. With PlacementOptions, the call works on any host. It then
  /// tries other replicas for SessionClientOptions::retry_for, and its error covers all those
  /// attempts. No error says anything about a copy that an earlier call has proposed.
  ///
  /// Errors:
  /// - commit_unknown: The request may be applied. The client repeats it with the same sequence
  ///   number.
  /// - session_expired: The session is over. A new session could apply the command a second time.
  /// - overloaded: The session is at a limit of its SessionOptions.
  /// - invalid_argument: The state machine has no sessions, or the request is invalid.
  /// - malformed: The request has impossible numbers.
  /// - Those of propose().
  template <class Done = detail::Wait>
  [[nodiscard]] auto forward(SessionRequest request,
                             const CallLimits& limits = {},
                             Done done = {}) const {
    return call(std::move(done), &Replica::start_forward, limits, std::move(request));
  }

  /// Gives the hosts of the group's replicas as a Result<std::vector<Member>>, with the attributes
  /// that they publish. The leader comes first if there is one, and unreachable hosts come last.
  /// The list of the hosts may be an election timeout old. A host that has just started first waits
  /// up to two election timeouts for that list.
  ///
  ///     if (const auto hosts = replica.locate()) {
  ///       for (const Member& host : *hosts) std::cout << host.name << '\n';
  ///     }
  ///
  /// Errors:
  /// - not_found: This host knows no replica of the group.
  /// - not_supported: The Service has no PlacementOptions.
  template <class Done = detail::Wait>
  [[nodiscard]] auto locate(Done done = {}) const {
    return call(std::move(done), &Replica::start_locate);
  }

  /// @}

  /// @name Reads, which need a replica on this host
  /// @{

  /// Makes a linearizable read on the replica of this host. It calls `look` with the state machine
  /// as a `const Machine&`, between two batches of commands, and gives a Result of what `look`
  /// returns. `Machine` is the type that the factory makes or, with RTTI, the one in its
  /// StateMachineWrapper. `look` never runs after the call has ended.
  ///
  ///     const Result<int> sum = replica.read<Counter>([](const Counter& its) { return its.sum; });
  ///
  /// Errors:
  /// - no_leader: The group had no leader until the time was up.
  /// - timed_out: No quorum confirmed the read in time, or the replica did not catch up in time.
  /// - overloaded: Too many reads are waiting. Try again later.
  /// - invalid_argument: The state machine is not a `Machine`.
  /// - state_machine_failed: The state machine has failed, or `look` has thrown.
  /// - damaged: The replica is not healthy, or `look` has thrown StateDamaged, which starts a
  ///   repair.
  /// - is_witness: The replica is a witness.
  template <class Machine, class Look, class Done = detail::Wait>
  [[nodiscard]] auto read(Look look, const CallLimits& limits = {}, Done done = {}) const {
    return read_with<Machine>(&Replica::start_read, std::move(look), limits, std::move(done));
  }

  /// Does what a blocking read() does, but calls `look` on the calling thread, while commands are
  /// applied and other reads run. Use it for a state machine that is thread-safe, such as
  /// RocksDbStateMachine, on which `look` sees one state. The errors are those of read(), except
  /// that an exception other than StateDamaged reaches the caller.
  template <class Machine, class Look>
  [[nodiscard]] auto read_in_parallel(Look look, const CallLimits& limits = {}) const {
    Result<std::decay_t<std::invoke_result_t<Look&, const Machine&>>> value = Errc::stopped;
    const auto outcome = read_here(
        limits, [&](const StateMachine& machine) { look_at<Machine>(machine, look, value); });
    if (!outcome) value = outcome.error();
    return value;
  }

  /// Reads as read() does, but asks no other member. The call therefore works without a quorum, and
  /// may see old data. `look` may take a `const ReadPosition&` as its second argument, which says
  /// how old they are.
  ///
  /// Errors:
  /// - not_caught_up: The replica is joining, and has no state yet.
  /// - timed_out: The read did not begin within NodeOptions::request_timeout.
  /// - Those of read(), except for no_leader.
  template <class Machine, class Look, class Done = detail::Wait>
  [[nodiscard]] auto read_local(Look look, const CallLimits& limits = {}, Done done = {}) const {
    return read_with<Machine>(&Replica::start_read_local, std::move(look), limits, std::move(done));
  }

  /// Waits until the state machine has applied all commands that were acknowledged before the call,
  /// and gives a Result<Index>.
  ///
  /// Errors:
  /// - no_leader: The group had no leader until the time was up.
  /// - timed_out: No quorum confirmed the read in time, or the replica did not catch up in time.
  /// - overloaded: Too many reads are waiting. Try again later.
  /// - damaged: The replica is not healthy (NodeStatus::health).
  /// - is_witness: The replica is a witness.
  template <class Done = detail::Wait>
  [[nodiscard]] auto read_index(const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_read_index, limits);
  }

  /// Waits until this replica has applied `index`, and gives the applied index as a Result<Index>.
  /// It asks no other member.
  ///
  /// Errors:
  /// - timed_out: The replica has not applied `index` within `timeout`.
  /// - overloaded: NodeOptions::max_pending_reads such calls are waiting.
  /// - invalid_argument: `timeout` is negative.
  /// - damaged: The replica is not healthy (NodeStatus::health).
  /// - is_witness: The replica is a witness.
  template <class Done = detail::Wait>
  [[nodiscard]] auto wait_applied(Index index,
                                  std::chrono::milliseconds timeout,
                                  const CallLimits& limits = {},
                                  Done done = {}) const {
    return call(std::move(done), &Replica::start_wait_applied, limits, index, timeout);
  }

  /// Returns what the replica knows now, without waiting. If the replica has failed and is no
  /// longer running, the error `stopped` names the cause, and Service::host_status() has more.
  ///
  ///     if (const auto now = replica.status(); now && now->leader) std::cout << *now->leader;
  [[nodiscard]] Result<NodeStatus> status() const;

  /// @}

  /// @name Leadership, which needs a replica on this host
  /// @{

  /// Replicates `command` only if this replica is the leader of `term`, and gives a
  /// Result<ProposeResult>. The command is never forwarded or repeated. It uses no session, even if
  /// the state machine has them.
  ///
  /// Errors:
  /// - not_leader: The replica is not the leader of `term`. The command is never applied.
  /// - Those of propose() without a session or a placement.
  template <class Done = detail::Wait>
  [[nodiscard]] auto propose_in_term(Term term,
                                     Bytes command,
                                     const CallLimits& limits = {},
                                     Done done = {}) const {
    return call(std::move(done), &Replica::start_propose_in_term, limits, term, std::move(command));
  }

  /// Hands the leadership to `target`, or to the voter with the longest log, and gives a
  /// Result<void>.
  ///
  /// Errors:
  /// - not_leader: This replica is not the leader.
  /// - peer_not_found: `target` is not a voter.
  /// - is_witness: `target` or this replica is a witness.
  /// - transfer_aborted: The target has not taken over within an election timeout.
  template <class Done = detail::Wait>
  [[nodiscard]] auto transfer_leadership(std::optional<NodeId> target = {},
                                         const CallLimits& limits = {},
                                         Done done = {}) const {
    return call(std::move(done), &Replica::start_transfer_leadership, limits, target);
  }

  /// Asks the leader to hand over to this replica, as Node::async_request_leadership() does, and
  /// gives a Result<void>.
  ///
  /// Errors:
  /// - no_leader: This replica knows no leader.
  /// - peer_not_found: This replica is not a voter.
  /// - is_witness: The replica is a witness.
  /// - transfer_aborted: This replica has not taken over within an election timeout.
  template <class Done = detail::Wait>
  [[nodiscard]] auto request_leadership(const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_request_leadership, limits);
  }

  /// Changes the priority in elections as Node::set_priority() does. It does not wait.
  [[nodiscard]] Result<void> set_priority(std::uint32_t priority) const;

  /// @}

  /// @name Membership, which needs a replica on this host
  /// @{

  /// Adds a member that does not vote yet, as Node::async_add_learner() does, and gives its ID as a
  /// Result<NodeId>. `peer_urls` has its addresses, separated by commas.
  ///
  /// Errors:
  /// - invalid_argument: A URL is unusable, or this is not group 0. Other groups need
  ///   add_learner_on().
  /// - already_exists: Another member has one of the URLs.
  /// - Those of change_membership().
  template <class Done = detail::Wait>
  [[nodiscard]] auto add_learner(const std::string& peer_urls,
                                 const CallLimits& limits = {},
                                 Done done = {}) const {
    return call(std::move(done), &Replica::start_add_learner, limits, peer_urls);
  }

  /// Makes a voter of a learner once it has caught up, as Node::async_promote() does, and gives a
  /// Result<void>.
  ///
  /// Errors:
  /// - peer_not_found: `learner` is not a member.
  /// - not_caught_up: The learner lags or does not answer. Try again later.
  /// - The problem that the learner reports, such as out_of_space.
  /// - Those of change_membership().
  template <class Done = detail::Wait>
  [[nodiscard]] auto promote(NodeId learner, const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_promote, limits, learner);
  }

  /// Removes a member, and gives a Result<void>.
  ///
  /// Errors:
  /// - peer_not_found: `member` is not a member.
  /// - Those of change_membership().
  template <class Done = detail::Wait>
  [[nodiscard]] auto remove(NodeId member, const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_remove, limits, member);
  }

  /// Adds a witness as Node::async_add_witness() does, and gives its ID as a Result<NodeId>. The
  /// witness counts as a voter at once.
  ///
  /// Errors:
  /// - invalid_argument: The witnesses would be a majority.
  /// - Those of add_learner().
  template <class Done = detail::Wait>
  [[nodiscard]] auto add_witness(const std::string& peer_urls,
                                 const CallLimits& limits = {},
                                 Done done = {}) const {
    return call(std::move(done), &Replica::start_add_witness, limits, peer_urls);
  }

  /// Adds a learner on `host`, which is Service::self() there, and gives its ID as a
  /// Result<NodeId>.
  ///
  /// Errors:
  /// - invalid_argument: `host` has no ID or no peer URL.
  /// - already_exists: That host has a member of the group.
  /// - not_supported: A member of the group does not run on a host.
  /// - Those of change_membership().
  template <class Done = detail::Wait>
  [[nodiscard]] auto add_learner_on(const Member& host,
                                    const CallLimits& limits = {},
                                    Done done = {}) const {
    return call(std::move(done), &Replica::start_add_learner_on, limits, host);
  }

  /// Adds a witness on `host`, which is Service::self() there, and gives its ID as a
  /// Result<NodeId>. The errors are those of add_witness() and add_learner_on().
  template <class Done = detail::Wait>
  [[nodiscard]] auto add_witness_on(const Member& host,
                                    const CallLimits& limits = {},
                                    Done done = {}) const {
    return call(std::move(done), &Replica::start_add_witness_on, limits, host);
  }

  /// Changes the membership as Node::async_change_membership() does, and gives a
  /// Result<MembershipPtr>.
  ///
  /// Errors:
  /// - commit_unknown: The change may still take effect. Call read_index(), and then look at the
  ///   membership in status().
  /// - proposal_dropped: Another change was under way, or the leader has refused this one.
  /// - no_leader: The group had no leader until the time was up.
  /// - invalid_argument: The change is impossible, as when it leaves no voter, or a new peer URL is
  ///   unusable.
  /// - already_exists: Another member has a new peer URL.
  /// - not_caught_up: The change would remove the last healthy copy of the state, or leave no
  ///   quorum of working voters.
  /// - command_too_large: The membership would exceed kMaxMembershipBytes.
  /// - overloaded, out_of_space, damaged, is_witness: The reasons are those of propose().
  template <class Done = detail::Wait>
  [[nodiscard]] auto change_membership(const MembershipChange& change,
                                       const CallLimits& limits = {},
                                       Done done = {}) const {
    return call(std::move(done), &Replica::start_change, limits, change);
  }

  /// Moves the group's voter from the host `from` to the host `to`, as Node::async_move_replica()
  /// does, and gives a Result<void>. After any error the move may be partly done, and the same call
  /// continues it.
  ///
  /// Errors:
  /// - peer_not_found: Neither host has a replica, or the move was called off.
  /// - already_exists: Both hosts have a voter, or another move has taken `to`.
  /// - invalid_argument: `from` has a learner, or `to` is `from` or has no ID or usable URL.
  /// - not_supported: A member of the group does not run on a host.
  /// - not_caught_up: The new replica does not run.
  /// - peer_unreachable: The group cannot spare the witness now.
  /// - The error with which the new replica has failed.
  /// - Those of change_membership().
  template <class Done = detail::Wait>
  [[nodiscard]] auto move_replica(NodeId from,
                                  const Member& to,
                                  const CallLimits& limits = {},
                                  Done done = {}) const {
    return call(std::move(done), &Replica::start_move, limits, from, to);
  }

  /// @}

  /// @name Backups and repairs of the replica on this host
  /// @{

  /// Writes the state to the backup file `path`, and gives a Result<BackupInfo>. The backup has all
  /// commands that were acknowledged before the call, unless BackupOptions::may_be_stale is set.
  /// The Service's destructor cancels the call. After an error, an earlier file at `path` is
  /// unchanged.
  ///
  /// Errors:
  /// - not_found: The directory does not exist.
  /// - already_locked: Another backup is being written to `path`.
  /// - out_of_space, io_error: The file cannot be written.
  /// - unavailable: The replica has not applied any entry yet.
  /// - Those of capture().
  template <class Done = detail::Wait>
  [[nodiscard]] auto backup(std::string path, BackupOptions options = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_backup, std::move(path), std::move(options));
  }

  /// Takes a snapshot and compacts the log, as Node::async_snapshot() does, and gives the index of
  /// the snapshot as a Result<Index>. The call needs no leader.
  ///
  /// Errors:
  /// - not_supported: The state machine implements neither capture() nor async_sync().
  /// - out_of_space, io_error: The snapshot cannot be written. The replica goes on.
  /// - state_machine_failed: The state machine has failed or thrown. The replica stops.
  /// - not_caught_up: The replica is joining, and has no state yet.
  /// - overloaded: 1,000 such calls are waiting.
  /// - damaged: The replica is not healthy (NodeStatus::health).
  template <class Done = detail::Wait>
  [[nodiscard]] auto snapshot(const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_snapshot, limits);
  }

  /// Captures the applied state as Node::async_capture() does, and gives a
  /// Result<std::unique_ptr<SnapshotSource>>. The Service's destructor waits until the source is
  /// destroyed.
  ///
  /// Errors:
  /// - The error that StateMachine::capture() returns, such as not_supported.
  /// - state_machine_failed: The state machine has failed or thrown.
  /// - not_caught_up: The replica is joining, and has no state yet.
  /// - overloaded: 16 such calls are waiting.
  /// - damaged: The replica is not healthy (NodeStatus::health).
  /// - is_witness: The replica is a witness.
  template <class Done = detail::Wait>
  [[nodiscard]] auto capture(const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_capture, limits);
  }

  /// Has all replicas compute a digest of their state at one index, as Node::async_compare() does,
  /// and gives a Result<DigestComparison>.
  ///
  /// Errors:
  /// - not_supported: StateMachine::digest_version() is 0.
  /// - Those of propose() without a session or a placement.
  template <class Done = detail::Wait>
  [[nodiscard]] auto compare(const CallLimits& limits = {}, Done done = {}) const {
    return call(std::move(done), &Replica::start_compare, limits);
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

  /// @}

  /// @name Rare calls on the replica on this host
  /// @{

  /// Sends `message` to NodeOptions::answer on the member `to`, without replicating it, and gives
  /// the reply as a Result<Bytes>. After an error, the member may still have carried the request
  /// out.
  ///
  /// Errors:
  /// - peer_not_found: `to` is not a member.
  /// - peer_unreachable: There is no connection, or it broke before the reply came.
  /// - timed_out: No reply came within about an election timeout.
  /// - overloaded: Too many requests are waiting.
  /// - message_too_large: The request or the reply exceeds NodeOptions::max_request_bytes.
  /// - not_supported: The member has no NodeOptions::answer.
  /// - The error that the member has replied with.
  template <class Done = detail::Wait>
  [[nodiscard]] auto request(NodeId to,
                             Bytes message,
                             const CallLimits& limits = {},
                             Done done = {}) const {
    return call(std::move(done), &Replica::start_request, limits, to, std::move(message));
  }

  /// Stops this replica as Node::async_stop() does, and gives a Result<void>. On a host,
  /// Service::start_replica() starts it again.
  template <class Done = detail::Wait>
  [[nodiscard]] auto stop(Done done = {}) const {
    return call(std::move(done), &Replica::start_stop);
  }

  /// Returns the Node for a program that uses Asio, or null unless the replica is
  /// running. Using it needs node.hpp. Keep the result for one request, because the Service's
  /// destructor waits for it.
  [[nodiscard]] std::shared_ptr<Node> node() const;

  /// @}

 private:
  friend class Service;
  friend class serving::RunningService;
  friend struct detail::TypedAccess;
  using Reader = std::function<void(const StateMachine&)>;
  using PositionedReader = std::function<void(const StateMachine&, const ReadPosition&)>;

  Replica(std::shared_ptr<serving::RunningService> service, GroupId group)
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
      auto give = [value, to = std::move(answer.give)](const Result<void>& outcome) mutable {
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
            own == nullptr ? dynamic_cast<const StateMachineWrapper*>(&machine) : nullptr)
      return look_at<Machine>(outer->machine(), look, value);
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

  std::shared_ptr<serving::RunningService> service_;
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
  /// The options of the sessions that Replica::propose() opens, one for each group. All calls
  /// that wait in a Service also share HostOptions::max_held_bytes.
  SessionClientOptions sessions = {
      .session = {.max_unanswered = 1024, .max_answer_bytes = std::uint64_t{16} << 20},
      .max_waiting_bytes = std::size_t{256} << 20};
  /// The service calls this once for each term in which a replica here leads its group, when the
  /// replica has applied all commands of earlier leaders. It runs on a thread of its own, and may
  /// block until the token asks it to stop. That happens when the leadership or the Service ends.
  /// A group's next call waits until it has returned. Another host may lead before this one knows
  /// it, so propose with Replica::propose_in_term(). Replica::replica() gives the other groups.
  std::function<void(const Replica&, Term, std::stop_token)> while_leading = {};
  /// The options of a typed machine's databases, which need rocksdb.hpp. It may be null.
  std::shared_ptr<const RocksDbOptions> rocksdb = {};
};

/// A running member or host, which owns its threads. The calls that it inherits from Replica go to
/// group 0, which is the only group of a member. NodeOptions::answer runs on a thread of its own,
/// and may make blocking calls. Thread-safe.
class Service : public Replica {
 public:
  /// @name Starting and stopping
  /// @{

  /// Starts a member as launch() does, and blocks while it reads its log. An error's message names
  /// the option or the file, and the remedy.
  ///
  ///     LaunchOptions options;
  ///     options.state_machine = [](const auto&) { return std::make_unique<Counter>(); };
  ///     const Result<Service> member = Service::start(options);
  ///
  /// Errors:
  /// - invalid_option: An option is invalid, or contradicts the data directory.
  /// - address_unavailable: A listen URL is in use, or is not of this machine.
  /// - already_locked: Another process uses the data directory.
  /// - out_of_space, io_error: The data directory cannot be read or written.
  /// - corrupt_data: Parts of the data directory are damaged or missing.
  /// - peer_unreachable: This start joins a cluster, and none of its members answers.
  /// - not_supported: This build cannot use the stored data.
  /// - invalid_argument: LaunchOptions::state_machine is not set, or the seed is invalid.
  /// - store_mismatch: This member had another data directory before.
  /// - cluster_mismatch: The other initial members started from different data.
  /// - overloaded: The system cannot start another thread.
  /// - The errors of the state machine and of the seed.
  [[nodiscard]] static Result<Service> start(LaunchOptions member, ServiceOptions options = {});

  /// Starts a host as launch_host() does, and blocks while it reads its log. The replicas then
  /// start in the background. An error's message names the option or the file, and the remedy.
  ///
  ///     HostLaunchOptions options;
  ///     options.placement = {.groups = 64, .replicas = 3};
  ///     options.state_machine = [](GroupId, const auto&) { return std::make_unique<Counter>(); };
  ///     const Result<Service> host = Service::start(options);
  ///
  /// Errors:
  /// - invalid_option: An option is invalid, or contradicts the data directory.
  /// - address_unavailable: A listen URL is in use, or is not of this machine.
  /// - already_locked: Another process uses the data directory.
  /// - out_of_space, io_error: The data directory cannot be read or written.
  /// - corrupt_data: Parts of the data directory are damaged or missing.
  /// - peer_unreachable: This start joins a cluster, and none of its members answers.
  /// - not_supported: This build cannot use the stored data.
  /// - invalid_argument: HostLaunchOptions::state_machine is not set.
  /// - overloaded: The system cannot start another thread.
  [[nodiscard]] static Result<Service> start(HostLaunchOptions host, ServiceOptions options = {});

  /// Starts a member or a placed host whose state machine is a class with typed requests.
  /// typed.hpp defines this function. It sets the options' `state_machine`, and has the errors of
  /// the other overloads.
  template <class Machine, class Options>
  [[nodiscard]] static Result<TypedService<Machine>> start(Options launch,
                                                           ServiceOptions options = {});

  /// Blocks until SIGINT or SIGTERM arrives or the service fails, and then stops it. The exit
  /// status that it returns, and the other signals, are those of raftkit::run_until_signal(). Only
  /// this call and run_with_input() handle signals. Call one of them, and at most once.
  ///
  ///     return service.run_until_signal();
  [[nodiscard]] int run_until_signal();

  /// Does the same for a program that reads its standard input. It calls `read` on this thread with
  /// a stream of that input, and returns when `read` does. A signal or a failure of the service
  /// ends the stream. Under systemd, and as process 1 of a container, nothing else ends it.
  [[nodiscard]] int run_with_input(const std::function<void(std::istream&)>& read);

  /// Takes over a running service. `other` may only be destroyed afterwards.
  Service(Service&& other) noexcept = default;
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;
  Service& operator=(Service&&) = delete;

  /// Stops as Node::async_stop() does, answers all calls, waits for the callbacks and destroys the
  /// state machines. It must not run in a callback.
  ~Service();

  /// @}

  /// @name A cluster that places its groups
  /// @{

  /// Returns the status of the placed cluster, on any host and without waiting. Without
  /// PlacementOptions, the error is not_supported.
  [[nodiscard]] Result<ClusterStatus> cluster_status() const;

  /// Returns the group of a key, which is `first_group + crc32c(key) % groups` on all hosts and for
  /// the cluster's life. It does not wait.
  ///
  ///     const auto group = service.group_of("apple");
  ///     if (group) std::cout <<
  ///     service.replica(*group).query(Bytes::copy_of("apple")).has_value();
  ///
  /// Errors:
  /// - invalid_option: PlacementOptions::groups is 0, and this host knows no range of its cluster.
  /// - not_supported: The Service has no PlacementOptions.
  [[nodiscard]] Result<GroupId> group_of(std::string_view key) const;

  /// Has the cluster create those of `groups` that it lacks. group_of() gives them no keys. It
  /// blocks until they are in the list of hosts. Other hosts learn of them within an election
  /// timeout.
  ///
  ///     const auto added = service.add_groups({GroupId{64}, GroupId{65}});
  ///     if (!added) std::cerr << added.error().message() << '\n';
  ///
  /// Errors:
  /// - removed: One of the groups was removed earlier. The others are added.
  /// - not_supported: The Service has no PlacementOptions.
  /// - Those of propose(), for the list of hosts. The call can then be repeated.
  [[nodiscard]] Result<void> add_groups(const std::vector<GroupId>& groups,
                                        const CallLimits& limits = {});

  /// Removes groups with all their data, also if they have no quorum. That cannot be undone, and
  /// their IDs cannot be used again. It blocks until the removal is recorded. Each host erases its
  /// replicas when it learns of that, and its commands and queries for them then fail with
  /// not_found. A group that is removed already is no error.
  ///
  ///     const auto removed = service.remove_groups({GroupId{65}});
  ///     if (!removed) std::cerr << removed.error().message() << '\n';
  ///
  /// Errors:
  /// - not_found: The cluster has never had one of the groups. None is removed.
  /// - not_supported: The Service has no PlacementOptions.
  /// - Those of propose(), for the list of hosts. The groups may be removed, and the call can be
  ///   repeated.
  [[nodiscard]] Result<void> remove_groups(const std::vector<GroupId>& groups,
                                           const CallLimits& limits = {});

  /// Has the cluster move all replicas off `host`, which may be dead. With `is_retired` false, the
  /// host gets replicas again. The call blocks until the cluster has recorded that. Stop a retired
  /// host when its ClusterStatus::Host::is_empty is true.
  ///
  /// Errors:
  /// - peer_not_found: The cluster has no such host.
  /// - not_supported: The Service has no PlacementOptions.
  /// - Those of propose(), for the list of hosts. The call can then be repeated.
  [[nodiscard]] Result<void> retire(NodeId host,
                                    bool is_retired = true,
                                    const CallLimits& limits = {});

  /// Keeps the cluster from beginning moves. With `is_paused` false, the cluster goes on. The call
  /// blocks until the cluster has recorded that.
  ///
  ///     const auto paused = service.pause_placement();
  ///     if (!paused) std::cerr << paused.error().message() << '\n';
  ///
  /// Errors:
  /// - not_supported: The Service has no PlacementOptions.
  /// - Those of propose(), for the list of hosts. The call can then be repeated.
  [[nodiscard]] Result<void> pause_placement(bool is_paused = true, const CallLimits& limits = {});

  /// Writes all groups and a manifest into `directory` on this host, and blocks meanwhile. The
  /// backup is the state of the cluster at one instant during the call, for which all writes pause
  /// briefly. An earlier backup there stays valid until the new one is complete.
  ///
  /// Errors:
  /// - unavailable: The cluster has no groups.
  /// - no_leader, timed_out, peer_unreachable: A group has not given its state in ten attempts. The
  ///   message says whether BackupOptions::may_be_torn may help.
  /// - already_locked: Another backup is being written into `directory`.
  /// - already_exists: `directory` has the backup of another cluster.
  /// - out_of_space, io_error: A file cannot be written.
  /// - Those of capture(), for any group.
  /// - not_supported: The Service has no PlacementOptions.
  [[nodiscard]] Result<void> backup_cluster(const std::string& directory,
                                            const BackupOptions& options = {});

  /// @}

  /// @name This member or host
  /// @{

  /// Returns the ID, the name and the peer URLs of this host or member. Other hosts need them to
  /// move a replica here.
  [[nodiscard]] Member self() const;

  /// Keeps Membership::level from rising above `level`, or ends that hold, as Node::hold_level() or
  /// Host::hold_level() does. A level never falls, so 0 keeps it where it is. A placed cluster
  /// stores the hold for all its hosts. The call does not wait for that.
  ///
  ///     service.hold_level(1);             // the level does not rise above 1
  ///     service.hold_level(std::nullopt);  // ends this hold
  void hold_level(std::optional<std::uint32_t> level);

  /// Returns the status of the host as a whole. On a member the error is not_supported.
  [[nodiscard]] Result<HostStatus> host_status() const;

  /// Returns the status of each stored replica, as Host::replicas() does. A member has one.
  [[nodiscard]] std::vector<NodeStatus> replicas() const;

  /// Returns the groups that have data here, as Host::stored_groups() does. A member has only group
  /// 0.
  [[nodiscard]] std::vector<GroupId> stored_groups() const;

  /// Returns the hosts with which the cluster began, from HostInstance::founding_hosts(). The list
  /// is empty on a member.
  [[nodiscard]] std::vector<Member> founding_hosts() const;

  /// @}

  /// @name Placing replicas yourself
  /// @{

  /// Creates, restores or restarts a replica as Host::async_start_replica() does, and gives a
  /// Result<void>. It waits for no other host, and takes no CallLimits.
  ///
  /// Errors:
  /// - not_found: The group is not stored here, and this host is not among its initial members.
  /// - already_exists: `options` has a seed or a generation, and the group is stored.
  /// - out_of_space, io_error, corrupt_data: The replica cannot read or write its data.
  /// - The error of the state machine or of its factory.
  /// - not_supported: This Service is a member, and not a host.
  template <class Done = detail::Wait>
  [[nodiscard]] auto start_replica(GroupId group, ReplicaOptions options, Done done = {}) {
    return detail::answer_to<void>(
        {service_.get()}, std::move(done), [&](detail::Answer<void> answer) {
          begin_replica(std::move(answer), group, std::move(options));
        });
  }

  /// Stops and erases a replica, and gives a Result<void>. That replica can never start again, so
  /// remove it from its group first.
  ///
  /// Errors:
  /// - not_found: The group is not stored here.
  /// - already_exists: The replica is being started or erased.
  /// - out_of_space: The log lacks the disk space to record the erasure.
  /// - io_error: The replica is erased, but some of its files are left. Call again.
  /// - not_supported: This Service is a member, and not a host.
  template <class Done = detail::Wait>
  [[nodiscard]] auto erase_replica(GroupId group, Done done = {}) {
    return detail::answer_to<void>(
        {service_.get()}, std::move(done), [&](detail::Answer<void> answer) {
          begin_erasure(std::move(answer), group);
        });
  }

  /// Moves all replicas off the host `from` to the hosts `to`, as Host::async_drain() does, and
  /// gives a Result<void>. The result has the first group's error. Repeat the call to continue.
  ///
  /// Errors:
  /// - already_exists: A group has a voter on each host of `to`.
  /// - is_witness: This host has only a witness of a group, so call another host.
  /// - Those of move_replica().
  /// - not_supported: This Service is a member, or has PlacementOptions and so needs retire().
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

  /// @}

 private:
  explicit Service(std::shared_ptr<serving::RunningService> service)
      : Replica(std::move(service), GroupId{0}) {}

  void begin_replica(detail::Answer<void> answer, GroupId group, ReplicaOptions options);
  void begin_erasure(detail::Answer<void> answer, GroupId group);
  void begin_drain(detail::Answer<void> answer,
                   const CallLimits& limits,
                   NodeId from,
                   std::vector<Member> to);
};

}  // namespace raftkit
