// One member of a Raft group, running: the front door for embedders who use Asio.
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
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/async_result.hpp>

#include "raftkit/backup.hpp"
#include "raftkit/bytes.hpp"
#include "raftkit/call_limits.hpp"
#include "raftkit/detail/completion.hpp"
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
#include "raftkit/small_vector.hpp"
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
  /// `executor`, outside that strand. Errors: invalid_option · not_found (empty log and no
  /// bootstrap) · corrupt_data · io_error · out_of_space · storage_failed · address_unavailable,
  /// each with a sentence for the operator · invalid_argument (a part is missing) ·
  /// state_machine_failed · overloaded (the system has no thread left).
  static Result<std::unique_ptr<Node>> create(boost::asio::any_io_executor executor,
                                              const NodeOptions& options,
                                              NodeParts parts);

  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;
  ~Node();

  /// Replicates `command`; completes with void(error_code, ProposeResult) when this node has
  /// applied it. While no leader is known it waits. On a follower it travels to the leader and the
  /// answer comes from this node's own state machine. Errors: proposal_dropped, no_leader,
  /// overloaded, command_too_large, invalid_argument (empty), level_too_low, damaged, stopped,
  /// out_of_space (NodeStatus::log_full): it was not appended and never will be, safe to retry ·
  /// commit_unknown: it may yet commit. Limits: 1 byte to NodeOptions::max_command_bytes.
  template <class CompletionToken>
  auto async_propose(Bytes command, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, ProposeResult)>(
        detail::initiator(
            executor(),
            [this](auto handler, Bytes bytes) {
              propose(std::move(bytes), {std::move(handler), executor(), detail::Effect::write});
            }),
        token,
        std::move(command));
  }

  /// Like async_propose(), but this node appends `command` as the leader of `term`, or not at all.
  /// Use it for a command that the leader derived from what it knew in that term. The command is
  /// never forwarded. Once it is appended, a later leader may still commit it, ahead of all entries
  /// of later terms. Errors: those of async_propose() · not_leader: this node is not the leader of
  /// `term`, or lost the leadership while the command was queued; it was not appended.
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
  /// Errors: no_leader, timed_out, overloaded, damaged, stopped.
  template <class CompletionToken>
  auto async_read_index(CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, Index)>(
        detail::initiator(executor(),
                          [this](auto handler) {
                            read_index({std::move(handler), executor(), detail::Effect::read});
                          }),
        token);
  }

  /// Calls `read` when the state machine reflects everything that was committed anywhere when this
  /// was called, and completes with void(error_code, T), where T is what `read` returned; it must
  /// have a default, which an error comes with. `read` runs on the thread that applies commands,
  /// between two batches: it needs no lock to look at the state machine, and keeps the next
  /// commands waiting. Errors: those of async_read_index() · state_machine_failed, also if `read`
  /// throws. The wait for that thread has the same limits as the wait for the index, and ends with
  /// overloaded or timed_out.
  template <class Read, class CompletionToken>
  auto async_read(Read read, CompletionToken&& token) {
    return initiate_read(
        Consistency::linearizable,
        [read = std::move(read)](const ReadPosition&) mutable { return read(); },
        std::forward<CompletionToken>(token));
  }

  /// Like async_read(), but asks no other member, so it also works without a quorum and may see old
  /// data. `read` takes a `const ReadPosition&`, which says how old they are. After
  /// async_wait_applied() it sees at least that index. Errors: not_caught_up (this member is
  /// joining and has no state yet) · is_witness · overloaded · timed_out · state_machine_failed ·
  /// stopped.
  template <class Read, class CompletionToken>
  auto async_read_local(Read read, CompletionToken&& token) {
    return initiate_read(Consistency::local, std::move(read), std::forward<CompletionToken>(token));
  }

  /// Waits until this node's state machine has applied `index`, and completes with
  /// void(error_code, Index): the applied index, which may be greater. It contacts no other member.
  /// `timeout` is rounded up to heartbeat intervals; with 0 the call does not wait. Errors:
  /// timed_out · overloaded (NodeOptions::max_pending_reads) · invalid_argument (a negative
  /// timeout) · stopped.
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

  /// Calls StateMachine::capture() between two batches, and completes with
  /// void(error_code, std::unique_ptr<SnapshotSource>). The source holds at least what this node
  /// had applied at the time of the call, and its meta() names the exact entry and membership. The
  /// call needs no leader and no quorum, so the state may be stale: call async_read_index() first
  /// if it must include every acknowledged command.
  ///
  /// Read the source on a thread that may block, while the node goes on. The source may outlive the
  /// Node, but not the state machine. Neither an error of this call nor one of the source stops the
  /// node. Errors: the code that capture() returned, such as not_supported · state_machine_failed
  /// (capture() threw, or the state machine had failed) · not_caught_up (this member is joining
  /// and has no state yet) · overloaded (16 calls wait for the state machine) · stopped.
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

  /// Does what raftkit::async_backup() does, and completes with void(Result<BackupInfo>).
  /// Destroying the node cancels the backup. It needs raftkit::assembly.
  template <class CompletionToken>
  auto async_backup(std::string path, BackupOptions options, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(Result<BackupInfo>)>(
        detail::initiator(
            executor(),
            [this](auto handler, std::string to, BackupOptions how) {
              back_up(std::move(to), std::move(how), {std::move(handler), executor()});
            }),
        token,
        std::move(path),
        std::move(options));
  }

  /// Takes a snapshot of at least what this node has applied, or syncs a state machine on disk, and
  /// compacts the log up to NodeOptions::retained_entries and retained_bytes before it. Completes
  /// with void(error_code, Index): the index of the snapshot, which is durable. If the newest
  /// snapshot, this node's own or the leader's, is recent enough, then that is the result. The
  /// call needs no leader and has no timeout. Errors: not_supported (by capture() or async_sync())
  /// · out_of_space, io_error (of the snapshot store; the node goes on) · state_machine_failed (the
  /// node stops, as for any snapshot of its own) · not_caught_up (this member is joining and has no
  /// state yet) · overloaded (1,000 calls wait) · stopped.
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
  /// needed, plus NodeOptions::request_timeout. Errors: those of async_propose() · not_supported
  /// (the state machine has no digest).
  template <class CompletionToken>
  auto async_compare(CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, DigestComparison)>(
        detail::initiator(executor(),
                          [this](auto handler) {
                            compare({std::move(handler), executor(), detail::Effect::read});
                          }),
        token);
  }

  /// Does what StateDamaged does, for damage that the application has met outside the node's calls.
  /// Threads: any.
  void report_damage(std::string what, UntilRepaired meanwhile = UntilRepaired::stop_serving);
  /// Ends a repair with UntilRepaired::keep_serving, because the application has mended its state
  /// itself. It has no effect on any other repair. Threads: any.
  void report_intact();

  /// Replaces this replica's state with that of `source`, or of any sound member. It only logs a
  /// warning if the replica is sound and the latest comparison does not dispute its state.
  /// During a dispute, `source` is required if there is a choice, and the group needs a leader
  /// whose log can bring the source up to date. NodeStatus::health shows the progress. Threads:
  /// any.
  void repair(std::optional<NodeId> source = {});

  /// Frees disk space in the background: takes a snapshot and drops the retained log, as the node
  /// does when its disk is full. A leader keeps what connected followers lack, unless they have
  /// made no progress since a call at least three election timeouts ago. Threads: any.
  void shrink_log();

  /// Replaces NodeOptions::held_level until the node stops. It takes effect when the member has
  /// published it, as kMaxLevelAttribute. Threads: any.
  void hold_level(std::optional<std::uint32_t> level);

  /// Hands leadership to `target`, or to the voter whose log is furthest; completes with
  /// void(error_code) when the new leader is known here. Errors: not_leader · peer_not_found (no
  /// voter) · is_witness (the target is one) · transfer_aborted (nobody can take over, somebody
  /// else did, or one election timeout passed) · stopped.
  template <class CompletionToken>
  auto async_transfer_leadership(std::optional<NodeId> target, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code)>(
        detail::initiator(
            executor(),
            [this](auto handler, std::optional<NodeId> to) {
              transfer_leadership(to, {std::move(handler), executor(), detail::Effect::unknown});
            }),
        token,
        target);
  }

  /// Asks the leader to hand over to this node; completes with void(error_code) when it leads. On a
  /// Host, turn HostOptions::balance_leaders off, or the leadership moves on. Errors: no_leader ·
  /// peer_not_found (this node is no voter) · is_witness · transfer_aborted · stopped.
  template <class CompletionToken>
  auto async_request_leadership(CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code)>(
        detail::initiator(
            executor(),
            [this](auto handler) {
              request_leadership({std::move(handler), executor(), detail::Effect::unknown});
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
  /// Unlike async_promote(), this does not check that a new voter has caught up. Errors: those of
  /// async_propose() · invalid_argument: it cannot be carried out, e.g. it leaves no voter, or the
  /// transport cannot use a new peer URL · already_exists: another member has that peer URL
  /// · proposal_dropped also if another change was under way: wait for that, and try again ·
  /// command_too_large also if the descriptions of all members would exceed kMaxMembershipBytes.
  /// Limits: a context of at most NodeOptions::max_command_bytes.
  template <class CompletionToken>
  auto async_change_membership(MembershipChange change, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, MembershipPtr)>(
        detail::initiator(
            executor(),
            [this](auto handler, const MembershipChange& wanted) {
              change_membership(wanted, {std::move(handler), executor(), detail::Effect::unknown});
            }),
        token,
        std::move(change));
  }

  // The same for one member, in words. Errors: those of async_change_membership(). A node catches
  // up with the leader before it reports peer_not_found, so that error needs a quorum.

  /// Adds a member that will be reached at `peer_urls`, with commas between several. It gets the
  /// log and decides nothing until it is promoted. Completes with void(error_code, NodeId): who it
  /// is. Then start it, with NodeOptions::join or by launch() with ClusterState::existing.
  template <class CompletionToken>
  auto async_add_learner(std::string peer_urls, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, NodeId)>(
        detail::initiator(
            executor(),
            [this](auto handler, const std::string& urls) {
              add_learner(urls, {std::move(handler), executor(), detail::Effect::unknown});
            }),
        token,
        std::move(peer_urls));
  }

  /// The same in a group on a Host: adds a member that will run on the host with `host.id`, at
  /// `host.peer_urls`. Then start it there, with Host::async_start_group(). Errors, too:
  /// already_exists (that host has a member of the group) · not_supported (this node, or another
  /// member, does not run on a Host).
  template <class CompletionToken>
  auto async_add_learner(const Member& host, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, NodeId)>(
        detail::initiator(
            executor(),
            [this](auto handler, const Member& place) {
              add_learner_on(place, {std::move(handler), executor(), detail::Effect::unknown});
            }),
        token,
        host);
  }

  /// Adds a witness that will be reached at `peer_urls`, with commas between several. It counts as
  /// a voter at once. Completes with void(error_code, NodeId). Then start it as for
  /// async_add_learner(), with Member::is_witness set in NodeOptions::self. Errors, too:
  /// invalid_argument (the witnesses would be a majority) · for a group's first witness:
  /// peer_unreachable (a member is not connected) and not_supported (a member runs a version before
  /// 0.3.0).
  template <class CompletionToken>
  auto async_add_witness(std::string peer_urls, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, NodeId)>(
        detail::initiator(
            executor(),
            [this](auto handler, const std::string& urls) {
              add_witness(urls, {std::move(handler), executor(), detail::Effect::unknown});
            }),
        token,
        std::move(peer_urls));
  }

  /// The same in a group on a Host, with the arguments and errors of async_add_learner().
  template <class CompletionToken>
  auto async_add_witness(const Member& host, CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code, NodeId)>(
        detail::initiator(
            executor(),
            [this](auto handler, const Member& place) {
              add_witness_on(place, {std::move(handler), executor(), detail::Effect::unknown});
            }),
        token,
        host);
  }

  /// Makes a voter of a learner once it has caught up; completes with void(error_code). Waits up to
  /// NodeOptions::request_timeout for a learner that is connected to this node, and two election
  /// timeouts for one that is not. Errors, too: peer_not_found · not_caught_up.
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

  /// Removes a member; completes with void(error_code). Errors, too: peer_not_found.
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
  /// Errors: peer_not_found (neither host has a replica, or the move was called off) ·
  /// already_exists (both have a voter; with promote_learners, that of `from` is removed instead) ·
  /// already_exists (the replica on `to` belongs to an unfinished move from another host) ·
  /// invalid_argument (`from` has a learner) · not_supported (a member runs on no Host) · the
  /// error with which the new replica has failed · after NodeOptions::request_timeout without
  /// progress: not_caught_up (the new replica does not run), peer_unreachable (the group cannot
  /// spare the witness now), and those of async_change_membership().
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

  /// Asks node `to` something that is not in the log: what its NodeOptions::answer says. Completes
  /// with void(error_code, Bytes). `to` may be this node. It reaches the other node at most once;
  /// on an error that one may have done what was asked or not. Errors: peer_not_found (no member) ·
  /// peer_unreachable, also as soon as the connection breaks · timed_out (after an election timeout
  /// and at most a heartbeat interval) · overloaded (max_pending_requests, or too many bytes) ·
  /// message_too_large (max_request_bytes) · not_supported (the other node answers nothing, its
  /// version does not know requests, or the transport does not carry them: RequestTransport) ·
  /// stopped · the code that the other node gave to `reply`, if it is an Errc; others arrive as
  /// io_error.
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

  /// Refuses new requests, hands leadership over if it is held (at most one election timeout),
  /// finishes the writes and applications under way, answers the rest with commit_unknown or
  /// stopped, closes everything. Completes with void(error_code), never with an error, when none of
  /// raftkit's threads is left in the embedder's code; also after a failure.
  template <class CompletionToken>
  auto async_stop(CompletionToken&& token) {
    return boost::asio::async_initiate<CompletionToken, void(error_code)>(
        detail::initiator(executor(),
                          [this](auto handler) {
                            stop({std::move(handler), executor()});
                          }),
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
