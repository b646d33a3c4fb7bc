// The options, results and status of a Node. This header does not include Asio.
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
#include "raftkit/health.hpp"
#include "raftkit/membership.hpp"
#include "raftkit/raft_options.hpp"
#include "raftkit/result.hpp"
#include "raftkit/small_vector.hpp"
#include "raftkit/status.hpp"

namespace raftkit {

namespace runtime {
class Observer;
}

/// Answers a request that is not in the log. `from` may be this node itself. `reply` is called at
/// most once, on any thread, as late as it likes: the caller waits for one election timeout. After
/// the node's end it does nothing. An exception answers with state_machine_failed.
using RequestAnswer =
    std::function<void(NodeId from, Bytes request, std::function<void(Result<Bytes>)> reply)>;

/// How damage is looked for and repaired.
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

/// How a node is tuned. validate() names what is wrong; nothing is repaired silently.
struct NodeOptions {
  ClusterId cluster;
  /// Who this is. `id` and `store` are required; name and attributes are published to all members
  /// at each start, peer_urls are what the others were told at bootstrap. The descriptions of all
  /// members together must fit into kMaxMembershipBytes: a member that adds too much fails.
  ///
  /// With `is_witness` this node is a witness, and must be one at every start. It does not use
  /// NodeParts::state_machine, and answers proposals, reads, captures, transfers and membership
  /// changes with Errc::is_witness. If it was added as a learner, it asks the leader to make it a
  /// witness.
  Member self;
  /// Who belongs to a new cluster. Written when the log is empty; later starts ignore it. Null: the
  /// log must have been written before, unless this member joins.
  MembershipPtr bootstrap;
  /// This member is added to a cluster that runs. `bootstrap` is null then, and the leader sends a
  /// snapshot; or it says with whom that cluster began, as the others were told, and this node is
  /// not among them: then the leader may send the whole log instead.
  bool join = false;

  std::chrono::milliseconds heartbeat_interval{100};
  std::chrono::milliseconds election_timeout{1000};  ///< in [5 * heartbeat_interval, 50 s]
  bool pre_vote = true;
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
  std::uint32_t clock_drift_percent = 10;  ///< at most 90
  /// A leader makes voters of learners that have caught up, also of those that were voters before.
  /// Turn it off on all members to keep learners.
  bool promote_learners = true;

  std::size_t max_command_bytes = 1'572'864;  ///< larger ones are refused; at most 512 MiB
  /// How long a request may wait for its answer. 0: 5 s plus twice the election timeout.
  std::chrono::milliseconds request_timeout{0};

  std::uint64_t snapshot_count = 100'000;  ///< entries applied between snapshots
  /// Or their size, whichever comes first. A state machine in memory reads as much of the log at
  /// each start, and the node holds it in memory until then.
  std::uint64_t snapshot_bytes = std::uint64_t{128} << 20;
  std::uint64_t retained_entries = 5'000;  ///< kept behind a snapshot for slow followers
  std::uint64_t retained_bytes = std::uint64_t{64} << 20;  ///< or this much, whichever is more

  /// This limit and the next three are the core's: see RaftOptions. At most 512 MiB. The transport
  /// must carry messages of this size and of max_command_bytes: launch() sees to it.
  std::size_t max_append_bytes = RaftOptions{}.max_append_bytes;
  std::size_t max_inflight_messages = RaftOptions{}.max_inflight_messages;
  std::size_t max_inflight_bytes = RaftOptions{}.max_inflight_bytes;
  std::size_t max_uncommitted_bytes = RaftOptions{}.max_uncommitted_bytes;  ///< then proposals wait
  /// Memory for proposals that wait for their answer: each takes some 400 bytes beside the command.
  std::size_t max_pending_bytes = std::size_t{256} << 20;
  std::size_t max_pending_reads = 100'000;  ///< and as many calls of Node::async_wait_applied()
  std::size_t log_window_bytes = RaftOptions{}.log_window_bytes;  ///< recent entries kept in memory

  std::optional<std::uint64_t> seed;  ///< of election jitter, nothing else; drawn if absent

  /// Answers what Node::async_request() asks here; empty: not_supported. Called on the executor
  /// that the node was given, outside its strand, one call at a time and in the order of arrival;
  /// not any more when async_stop() has completed. If other threads run that executor already, the
  /// first call may come before Node::create() or launch() has returned.
  RequestAnswer answer = {};
  /// Of one such request, and of one reply; at most 512 MiB, and what the transport carries.
  std::size_t max_request_bytes = 1'572'864;
  std::size_t max_pending_requests = 10'000;  ///< of this node, that wait for one other

  /// After the start a node that is the only voter leads at once. Others leave out all but two
  /// heartbeat intervals of the least time that they wait for a leader, once more than one of the
  /// other members is connected; but not without pre_vote, where a node that comes back would
  /// disturb. With lease_reads all members wait: it is what the leases rest on.
  bool shorten_first_wait = false;

  /// StateMachine::apply takes microseconds and never blocks: the node calls it on its own strand
  /// whenever the apply worker is idle, which saves each commit two changes of thread. Calls still
  /// come one at a time. One that takes long delays heartbeats, and may cost the leadership; a node
  /// that catches up gets up to 16 MiB of commands in one call.
  bool apply_on_strand = false;

  /// While commits follow each other within this time, the workers for disk and state machine look
  /// for their next job instead of sleeping: waking them is a good part of a commit on a fast disk.
  /// Each then takes a whole processor; without commits, none. 500 us is a good value; at most 1 s.
  std::chrono::microseconds worker_spin{0};

  /// A log write or a state machine that makes no progress for this long is stalled: a leader then
  /// hands leadership over if another voter can take it. While recent calls were slow too, the node
  /// waits up to five times as long. 0: twice the election timeout, and at least 1 s.
  std::chrono::milliseconds stall_timeout{0};

  /// Large entries are retained only up to this size, or retained_bytes if that is more, even if
  /// they are fewer than retained_entries. The log therefore holds about snapshot_bytes plus this
  /// much. For a follower that receives a snapshot, the leader keeps up to 20 times as much while
  /// it has the disk space. For a voter that is absent, it keeps the log while that is smaller than
  /// the state and than half of the free disk space, if both exceed a retained_bytes above 0. A
  /// state machine on disk must tell its size for that, as SnapshotSource::state_bytes() of an
  /// unprepared source.
  std::uint64_t max_retained_bytes = std::uint64_t{128} << 20;

  /// This member keeps Membership::level from rising above this, so that the program can still be
  /// rolled back to the release of that version. It does not lower a level that is higher already.
  std::optional<std::uint32_t> held_level = {};
  HealthOptions health = {};  ///< on a Host, HostOptions::health counts instead

  /// Errors: invalid_option, naming the field, the value and the bound.
  [[nodiscard]] Result<void> validate() const;
};

/// When a limit ends a call, the error says what has become of it:
///
/// * commit_unknown: a write or a change has begun, and may still take effect.
/// * proposal_dropped or timed_out after the timeout, and asio::error::operation_aborted after a
///   cancellation: it has had no effect and never will.
///
/// From Boost 1.77 on, a handler's cancellation slot works like `stop`, and
/// `cancellation_type::total` ends only calls that have had no effect. A function that async_read()
/// is running is not interrupted. Neither are backups, nor the calls that start, stop or erase
/// something.
struct CallLimits {
  /// It counts from the start of the call. It does not extend NodeOptions::request_timeout.
  std::optional<std::chrono::steady_clock::duration> timeout = {};
  std::stop_token stop = {};  ///< any thread may request the stop
};

/// A proposal's success.
struct ProposeResult {
  Index index;   ///< its place in the log
  Bytes result;  ///< what StateMachine::apply answered
};

/// The state that Node::async_read_local() sees.
struct ReadPosition {
  Index applied;
  /// How many more entries this node has heard to be committed. Empty: it knows no leader, so the
  /// state may be arbitrarily old. A node notices the loss of its leader within two election
  /// timeouts.
  std::optional<std::uint64_t> lag;
};

/// What the leader knows about the log of one other member, a voter or a learner.
struct FollowerProgress {
  NodeId node;
  Index match;  ///< the member has stored the leader's log durably up to here; 0: not known yet
  ProgressState state = ProgressState::probe;
  bool connected = false;  ///< the leader has a connection to the member
  /// What the member has last reported as applied; 0 if it runs a release before 0.5.0.
  Index applied = {};
  /// Why the member does not work, as it has last reported:
  /// - damaged: Its state is not sound.
  /// - out_of_space: Its disk is full.
  /// - timed_out: Its log or its state machine is stalled.
  /// - history_mismatch: It holds other entries than the leader, which ignores it.
  /// - Any other code: It has failed with that error, or the snapshots that it needs do.
  error_code problem = {};
};

struct NodeStatus {
  NodeId id;
  ClusterId cluster;
  Role role = Role::follower;
  Term term;
  std::optional<NodeId> leader;
  Index first;  ///< of the log on disk
  Index last;   ///< of the log
  Index commit;
  Index applied;  ///< by the state machine
  MembershipPtr membership;
  /// There is no room on the log's device: this node takes no proposals until there is.
  bool log_full = false;
  bool published =
      false;  ///< a leader exists, and what this member publishes about itself is applied
  std::optional<Error> failure;  ///< why the node stopped by itself
  /// The log or the state machine makes no progress (NodeOptions::stall_timeout).
  bool stalled = false;
  /// On the leader, all other members, ascending by ID; empty on other nodes. Subscribers are not
  /// called when only this changes.
  SmallVector<FollowerProgress, 6> followers = {};
  GroupId group = {};  ///< 0 unless the node runs on a Host
  /// On the leader: the data members that keep up are no quorum, so it commits with a witness's
  /// acknowledgement. With two sites, new writes are then stored in one site only. It stays true
  /// until a quorum of data members has caught up.
  bool relies_on_witness = false;
  /// The highest commit index that a leader has told this node, or its own if that is higher.
  Index leader_commit = {};
  /// Unless this is `sound`, `published` is false, and `applied` includes skipped commands.
  ReplicaHealth health = ReplicaHealth::sound;
  /// The latest that this node has seen since its start, or null.
  std::shared_ptr<const DigestComparison> comparison = {};
  /// The leader, which may be this node, cannot commit, because too few of the voters that it
  /// reaches can write. The others try to replace it. Subscribers are not called when only this
  /// changes.
  bool leader_blocked = false;
};

/// A subscription ends with this object. Thread-safe to destroy; a call that has begun may still be
/// running on its executor.
class [[nodiscard]] Subscription {
 public:
  Subscription() = default;
  explicit Subscription(std::shared_ptr<void> token) : token_(std::move(token)) {}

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
