// The protocol as a function: inputs in, Ready out. For embedders who bring their own loop;
// everybody else uses node.hpp.
//
// Tier: expert.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "raftkit/membership_change.hpp"
#include "raftkit/raft_options.hpp"
#include "raftkit/ready.hpp"
#include "raftkit/result.hpp"
#include "raftkit/status.hpp"

namespace raftkit {

/// What a proposal became.
struct ProposeOutcome {
  /// The place of the first of the proposals in this leader's log; empty if they were passed on to
  /// the leader. Being appended is not being committed.
  std::optional<EntryId> first;
};

/// One replica's protocol state. Does no I/O, reads no clock, starts no thread: it is a
/// deterministic function of its options and inputs.
///
/// The loop of an embedder:
///   give inputs -> while has_ready(): take_ready(), carry out its fields in order, report
///   persisted(), applied(), ... as they complete.
/// One rule goes with it: no message leaves in a term that is not durable here yet, but for
/// pre-votes. Ready::send_now says how to keep it.
///
/// A violated invariant poisons the node: from then on it yields no Ready, and every call fails
/// with `invariant_violated`. Owner: one thread at a time.
class RawNode {
 public:
  /// Makes a node from its options and its stored state.
  ///
  /// Errors:
  /// - invalid_option: An option is invalid, or RaftOptions::is_witness does not fit the log.
  /// - corrupt_data: `initial` contradicts itself, as when `applied` lies beyond the log.
  static Result<RawNode> create(const RaftOptions& options, InitialState initial);

  RawNode(RawNode&&) noexcept;
  RawNode& operator=(RawNode&&) noexcept;
  ~RawNode();

  /// Lets one tick pass.
  void tick();

  /// Takes in a message: from a peer, or one that a batch addressed to this node itself
  /// (`send_after`).
  ///
  /// Errors after which the node goes on:
  /// - peer_not_found: Only members may send this message, and the sender is not one. It is
  ///   ignored.
  /// - no_leader: The message is a ReadIndexRequest, and no leader is known.
  /// - not_supported: The message is a ProposeResponse, which the caller must handle itself.
  /// - malformed: The message contradicts itself, and is ignored.
  /// - history_mismatch: The sender has committed entries that this leader lacks, or is a second
  ///   leader of this term. The message is ignored. This needs RaftOptions::mark_seed, without
  ///   which the first case is `malformed`.
  /// - For a ProposeRequest, those of propose().
  ///
  /// Errors after which the node must stop, and which only members can cause:
  /// - corrupt_data: The leader knows entries to be durable here that are not.
  /// - is_witness: The leader treats this data member as a witness.
  /// - invariant_violated: There are two leaders in one term.
  Result<void> step(Envelope&& envelope);

  /// Appends on a leader, passes on to the leader on a follower (with `tag`, which the leader's
  /// answer returns).
  ///
  /// Errors, after which nothing was appended:
  /// - no_leader: No leader is known.
  /// - not_leader: This node is a follower, and RaftOptions::forward_proposals is off.
  /// - overloaded: RaftOptions::max_uncommitted_bytes is reached.
  /// - proposal_dropped: A leadership transfer is running, or this leader is leaving or has left.
  /// - invalid_argument, on a leader: There is no proposal, or a membership change is impossible.
  /// - malformed, on a leader: A membership change cannot be decoded.
  /// - command_too_large, on a leader: The membership would exceed kMaxMembershipBytes.
  /// - not_supported, on a leader: An entry has an unknown type.
  Result<ProposeOutcome> propose(SmallVector<Proposal, 1> proposals, ForwardTag tag = {});

  /// The same for a change of the membership. One that cannot start from here becomes an empty
  /// entry in its place, with an event: whoever waits for it finds a normal entry there. Errors:
  /// those of propose(); invalid_argument says why it can never be carried out.
  Result<ProposeOutcome> propose_membership_change(const MembershipChange& change,
                                                   ForwardTag tag = {});

  /// Starts a linearizable read; a ReadReady with the same id follows, or never (message lost,
  /// leadership lost): ask again with a new id. Errors: no_leader.
  Result<void> read_index(ReadId read);

  /// Only with LeaseReads::by_clock: whether reads that come in from now on, by read_index() or by
  /// step(), may be answered at once, since no other node can be leader now. To be said anew
  /// before each, for it is true only for a while: for a little less than an election timeout after
  /// the heartbeats of a confirmed round left, by a clock, and not beyond a change of leader, term
  /// or members. It rests on a promise that the embedder of every voter keeps: for an election
  /// timeout after a heartbeat came, or after a restart, no VoteRequest reaches step() but that of
  /// a transfer, and campaign() is not called.
  void hold_lease(bool held);

  /// While `held` is true, this node waits four more election timeouts before it campaigns and
  /// makes no use of its priority, so that it is elected only if no other voter can be. It still
  /// votes, and campaign() and a leader's order to take over still work.
  void hold_back(bool held);

  /// Starts an election now, if this node may.
  void campaign();

  /// Asks the leader (which may be this node) to hand over to `target`. No answer; watch the soft
  /// state.
  void transfer_leadership(NodeId target);

  /// A follower forgets whom it follows, so that it may support a new candidate at once. Does
  /// nothing if there are leases.
  void forget_leader();
  /// Forgets the leader as forget_leader() does, even with leases. The leader must have given its
  /// lease up for this term.
  void release_leader();
  /// Makes the node a follower without a leader, whatever its role is. Its term and vote stay.
  void step_down();
  /// Replaces RaftOptions::priority.
  void set_priority(std::uint32_t priority);

  /// The last messages to `peer` may be lost.
  void report_unreachable(NodeId peer);
  /// Reports that the connection to `peer` has broken, which implies report_unreachable(). A leader
  /// with a witness does not wait for `peer` until it hears from it again.
  void report_disconnected(NodeId peer);
  /// Tells a leader that `peer` may have lost entries that it has acknowledged. The leader then
  /// probes its log as after an election. The peer must not vote until it has them again.
  void report_lost_entries(NodeId peer);
  /// Tells a leader whether `peer` could take over. If it could not, a leader that is being removed
  /// does not hand over to it. The report lasts for the leader's term.
  void report_fitness(NodeId peer, bool can_lead);
  /// Tells a follower that `entry` is committed, which the embedder has learned from the leader in
  /// its own way. The node sends no reply. It ignores an entry that its log does not hold.
  void report_committed(EntryId entry);

  /// How the transfer of a snapshot to `peer` ended, as far as the sender can tell.
  void report_snapshot(NodeId peer, SnapshotOutcome outcome);

  /// Batch `id` and all before it are durable, and the messages it addressed to this node were
  /// stepped.
  void persisted(PersistId id);

  /// Activates the change in a committed entry of type membership or member_update; called in log
  /// order while applying. Returns the membership from this entry on. An entry that makes no sense
  /// is a deterministic no-op.
  MembershipPtr membership_applied(const Entry& entry);

  /// The state machine has applied everything up to `index`.
  void applied(Index index);

  /// The log on disk no longer holds `index` and what is before it.
  void compact(Index index);

  /// From now on this is the snapshot for followers that are too far behind.
  void snapshot_available(SnapshotMeta snapshot);

  /// Answers a FetchRequest: a non-empty run of entries from its `first` on.
  void fetched(FetchId id, std::vector<Entry> entries);
  /// Answers a FetchRequest: the entries are gone (compacted); the follower gets a snapshot.
  void fetch_failed(FetchId id);

  /// Drops the entries that are only cached, and frees spare buffers. Call it when the node will be
  /// idle for long, or when memory is short. A follower that needs those entries causes a
  /// FetchRequest.
  void release_memory();
  /// Returns the memory that the entries take, as RaftOptions::log_window_bytes counts it.
  [[nodiscard]] std::size_t held_bytes() const;

  [[nodiscard]] bool has_ready() const;
  /// Moves what is to be done into `ready`, whose old content is dropped and whose memory is
  /// reused.
  void take_ready(Ready& ready);

  [[nodiscard]] RaftStatus status() const;
  /// Writes status() over `status`, and reuses its memory.
  void read_status(RaftStatus& status) const;
  /// The part of status() that costs nothing to ask for.
  [[nodiscard]] SoftState soft_state() const;
  [[nodiscard]] Term term() const;
  /// RaftStatus::relies_on_witness, without the cost of a whole status.
  [[nodiscard]] bool relies_on_witness() const;
  /// Returns Membership::lineage as of the end of the log.
  [[nodiscard]] Bytes lineage() const;
  /// Empty unless poisoned: which invariant, and the values.
  [[nodiscard]] const std::string& violation() const;

  /// Test hook: the current randomised election timeout, until it is drawn anew.
  void set_randomized_election_timeout(std::uint32_t ticks);

 private:
  struct Impl;
  explicit RawNode(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace raftkit
