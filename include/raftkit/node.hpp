// A running member of a Raft group, for programs that use Asio.
//
// Tier: expert.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/async_result.hpp>

#include "raftkit/backup.hpp"
#include "raftkit/bytes.hpp"
#include "raftkit/call_limits.hpp"
#include "raftkit/detail/completion.hpp"
#include "raftkit/detail/small_vector.hpp"
#include "raftkit/error.hpp"
#include "raftkit/event.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/log_storage.hpp"
#include "raftkit/membership.hpp"
#include "raftkit/membership_change.hpp"
#include "raftkit/metrics_sink.hpp"
#include "raftkit/node_types.hpp"
#include "raftkit/raft_options.hpp"
#include "raftkit/result.hpp"
#include "raftkit/snapshot.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/status.hpp"
#include "raftkit/transport.hpp"

namespace raftkit {

namespace runtime {
class Group;
class ReplicaOwner;
}  // namespace runtime

/// Makes a transport that calls its handler on this executor, which is the node's strand.
using TransportFactory = std::function<std::unique_ptr<Transport>(boost::asio::any_io_executor)>;

namespace detail {
/// Stands for any_io_executor in headers without Asio, which cannot declare that type.
struct AnyExecutor : boost::asio::any_io_executor {
  template <std::same_as<boost::asio::any_io_executor> Executor>
  // NOLINTNEXTLINE(google-explicit-constructor): it is the same executor
  AnyExecutor(const Executor& executor) : Executor(executor) {}
};
}  // namespace detail

/// What a node is made of. Log, snapshots and transport are required.
struct NodeParts {
  std::unique_ptr<LogStorage> log;
  std::unique_ptr<SnapshotStore> snapshots;
  TransportFactory transport;
  StateMachine& state_machine;  ///< must outlive the node
  std::shared_ptr<LogSink> log_sink = null_log_sink();
  std::shared_ptr<MetricsSink> metrics;  ///< null: nobody counts
};

/// A running member. Every asynchronous operation takes any Asio completion token; its handler runs
/// on its associated executor (or the node's), never inside the call that started it. with_limits()
/// gives a call a timeout, or lets the caller cancel it.
///
/// When the node cannot go on (status().failure says why; Errc::removed: the others have removed
/// this member), it answers all callers, closes its connections and does nothing more; the embedder
/// decides what that means. The library never exits, aborts or throws.
///
/// Thread-safe, except that destruction needs either a completed async_stop() or an executor that
/// has stopped running. Destruction waits for what the log, the snapshots and the state machine are
/// just doing, and closes them; whoever still waits is answered.
class Node {
 public:
  /// Reads the log, brings it together with the state machine, starts listening and takes part.
  /// Blocks while it reads. Raftkit's own work runs in a strand on `executor`, besides worker
  /// threads for the disk and the state machine; handlers without an executor of their own run on
  /// `executor`, outside that strand.
  ///
  /// Errors:
  /// - invalid_option: NodeOptions::validate() refuses an option.
  /// - invalid_argument: A required part is missing.
  /// - not_found: The log is empty, and neither NodeOptions::bootstrap nor NodeOptions::join is
  ///   set.
  /// - corrupt_data: The stored data are damaged.
  /// - io_error: The operating system has refused a file operation.
  /// - out_of_space: The disk is full.
  /// - storage_failed: A write or a sync has failed.
  /// - address_unavailable: The transport cannot listen on its address.
  /// - state_machine_failed: The state machine has failed or thrown.
  /// - overloaded: The system cannot start another thread.
  static Result<std::unique_ptr<Node>> create(boost::asio::any_io_executor executor,
                                              const NodeOptions& options,
                                              NodeParts parts);

  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;
  ~Node();

  /// Replicates `command`, and completes with void(error_code, ProposeResult) when this node has
  /// applied it. A follower forwards the command to the leader, and takes the result from its own
  /// state machine. While no leader is known, the call waits.
  ///
  /// After commit_unknown the command may still commit, so retry only if applying it twice is
  /// harmless. After any other error it is never applied.
  ///
  /// Errors:
  /// - commit_unknown: The command was appended or forwarded, and this node has not learned its
  ///   result.
  /// - proposal_dropped: No leader took the command in time, or another entry has replaced it.
  /// - no_leader: No leader was known when NodeOptions::request_timeout ran out.
  /// - overloaded: NodeOptions::max_pending_bytes or HostOptions::max_held_bytes is reached.
  /// - command_too_large: The command exceeds NodeOptions::max_command_bytes, or what another
  ///   member can receive.
  /// - invalid_argument: The command is empty, or CommandVersions::of has thrown.
  /// - level_too_low: The command's version is above Membership::level.
  /// - out_of_space: This node's disk is full (NodeStatus::log_full).
  /// - damaged: This replica is not healthy (NodeStatus::health).
  /// - is_witness: This node is a witness.
  /// - stopped: The node is stopping or has stopped.
  template <class CompletionToken>
  auto async_propose(Bytes command, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, ProposeResult)>(
        detail::initiator(executor(),
                          [this](auto handler, Bytes bytes) {
                            propose(std::move(bytes),
                                    {std::move(handler), executor(), detail::Effect::write});
                          }),
        token,
        std::move(command));
  }

  /// Replicates `command` as async_propose() does, but this node appends it as the leader of
  /// `term`, or not at all. Use it for a command that the leader derived from what it knew in that
  /// term. The command is never forwarded. Once it is appended, a later leader may still commit it,
  /// ahead of all entries of later terms.
  ///
  /// Errors:
  /// - not_leader: This node is not the leader of `term`, or lost the leadership while the command
  ///   was queued. The command was not appended.
  /// - Those of async_propose().
  template <class CompletionToken>
  auto async_propose_in_term(Term term, Bytes command, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, ProposeResult)>(
        detail::initiator(
            executor(),
            [this, term](auto handler, Bytes bytes) {
              propose_in_term(
                  term, std::move(bytes), {std::move(handler), executor(), detail::Effect::write});
            }),
        token,
        std::move(command));
  }

  /// Completes with void(error_code, Index) once the state machine reflects everything that was
  /// committed anywhere when this was called: what is read from it afterwards is linearizable.
  ///
  /// Errors:
  /// - no_leader: No leader was known when NodeOptions::request_timeout ran out.
  /// - timed_out: No quorum confirmed the read in time, or this node did not catch up in time.
  /// - overloaded: NodeOptions::max_pending_reads reads are waiting.
  /// - damaged: This replica is not healthy (NodeStatus::health).
  /// - is_witness: This node is a witness.
  /// - stopped: The node is stopping or has stopped.
  template <class CompletionToken>
  auto async_read_index(CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, Index)>(
        detail::initiator(executor(),
                          [this](auto handler) {
                            read_index({std::move(handler), executor(), detail::Effect::read});
                          }),
        token);
  }

  /// Makes a linearizable read. Calls `read` when the state machine reflects everything that was
  /// committed anywhere when this was called, and completes with void(error_code, T), where T is
  /// what `read` returned. T must be default-constructible, because an error comes with T(). `read`
  /// runs on the thread that applies commands, between two batches: it needs no lock to look at the
  /// state machine, and keeps the next commands waiting.
  ///
  /// Errors:
  /// - state_machine_failed: The state machine has failed, or `read` has thrown.
  /// - damaged: `read` has thrown StateDamaged, which starts a repair.
  /// - overloaded: NodeOptions::max_pending_reads reads wait for the thread that applies commands.
  /// - timed_out: That thread did not begin the read within NodeOptions::request_timeout.
  /// - Those of async_read_index().
  template <class Read, class CompletionToken>
  auto async_read(Read read, CompletionToken&& token) {
    return initiate_read(
        Consistency::linearizable,
        [read = std::move(read)](const ReadPosition&) mutable { return read(); },
        std::forward<CompletionToken>(token));
  }

  /// Reads the state as async_read() does, but asks no other member, so it also works without a
  /// quorum and may see old data. `read` takes a `const ReadPosition&`, which says how old they
  /// are. After async_wait_applied() it sees at least that index.
  ///
  /// Errors:
  /// - not_caught_up: This member is joining and has no state yet.
  /// - overloaded: NodeOptions::max_pending_reads reads are waiting.
  /// - timed_out: The read did not begin within NodeOptions::request_timeout.
  /// - state_machine_failed: The state machine has failed, or `read` has thrown.
  /// - damaged: This replica is not healthy, or `read` has thrown StateDamaged.
  /// - is_witness: This node is a witness.
  /// - stopped: The node is stopping or has stopped.
  template <class Read, class CompletionToken>
  auto async_read_local(Read read, CompletionToken&& token) {
    return initiate_read(Consistency::local, std::move(read), std::forward<CompletionToken>(token));
  }

  /// Waits until this node's state machine has applied `index`, and completes with void(error_code,
  /// Index): the applied index, which may be greater. It contacts no other member. `timeout` is
  /// rounded up to heartbeat intervals; with 0 the call does not wait.
  ///
  /// Errors:
  /// - timed_out: The node has not applied `index` within `timeout`.
  /// - overloaded: NodeOptions::max_pending_reads such calls are waiting.
  /// - invalid_argument: `timeout` is negative.
  /// - damaged: This replica is not healthy (NodeStatus::health).
  /// - is_witness: This node is a witness.
  /// - stopped: The node is stopping or has stopped.
  template <class CompletionToken>
  auto async_wait_applied(Index index, std::chrono::milliseconds timeout, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, Index)>(
        detail::initiator(
            executor(),
            [this, index, timeout](auto handler) {
              wait_applied(index, timeout, {std::move(handler), executor(), detail::Effect::read});
            }),
        token);
  }

  /// Calls StateMachine::capture() between two batches, and completes with void(error_code,
  /// std::unique_ptr<SnapshotSource>). The source holds at least what this node had applied at the
  /// time of the call, and its meta() names the exact entry and membership. The call needs no
  /// leader and no quorum, so the state may be stale: call async_read_index() first if it must
  /// include every acknowledged command.
  ///
  /// Read the source on a thread that may block, while the node goes on. The source may outlive the
  /// Node, but not the state machine. Neither an error of this call nor one of the source stops the
  /// node.
  ///
  /// Errors:
  /// - state_machine_failed: StateMachine::capture() has thrown, or the state machine had failed.
  /// - not_caught_up: This member is joining and has no state yet.
  /// - overloaded: 16 such calls wait for the state machine.
  /// - damaged: This replica is not healthy (NodeStatus::health).
  /// - is_witness: This node is a witness.
  /// - stopped: The node is stopping or has stopped.
  /// - Those of StateMachine::capture(), such as not_supported.
  template <class CompletionToken>
  auto async_capture(CompletionToken&& token) {
    using Signature = void(error_code, std::unique_ptr<SnapshotSource>);
    return boost::asio::async_initiate<CompletionToken, Signature>(
        detail::initiator(executor(),
                          [this](auto handler) {
                            capture({std::move(handler), executor(), detail::Effect::read});
                          }),
        token);
  }

  /// Writes the current state to the backup file `path`, and completes with
  /// void(Result<BackupInfo>). The rules and errors are those of raftkit::async_backup().
  /// Destroying the node cancels the backup. It needs raftkit::assembly.
  template <class CompletionToken>
  auto async_backup(std::string path, BackupOptions options, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(Result<BackupInfo>)>(
        detail::initiator(executor(),
                          [this](auto handler, std::string to, BackupOptions how) {
                            back_up(
                                std::move(to), std::move(how), {std::move(handler), executor()});
                          }),
        token,
        std::move(path),
        std::move(options));
  }

  /// Takes a snapshot of at least what this node has applied, or syncs a state machine on disk, and
  /// compacts the log up to NodeOptions::retained_entries and retained_bytes before it. Completes
  /// with void(error_code, Index): the index of the snapshot, which is durable. If the newest
  /// snapshot, this node's own or the leader's, is recent enough, then that is the result. The call
  /// needs no leader and has no timeout.
  ///
  /// Errors:
  /// - not_supported: The state machine does not implement StateMachine::capture() or
  ///   StateMachine::async_sync().
  /// - out_of_space: The snapshot store lacks disk space. The node goes on.
  /// - io_error: The snapshot store cannot write. The node goes on.
  /// - state_machine_failed: The state machine has failed or thrown. The node stops.
  /// - not_caught_up: This member is joining and has no state yet.
  /// - overloaded: 1,000 such calls are waiting.
  /// - damaged: This replica is not healthy (NodeStatus::health).
  /// - stopped: The node is stopping or has stopped.
  template <class CompletionToken>
  auto async_snapshot(CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, Index)>(
        detail::initiator(executor(),
                          [this](auto handler) {
                            snapshot({std::move(handler), executor(), detail::Effect::unknown});
                          }),
        token);
  }

  /// Has all data members compute StateMachine::capture_digest() at one index, and completes with
  /// void(error_code, DigestComparison). It waits for the others twice as long as this node has
  /// needed, plus NodeOptions::request_timeout.
  ///
  /// Errors:
  /// - not_supported: StateMachine::digest_version() is 0.
  /// - overloaded: Too many such calls are waiting.
  /// - Those of async_propose().
  template <class CompletionToken>
  auto async_compare(CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, DigestComparison)>(
        detail::initiator(executor(),
                          [this](auto handler) {
                            compare({std::move(handler), executor(), detail::Effect::read});
                          }),
        token);
  }

  /// Starts a repair of this replica, for damage that the application has found outside the node's
  /// calls. Inside those calls, throw StateDamaged instead. `what` describes the damage, and
  /// `meanwhile` says whether the replica serves until the new state arrives. Threads: any.
  void repair_damage(std::string what, UntilRepaired meanwhile = UntilRepaired::stop_serving);
  /// Ends a repair with UntilRepaired::keep_serving, because the application has mended its state
  /// itself. It has no effect on any other repair. Threads: any.
  void report_intact();

  /// Replaces this replica's state with that of `source`, or of any healthy member. Without
  /// `source`, it only logs a warning if the replica is healthy and the latest comparison does not
  /// dispute its state. During a dispute, `source` is required if there is a choice, and the group
  /// needs a leader whose log can bring the source up to date. NodeStatus::health shows the
  /// progress. Threads: any.
  void repair(std::optional<NodeId> source = {});

  /// Frees disk space in the background: takes a snapshot and drops the retained log, as the node
  /// does when its disk is full. A leader keeps what connected followers lack, unless they have
  /// made no progress since a call at least three election timeouts ago. Threads: any.
  void shrink_log();

  /// Replaces NodeOptions::held_level until the node stops. It takes effect when the member has
  /// published it, as kMaxLevelAttribute. Threads: any.
  void hold_level(std::optional<std::uint32_t> level);

  /// Hands leadership to `target`, or to the voter whose log is furthest; completes with
  /// void(error_code) when the new leader is known here.
  ///
  /// Errors:
  /// - not_leader: This node is not the leader.
  /// - peer_not_found: `target` is not a voter.
  /// - is_witness: `target` or this node is a witness.
  /// - transfer_aborted: The target cannot take over, another member did, or one election timeout
  ///   has passed.
  /// - stopped: The node is stopping or has stopped.
  template <class CompletionToken>
  auto async_transfer_leadership(std::optional<NodeId> target, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code)>(
        detail::initiator(executor(),
                          [this](auto handler, std::optional<NodeId> to) {
                            transfer_leadership(
                                to, {std::move(handler), executor(), detail::Effect::unknown});
                          }),
        token,
        target);
  }

  /// Asks the leader to hand over to this node; completes with void(error_code) when it leads. On a
  /// Host, turn HostOptions::balance_leaders off, or the leadership moves on.
  ///
  /// Errors:
  /// - no_leader: This node knows no leader.
  /// - peer_not_found: This node is not a voter.
  /// - is_witness: This node is a witness.
  /// - transfer_aborted: This node cannot lead now, another member took over, or one election
  ///   timeout has passed.
  /// - stopped: The node is stopping or has stopped.
  template <class CompletionToken>
  auto async_request_leadership(CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code)>(
        detail::initiator(executor(),
                          [this](auto handler) {
                            request_leadership(
                                {std::move(handler), executor(), detail::Effect::unknown});
                          }),
        token);
  }

  /// Replaces NodeOptions::priority until the node stops. It counts from the next election on.
  /// Threads: any.
  void set_priority(std::uint32_t priority);

  /// Changes who belongs to the group; completes with void(error_code, MembershipPtr) when the
  /// change is applied here and survives a power cut, with a membership that holds it, and perhaps
  /// later ones. A change of several members is carried out through a joint phase, which the leader
  /// ends by itself, after this has completed. A leader that loses its vote hands leadership over.
  /// Unlike async_promote(), this does not check that a new voter has caught up.
  ///
  /// Errors:
  /// - invalid_argument: The change is impossible, as when it leaves no voter, or the transport
  ///   cannot use a new peer URL.
  /// - already_exists: Another member has that peer URL.
  /// - proposal_dropped: Another change was under way, or the leader has refused a change that this
  ///   follower forwarded.
  /// - not_caught_up: The change would remove the last healthy copy of the state, or leave no
  ///   quorum of voters that have not failed.
  /// - command_too_large: The context exceeds NodeOptions::max_command_bytes, or the membership
  ///   would exceed kMaxMembershipBytes.
  /// - Those of async_propose().
  /// - For a new witness or a new member on a Host, those of async_add_witness() or
  ///   async_add_learner().
  template <class CompletionToken>
  auto async_change_membership(MembershipChange change, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, MembershipPtr)>(
        detail::initiator(executor(),
                          [this](auto handler, const MembershipChange& wanted) {
                            change_membership(
                                wanted, {std::move(handler), executor(), detail::Effect::unknown});
                          }),
        token,
        std::move(change));
  }

  /// Adds a learner, which receives the log but does not vote until it is promoted. `peer_urls`
  /// holds its addresses, separated by commas. The call completes with void(error_code, NodeId),
  /// which gives the new member's ID. Then start that member, with NodeOptions::join or by launch()
  /// with config::ClusterState::existing.
  ///
  /// Errors:
  /// - invalid_argument: `peer_urls` is empty, the transport cannot use a URL, or this is not group
  ///   0. Other groups need the overload that takes a host.
  /// - already_exists: Another member has one of the URLs.
  /// - commit_unknown: The learner may still be added. Look for its URL in NodeStatus::membership.
  /// - Those of async_change_membership().
  template <class CompletionToken>
  auto async_add_learner(std::string peer_urls, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, NodeId)>(
        detail::initiator(executor(),
                          [this](auto handler, const std::string& urls) {
                            add_learner(urls,
                                        {std::move(handler), executor(), detail::Effect::unknown});
                          }),
        token,
        std::move(peer_urls));
  }

  /// Adds a learner that will run on the host with `host.id`, at `host.peer_urls`. The call
  /// completes with void(error_code, NodeId), which gives the new member's ID. A host that owns its
  /// replicas starts the member by itself. On any other host, call Host::async_start_group().
  ///
  /// Errors:
  /// - invalid_argument: `host.id` is 0, or `host.peer_urls` is empty.
  /// - already_exists: That host has a member of the group.
  /// - not_supported: This node, or another member, does not run on a Host.
  /// - Those of async_change_membership().
  template <class CompletionToken>
  auto async_add_learner(const Member& host, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, NodeId)>(
        detail::initiator(executor(),
                          [this](auto handler, const Member& place) {
                            add_learner_on(
                                place, {std::move(handler), executor(), detail::Effect::unknown});
                          }),
        token,
        host);
  }

  /// Adds a witness that will be reached at `peer_urls`, with commas between several. It counts as
  /// a voter at once. Completes with void(error_code, NodeId). Then start it as for
  /// async_add_learner(), with Member::is_witness set in NodeOptions::self.
  ///
  /// Errors:
  /// - invalid_argument: The witnesses would be a majority.
  /// - Those of async_add_learner().
  template <class CompletionToken>
  auto async_add_witness(std::string peer_urls, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, NodeId)>(
        detail::initiator(executor(),
                          [this](auto handler, const std::string& urls) {
                            add_witness(urls,
                                        {std::move(handler), executor(), detail::Effect::unknown});
                          }),
        token,
        std::move(peer_urls));
  }

  /// Adds a witness that will run on the host with `host.id`, at `host.peer_urls`. It counts as a
  /// voter at once. The call completes with void(error_code, NodeId), which gives the new member's
  /// ID.
  ///
  /// Errors:
  /// - Those of the async_add_witness() that takes URLs.
  /// - Those of the async_add_learner() that takes a host.
  template <class CompletionToken>
  auto async_add_witness(const Member& host, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, NodeId)>(
        detail::initiator(executor(),
                          [this](auto handler, const Member& place) {
                            add_witness_on(
                                place, {std::move(handler), executor(), detail::Effect::unknown});
                          }),
        token,
        host);
  }

  /// Makes a voter of a learner once it has caught up; completes with void(error_code). Waits up to
  /// NodeOptions::request_timeout for a learner that is connected to this node, and two election
  /// timeouts for one that is not.
  ///
  /// Errors:
  /// - peer_not_found: `learner` is not a member. The node first catches up with the leader, so
  ///   this answer needs a quorum.
  /// - not_caught_up: The learner lags or does not answer.
  /// - The problem that the learner reports, such as out_of_space (FollowerProgress::problem).
  /// - Those of async_change_membership().
  template <class CompletionToken>
  auto async_promote(NodeId learner, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code)>(
        detail::initiator(executor(),
                          [this, learner](auto handler) {
                            change_one(MemberOperation::make_voter,
                                       learner,
                                       {std::move(handler), executor(), detail::Effect::unknown});
                          }),
        token);
  }

  /// Removes a member; completes with void(error_code).
  ///
  /// Errors:
  /// - peer_not_found: `member` is not a member. The node first catches up with the leader, so this
  ///   answer needs a quorum.
  /// - Those of async_change_membership().
  template <class CompletionToken>
  auto async_remove(NodeId member, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code)>(
        detail::initiator(executor(),
                          [this, member](auto handler) {
                            change_one(MemberOperation::remove,
                                       member,
                                       {std::move(handler), executor(), detail::Effect::unknown});
                          }),
        token);
  }

  /// Moves this group's voter on the host `from` to the host with `to.id`, at `to.peer_urls`, and
  /// completes with void(error_code). `to` must own its replicas (HostParts::state_machine). `from`
  /// may be dead, and `to` may then have its address. With `from` 0, the group gains a data member.
  ///
  /// A data member is replaced only when the new one has caught up, however long that takes. A
  /// witness is replaced at once, by a witness. After any error or crash, the move may be partly
  /// done. The same call on any data member continues it, or succeeds if it is over. To call a move
  /// off, remove its learner, or move the replica to another host. A call with other URLs corrects
  /// those of a new replica that has never run. NodeOptions::promote_learners must be the same on
  /// all members.
  ///
  /// If `to` has the learner of a move from another host, the call waits while that learner catches
  /// up. If it is still a learner two election timeouts later, the call calls that move off.
  ///
  /// Errors:
  /// - peer_not_found: Neither host has a replica, or the move was called off.
  /// - already_exists: Both hosts have a voter. With NodeOptions::promote_learners, the call
  ///   removes that of `from` instead.
  /// - already_exists: A move from another host has taken `to`.
  /// - invalid_argument: `from` has a learner, `to.id` is 0 or equals `from`, or `to` has no usable
  ///   URL.
  /// - not_supported: A member does not run on a Host.
  /// - overloaded: Too many moves are waiting.
  /// - The error with which the new replica has failed.
  ///
  /// Errors after NodeOptions::request_timeout without progress:
  /// - not_caught_up: The new replica does not run.
  /// - peer_unreachable: The group cannot spare the witness now.
  /// - Those of async_change_membership().
  template <class CompletionToken>
  auto async_move_replica(NodeId from, const Member& to, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code)>(
        detail::initiator(
            executor(),
            [this, from](auto handler, const Member& place) {
              move_replica(from, place, {std::move(handler), executor(), detail::Effect::unknown});
            }),
        token,
        to);
  }

  /// Sends a request that is not replicated to the member `to`, which may be this node. The call
  /// completes with void(error_code, Bytes), which gives the reply of that member's
  /// NodeOptions::answer. The request arrives at most once. After an error, including timed_out and
  /// stopped, the other member may have carried it out.
  ///
  /// Errors:
  /// - peer_not_found: `to` is not a member.
  /// - peer_unreachable: There is no connection, or it broke before the reply came.
  /// - timed_out: No reply came within an election timeout plus at most one heartbeat interval.
  /// - overloaded: NodeOptions::max_pending_requests requests, or too many bytes, are waiting.
  /// - message_too_large: The request or the reply exceeds NodeOptions::max_request_bytes, or what
  ///   its receiver accepts.
  /// - not_supported: The other member has no NodeOptions::answer, its release does not know
  ///   requests, or the transport is not a RequestTransport.
  /// - stopped: The node is stopping or has stopped.
  /// - The code that the other member passed to `reply`. One that is not an Errc arrives as
  ///   io_error.
  template <class CompletionToken>
  auto async_request(NodeId to, Bytes request, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, Bytes)>(
        detail::initiator(
            executor(),
            [this, to](auto handler, Bytes bytes) {
              this->request(
                  to, std::move(bytes), {std::move(handler), executor(), detail::Effect::unknown});
            }),
        token,
        std::move(request));
  }

  /// Refuses new requests, hands leadership over, and waits an election timeout for its commands.
  /// Those that are sent get up to a request timeout more while the group is alive. The node then
  /// finishes the writes and applications under way, and answers the rest with commit_unknown or
  /// stopped. Completes with void(error_code), never with an error, when none of raftkit's threads
  /// is left in the embedder's code; also after a failure.
  template <class CompletionToken>
  auto async_stop(CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code)>(
        detail::initiator(executor(),
                          [this](auto handler) { stop({std::move(handler), executor()}); }),
        token);
  }

  /// What this node knows now. Does not wait for disk, network or state machine.
  [[nodiscard]] NodeStatus status() const;

  /// Returns the state machine, or witness_state_machine() on a witness. Look at its state only
  /// inside a read.
  [[nodiscard]] StateMachine& state_machine() const;

  /// Calls `observer` on `on` with the status: once at the beginning, and after every change of
  /// role, term, leader, membership, log_full, stalled, relies_on_witness, health, comparison,
  /// publication or failure; in order and one call at a time, also if several threads run `on`. For
  /// work that only the leader may do: act only while the latest status says leader, and fence with
  /// its term. As with a completion handler, an exception leaves the run() function of `on`.
  Subscription subscribe(boost::asio::any_io_executor on,
                         std::function<void(const NodeStatus&)> observer);

 private:
  friend class Session;  // may be there when the node is gone
  friend class Host;
  friend class runtime::Group;
  friend class runtime::ReplicaOwner;
  explicit Node(std::shared_ptr<runtime::Group> impl);

  enum class Consistency : std::uint8_t { linearizable, local };
  template <class Read, class CompletionToken>
  auto initiate_read(Consistency consistency, Read read, CompletionToken&& token) {
    using Value = std::invoke_result_t<Read&, const ReadPosition&>;
    struct Reading {
      Read look;
      detail::Completion<error_code, Value> done;
      Value value = Value();
    };
    return boost::asio::async_initiate<CompletionToken, void(error_code, Value)>(
        detail::initiator(
            executor(),
            [this, consistency](auto handler, Read look) {
              const auto reading = std::make_shared<Reading>(
                  Reading{std::move(look), {std::move(handler), executor(), detail::Effect::read}});
              read_state(
                  consistency,
                  reading->done.call(),
                  [reading, call = reading->done.call()](const ReadPosition& position) {
                    if (call == nullptr || call->begin()) reading->value = reading->look(position);
                  },
                  [reading](error_code failed) {
                    reading->done(failed, std::move(reading->value));
                  });
            }),
        token,
        std::move(read));
  }

  [[nodiscard]] boost::asio::any_io_executor executor() const;
  void propose(Bytes command, detail::Completion<error_code, ProposeResult> done);
  void read_index(detail::Completion<error_code, Index> done);
  void transfer_leadership(std::optional<NodeId> target, detail::Completion<error_code> done);
  void change_membership(const MembershipChange& change,
                         detail::Completion<error_code, MembershipPtr> done);
  void read_state(Consistency consistency,
                  detail::CallPtr call,
                  std::function<void(const ReadPosition&)> read,
                  std::function<void(error_code)> done);
  void request_leadership(detail::Completion<error_code> done);
  void back_up(std::string path,
               BackupOptions options,
               detail::Completion<Result<BackupInfo>> done);
  void add_learner(const std::string& peer_urls, detail::Completion<error_code, NodeId> done);
  void add_learner_on(const Member& host, detail::Completion<error_code, NodeId> done);
  void add_witness(const std::string& peer_urls, detail::Completion<error_code, NodeId> done);
  void add_witness_on(const Member& host, detail::Completion<error_code, NodeId> done);
  void change_one(MemberOperation operation, NodeId member, detail::Completion<error_code> done);
  void move_replica(NodeId from, const Member& to, detail::Completion<error_code> done);
  void request(NodeId to, Bytes request, detail::Completion<error_code, Bytes> done);
  void stop(detail::Completion<error_code> done);
  void propose_in_term(Term term,
                       Bytes command,
                       detail::Completion<error_code, ProposeResult> done);
  void wait_applied(Index index,
                    std::chrono::milliseconds timeout,
                    detail::Completion<error_code, Index> done);
  void capture(detail::Completion<error_code, std::unique_ptr<SnapshotSource>> done);
  void snapshot(detail::Completion<error_code, Index> done);
  void compare(detail::Completion<error_code, DigestComparison> done);

  std::shared_ptr<runtime::Group> impl_;
};

}  // namespace raftkit
