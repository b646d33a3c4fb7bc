// The options, results and status of a Node. This header does not include Asio.
//
// Tier: extend.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

#include "raftkit/bytes.hpp"
#include "raftkit/detail/small_vector.hpp"
#include "raftkit/health.hpp"
#include "raftkit/membership.hpp"
#include "raftkit/raft_options.hpp"
#include "raftkit/result.hpp"
#include "raftkit/status.hpp"

namespace raftkit {

namespace runtime {
class Observer;
}

/// A callback that answers the requests of Node::async_request(). `from` may be this node itself.
/// Call `reply` at most once, on any thread and at any time. The sender waits for one election
/// timeout. After the node has stopped, `reply` does nothing. An exception answers with
/// state_machine_failed.
using RequestAnswer =
    std::function<void(NodeId from, Bytes request, std::function<void(Result<Bytes>)> reply)>;

/// The options for detecting and repairing damage.
struct HealthOptions {
  /// The pause between two rounds of checks. A round reads the log, the snapshots and the states on
  /// disk, and compares the digests of the groups that have changed. 0: no periodic checks.
  std::chrono::milliseconds check_interval = std::chrono::hours(1);
  /// Limits the reading for all checks and digests of a node or host together.
  std::uint64_t check_bytes_per_second = std::uint64_t{16} << 20;
  /// A replica, or the log, that is damaged more often than this within 24 hours of one run stops
  /// with corrupt_data. 0 forbids automatic repairs.
  std::uint32_t max_repairs = 3;
};

/// The options of a Node.
struct NodeOptions {
  /// @name Identity, which Service and launch() fill in
  /// @{

  /// The ID of the cluster. Nodes with different cluster IDs refuse each other.
  ClusterId cluster;
  /// The description of this member. `id` and `store` are required. The node publishes `name` and
  /// `attributes` to all members at each start. `peer_urls` are the addresses at which the others
  /// reach it. The descriptions of all members together must fit into kMaxMembershipBytes: a member
  /// that adds too much fails.
  ///
  /// With `is_witness` this node is a witness, and must be one at every start. It does not use
  /// NodeParts::state_machine, and answers proposals, reads, captures, transfers and membership
  /// changes with Errc::is_witness. If it was added as a learner, it asks the leader to make it a
  /// witness.
  Member self;
  /// The members of a new cluster. The node writes them to an empty log, and ignores them at later
  /// starts. It may be null if the log exists already, or with `join`.
  MembershipPtr bootstrap;
  /// Whether this member joins a running cluster. If `bootstrap` is null, the leader sends a
  /// snapshot. Alternatively, `bootstrap` holds the members with which that cluster began, which
  /// must not include this one. The leader may then send the whole log instead.
  bool join = false;

  /// @}

  /// @name Timeouts and elections
  /// @{

  /// The time between two heartbeats of a leader. It must be positive.
  std::chrono::milliseconds heartbeat_interval{100};
  /// A follower that hears no leader campaigns after a random time between this and twice this. It
  /// must be at least 5 times `heartbeat_interval`, and at most 50 s.
  std::chrono::milliseconds election_timeout{1000};
  /// Whether a node asks if it could win an election before it raises its term. This keeps a member
  /// that returns after a partition from deposing a working leader.
  bool pre_vote = true;
  /// Whether a leader steps down when no quorum has answered it for an election timeout. A follower
  /// that hears its leader then also ignores requests for votes.
  bool check_quorum = true;
  /// Voters with a higher priority win elections against others whose log is no newer. On a Host it
  /// needs HostOptions::balance_leaders turned off, or the leadership moves on by
  /// HostOptions::rank.
  std::uint32_t priority = 0;
  /// A leader answers reads without asking a quorum, for a little less than an election timeout
  /// after a quorum has answered it. Linearizable as long as no member's clock gains more than
  /// clock_drift_percent on another's. A clock that stands still breaks that: virtual machines that
  /// are paused, moved or restored while they run must do without leases. A lease lasts as long as
  /// every voter allows, so one voter without this option turns leases off. Without a leader the
  /// group waits for a whole election timeout. Needs check_quorum.
  bool lease_reads = false;
  /// How much faster one member's clock may run than another's, in percent and at most 90. The
  /// leases of `lease_reads` are shorter by this share.
  std::uint32_t clock_drift_percent = 10;
  /// A leader makes voters of learners that have caught up, also of those that were voters before.
  /// Turn it off on all members to keep learners.
  bool promote_learners = true;

  /// @}

  /// @name Limits of a call
  /// @{

  /// The size of the largest command that this node proposes, at most 512 MiB. A larger one fails
  /// with command_too_large.
  std::size_t max_command_bytes = 1'572'864;
  /// How long a proposal or a read may wait for its answer. 0: 5 s plus twice the election timeout.
  std::chrono::milliseconds request_timeout{0};

  /// @}

  /// @name Snapshots
  /// @{

  /// The node takes a snapshot when it has applied this many entries since the last one, unless
  /// `snapshot_bytes` is reached first.
  std::uint64_t snapshot_count = 100'000;
  /// The node takes a snapshot when it has applied this many bytes of entries since the last one,
  /// unless `snapshot_count` is reached first. With a state machine in memory, the node reads up to
  /// this much of the log at each start, and holds it in memory until it is applied.
  std::uint64_t snapshot_bytes = std::uint64_t{128} << 20;
  /// The node keeps this many entries behind a snapshot, so that slow followers can catch up from
  /// the log. `retained_bytes` can raise the number, and `max_retained_bytes` can lower it.
  std::uint64_t retained_entries = 5'000;
  /// The node keeps this many bytes of log behind a snapshot, so that slow followers can catch up
  /// from the log. It keeps more if `retained_entries` asks for more, and less if its disk is full.
  std::uint64_t retained_bytes = std::uint64_t{64} << 20;

  /// @}

  /// @name Flow control and memory
  /// @{

  /// The most bytes of entries that a leader sends in one message, at most 512 MiB. A larger entry
  /// travels alone. The transport must carry messages of this size and of `max_command_bytes`,
  /// which launch() arranges.
  std::size_t max_append_bytes = RaftOptions{}.max_append_bytes;
  /// The most messages with entries that a leader sends to one follower without an acknowledgement.
  std::size_t max_inflight_messages = RaftOptions{}.max_inflight_messages;
  /// The most bytes of entries that a leader sends to one follower without an acknowledgement. The
  /// last message may exceed the limit.
  std::size_t max_inflight_bytes = RaftOptions{}.max_inflight_bytes;
  /// The most bytes of entries that a leader has appended but not yet applied. At the limit,
  /// further proposals wait in the queue that `max_pending_bytes` bounds. A follower takes no
  /// entries while its committed but unapplied ones exceed the limit.
  std::size_t max_uncommitted_bytes = RaftOptions{}.max_uncommitted_bytes;
  /// Memory for proposals that wait for their answer: each takes some 400 bytes beside the command.
  /// At the limit, proposals fail with `overloaded`.
  std::size_t max_pending_bytes = std::size_t{256} << 20;
  /// The most reads that may wait at once. Further ones fail with `overloaded`. The same limit
  /// applies separately to Node::async_wait_applied().
  std::size_t max_pending_reads = 100'000;
  /// The memory for caching entries that are already durable and applied. The leader reads older
  /// entries from disk when a follower needs them.
  std::size_t log_window_bytes = RaftOptions{}.log_window_bytes;

  /// @}

  /// @name Rare options
  /// @{

  /// The seed of the random part of election timeouts. Without a value, the node draws one.
  std::optional<std::uint64_t> seed;

  /// Answers the requests that Node::async_request() sends to this node. If it is empty, they fail
  /// with not_supported. It runs on the executor that the node was given, outside its strand, one
  /// call at a time and in the order of arrival, until async_stop() has completed. If other threads
  /// run that executor already, the first call may come before Node::create() or launch() has
  /// returned.
  RequestAnswer answer = {};
  /// The size limit of a request of Node::async_request(), and of its reply. It is at most 512 MiB,
  /// and the transport's limit applies too.
  std::size_t max_request_bytes = 1'572'864;
  /// The most calls of Node::async_request() that may wait for one member. Further ones fail with
  /// `overloaded`.
  std::size_t max_pending_requests = 10'000;

  /// Whether the node campaigns sooner after its start. A sole voter then leads at once. With
  /// `pre_vote`, any other voter skips all but two heartbeat intervals of its minimum wait, once at
  /// least two other members are connected. The option has no effect with `lease_reads`, because
  /// leases depend on that wait. A Host ignores it.
  bool shorten_first_wait = false;

  /// Whether the node calls StateMachine::apply() on its own strand whenever the apply worker is
  /// idle. That saves two thread switches per commit. Set it only if apply() takes microseconds and
  /// never blocks. Calls still come one at a time. One that takes long delays heartbeats, and may
  /// cost the leadership; a node that catches up gets up to 16 MiB of commands in one call.
  bool apply_on_strand = false;

  /// How long the threads for the disk and the state machine poll for their next job before they
  /// sleep, at most 1 s. Polling lowers the commit latency on a fast disk. Each thread uses a whole
  /// CPU while commits follow each other within this time, and none without commits. 500 us is a
  /// good value.
  std::chrono::microseconds worker_spin{0};

  /// A log write or a state machine that makes no progress for this long is stalled: a leader then
  /// hands leadership over if another voter can take it. While recent calls were slow too, the node
  /// waits up to five times as long. 0: twice the election timeout, and at least 1 s.
  std::chrono::milliseconds stall_timeout{0};

  /// The size limit of the log that `retained_entries` keeps behind a snapshot. If `retained_bytes`
  /// is larger, that is the limit. The log therefore holds about snapshot_bytes plus this much. For
  /// a follower that receives a snapshot, the leader keeps up to 20 times as much, or the size of
  /// the state, but at most half of the free disk space. For a voter that is absent, it keeps the
  /// log while that is smaller than the state and than half of the free disk space, if both exceed
  /// a retained_bytes above 0. A state machine on disk must tell its size for that, as
  /// SnapshotSource::state_bytes() of an unprepared source.
  std::uint64_t max_retained_bytes = std::uint64_t{128} << 20;

  /// This member keeps Membership::level from rising above this, so that the program can still be
  /// rolled back to the release of that version. It does not lower a level that is higher already.
  std::optional<std::uint32_t> held_level = {};
  /// The options for detecting and repairing damage. On a Host, HostOptions::health applies
  /// instead.
  HealthOptions health = {};
  /// Lets the member take part at once, although an earlier run has stopped with a verdict, for
  /// example because it seemed to have lost data. If the verdict was right, acknowledged commands
  /// can be lost. Set it for one start only; launch() and launch_host() ignore it at the next.
  bool withdraw_verdict = false;
  /// A member that gets a verdict keeps running, and waits until the others accept it, as it would
  /// after a restart. It then reports NodeStatus::has_verdict instead of a failure. A host with a
  /// placement sets this for its replicas.
  bool wait_with_verdict = false;
  /// The group's first election waits until all initial data members run. Otherwise a quorum of
  /// them begins, and a late one and one that has lost its directory can begin again without the
  /// writes. launch() sets this. It has no effect once the group has begun.
  bool await_initial_members = false;

  /// @}

  /// Checks the options, and changes none.
  ///
  /// Errors:
  /// - invalid_option: The message names the field, its value and the bound.
  [[nodiscard]] Result<void> validate() const;
};

/// The timeout and the cancellation of one call. When a limit ends a call, the error says what has
/// become of it:
/// - commit_unknown: A write or a change has begun, and may still take effect.
/// - proposal_dropped: The timeout has ended a proposal, which is never applied.
/// - timed_out: The timeout has ended a read or a comparison.
/// - asio::error::operation_aborted: The call was cancelled, and has no effect.
///
/// From Boost 1.77 on, a handler's cancellation slot works like `stop`, and
/// `cancellation_type::total` ends only calls that have had no effect. A function that async_read()
/// is running is not interrupted. Neither are backups, nor the calls that start, stop or erase
/// something.
struct CallLimits {
  /// The longest time that the call may take, counted from its start. It does not extend
  /// NodeOptions::request_timeout.
  std::optional<std::chrono::steady_clock::duration> timeout = {};
  /// A token that cancels the call. Any thread may request the stop.
  std::stop_token stop = {};
};

/// The result of a command that was applied.
struct ProposeResult {
  /// The index of the command in the log.
  Index index;
  /// The answer that StateMachine::apply() gave for the command.
  Bytes result;
};

/// The state that Node::async_read_local() sees.
struct ReadPosition {
  /// The index of the last entry that the state includes.
  Index applied;
  /// How many entries after `applied` this node has heard to be committed. Empty: it knows no
  /// leader, so the state may be arbitrarily old. A node notices the loss of its leader within two
  /// election timeouts.
  std::optional<std::uint64_t> lag;
};

/// What the leader knows about the log of one other member, a voter or a learner.
struct FollowerProgress {
  /// The ID of the member.
  NodeId node;
  /// The index up to which the member has durably stored the leader's log, or 0 if that is not
  /// known yet.
  Index match;
  /// Whether the leader probes the member's log, streams entries to it, or sends it a snapshot.
  ProgressState state = ProgressState::probe;
  /// Whether the leader has a connection to the member.
  bool connected = false;
  /// The index that the member has last reported as applied; 0 before its first report.
  Index applied = {};
  /// Why the member does not work, as it has last reported. The codes are:
  /// - damaged: Its state is not healthy.
  /// - out_of_space: Its disk is full.
  /// - timed_out: Its log or its state machine is stalled.
  /// - history_mismatch: It holds other entries than the leader, which ignores it.
  /// - Any other code: It has failed with that error, or the snapshots that it needs do.
  error_code problem = {};
};

/// The state of a node at one moment, as Node::status() returns it.
struct NodeStatus {
  /// The ID of this member.
  NodeId id;
  /// The ID of the cluster.
  ClusterId cluster;
  /// The node's current role in Raft.
  Role role = Role::follower;
  /// The node's current term.
  Term term;
  /// The ID of the leader, if this node knows one.
  std::optional<NodeId> leader;
  /// The index of the first entry in the log on disk.
  Index first;
  /// The index of the last entry in the log.
  Index last;
  /// The index up to which this node knows its log to be committed.
  Index commit;
  /// The index of the last entry that the state machine has applied.
  Index applied;
  /// The members of the group, as this node knows them.
  MembershipPtr membership;
  /// The log or the state machine lacks disk space, so this node takes no proposals.
  bool log_full = false;
  /// Whether the description that this member publishes at each start has been applied, and the
  /// replica is healthy. It does not say that there is a leader now.
  bool published = false;
  /// The error with which the node has stopped by itself, if it has.
  std::optional<Error> failure;
  /// The log or the state machine makes no progress (NodeOptions::stall_timeout).
  bool stalled = false;
  /// On the leader, all other members, ascending by ID; empty on other nodes. Subscribers are not
  /// called when only this changes.
  SmallVector<FollowerProgress, 6> followers = {};
  /// The ID of the group, which is 0 unless the node runs on a Host.
  GroupId group = {};
  /// On the leader: the data members that keep up are no quorum, so it commits with a witness's
  /// acknowledgement. With two sites, new writes are then stored in one site only. It stays true
  /// until a quorum of data members has caught up.
  bool relies_on_witness = false;
  /// The highest commit index that a leader has told this node, or its own if that is higher.
  Index leader_commit = {};
  /// Whether the replica is healthy, suspended or being repaired. Unless this is `sound`,
  /// `published` is false, and `applied` includes skipped commands.
  ReplicaHealth health = ReplicaHealth::sound;
  /// The latest comparison of digests that this node has seen since its start, or null.
  std::shared_ptr<const DigestComparison> comparison = {};
  /// The leader, which may be this node, cannot commit, because too few of the voters that it
  /// reaches can write. The others try to replace it. Subscribers are not called when only this
  /// changes.
  bool leader_blocked = false;
  /// This node has a verdict from this or an earlier run, and waits until the others accept it and
  /// it has caught up. Subscribers are not called when only this or the next two fields change.
  bool has_verdict = false;
  /// The number of peers that this node ignores, because they have another history.
  std::size_t differing_peers = 0;
  /// One of those peers has a leader too, and nothing shows which side is right. Both sides serve,
  /// so a readiness probe should fail.
  bool history_contested = false;
  /// The term of the last entry in the log.
  Term last_term = {};
  /// This node cannot catch up, because it lacks the disk space for the leader's snapshot.
  bool lacks_room_for_snapshot = false;
};

/// A subscription to changes of status, which ends when this object is destroyed. Any thread may
/// destroy it, but a call of the observer may then still be running. Use end() to wait for that.
class [[nodiscard]] Subscription {
 public:
  /// Makes an empty subscription.
  Subscription() = default;
  /// Makes a subscription that owns `token`. Its end() releases the token and does not wait.
  explicit Subscription(std::shared_ptr<void> token) : token_(std::move(token)) {}

  /// Makes the subscription of an observer. Only raftkit calls this constructor.
  explicit Subscription(std::shared_ptr<runtime::Observer> observer)
      : observer_(observer.get()), token_(std::move(observer)) {}

  /// Ends the subscription, and waits until a running call of the observer has returned, unless
  /// that call is the caller. Whatever the observer refers to may be destroyed afterwards.
  void end();

 private:
  runtime::Observer* observer_ = nullptr;  // token_ owns it
  std::shared_ptr<void> token_;
};

}  // namespace raftkit
