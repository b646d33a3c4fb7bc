// The legal order of effects around one core: what the embedder of a Raft core usually gets wrong.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "raftkit/metrics_sink.hpp"
#include "raftkit/raw_node.hpp"
#include "raftkit/transport.hpp"

#include "base/unique_function.hpp"
#include "driver/applied_waits.hpp"
#include "driver/comparisons.hpp"
#include "driver/contacts.hpp"
#include "driver/data_loss.hpp"
#include "driver/failover.hpp"
#include "driver/history_checks.hpp"
#include "driver/leader_handover.hpp"
#include "driver/lease.hpp"
#include "driver/life.hpp"
#include "driver/log_retention.hpp"
#include "driver/membership_requests.hpp"
#include "driver/membership_upkeep.hpp"
#include "driver/outgoing.hpp"
#include "driver/payload_limits.hpp"
#include "driver/ports.hpp"
#include "driver/proposals.hpp"
#include "driver/publication.hpp"
#include "driver/reads.hpp"
#include "driver/repairs.hpp"
#include "driver/replica_moves.hpp"
#include "driver/report_exchange.hpp"
#include "driver/snapshot_sends.hpp"
#include "driver/strangers.hpp"
#include "driver/writes.hpp"

namespace raftkit::driver {

struct DriverOptions {
  RaftOptions raft;
  /// What this member publishes about itself at each start. Its `is_witness` overrides that of
  /// `raft`.
  Member self;
  StateMachineKind kind = StateMachineKind::in_memory;
  /// Drawn anew at each start, at random: what this process says must not be taken for what an
  /// earlier one has said.
  std::uint64_t incarnation = 0;
  std::uint32_t request_timeout_ticks = 70;
  std::size_t max_pending_bytes = std::size_t{256} << 20;  ///< proposals waiting for their answer
  std::size_t max_pending_reads = 100'000;
  std::size_t max_batch_bytes = std::size_t{1} << 20;  ///< proposals per propose call
  std::uint32_t failover_jitter_milliseconds = 50;
  /// How long a quorum's answer keeps a leader sure; with LeaseReads::by_clock, else 0.
  std::uint64_t lease_nanoseconds = 0;
  /// A leader makes voters of learners that have caught up.
  bool promote_learners = true;
  Snapshotter::Limits snapshots;
  std::uint32_t frequent_writes_per_tick = 2;  ///< see Outgoing
  std::uint32_t stall_timeout_ticks = 20;      ///< see StallWatch
  /// The node is one of many groups on a host. It then publishes itself only if the membership says
  /// something else, and on a full disk it takes a snapshot only when the host asks for one.
  bool is_hosted = false;
  const Remedies* remedies = &kNodeRemedies;
  std::uint32_t newest_version = 0;  ///< CommandVersions::newest
  std::optional<std::uint32_t> held_level = {};
  std::uint32_t digest_version = 0;
  std::uint32_t max_repairs = 0;
  std::uint32_t tick_milliseconds = 100;
};

/// What the driver wakes up with, made by recover().
struct Recovered {
  InitialState initial;
  SnapshotMeta snapshot;  ///< the newest one; followers that are too far behind get it
  EntryId applied_id;     ///< of initial.applied
  std::optional<SnapshotMeta> restore;  ///< the state machine must be brought to this first
  std::size_t applied_bytes = 0;        ///< of the entries between the snapshot and initial.applied
  std::optional<Error> damage = {};     ///< the state machine does not hold initial.applied
  StoreId store = {};                   ///< with which the log registers this member; 0: with none
  std::uint64_t promise_milliseconds = 0;  ///< the longest that an earlier run may have made
  NodeId origin = {};                      ///< as Publication::origin()
  /// If set, the fields above describe only the committed log before the first lost entry.
  std::optional<LostEntries> lost = {};
  bool lacks_lineage = false;  ///< a store has dropped it, or an older release wrote the snapshot
};

using TransferHandler = base::UniqueFunction<void(error_code)>;

/// Owns the core, decides when its effects may happen, and answers all callers. Pure like the core:
/// no clock, no thread, no I/O; the same object runs under Asio and in a simulation.
///
/// Inputs only take note; flush() then carries out everything that follows from them. So the
/// runtime calls flush() once after a burst of inputs, and all of them share one Ready and one
/// write.
///
/// Owner: node strand.
class Driver {
 public:
  /// Errors: those of RawNode::create.
  static Result<std::unique_ptr<Driver>> create(const DriverOptions& options,
                                                const Recovered& recovered,
                                                Ports& ports,
                                                MetricsSink& metrics);

  // --- requests. Each handler is called exactly once, from inside flush(), tick() or stop-related
  // calls.

  void propose(Bytes command, ProposeHandler handler, const ProposalTerms& terms = {});
  void read_index(ReadHandler handler, detail::CallPtr call = {});
  /// Answered with the applied index once it has reached `index`. Errors: timed_out · overloaded ·
  /// stopped.
  void wait_applied(Index index,
                    std::uint64_t timeout_ticks,
                    AppliedWaits::Handler handler,
                    detail::CallPtr call = {});
  /// Hands leadership to `target`, or to the voter that is furthest. Answers: ok; not_leader;
  /// transfer_aborted after an election timeout; peer_not_found.
  void transfer_leadership(std::optional<NodeId> target, TransferHandler handler);
  /// As Node::async_request_leadership().
  void request_leadership(TransferHandler handler);
  /// Makes the learner send a message that shows how far it is.
  void ask_for_progress(NodeId learner);
  void set_priority(std::uint32_t priority) {
    node_.set_priority(options_.raft.priority = priority);
  }
  void hold_level(std::optional<std::uint32_t> level) {
    publication_.hold_level(options_.held_level = level);
  }

  // --- what the world reports

  /// Until this nothing is taken in and nothing happens: the state machine must get its initial
  /// snapshot before it gets anything else.
  void start();
  void tick();
  void alarm();
  /// `store`: what the sender introduced itself with; 0: it did not.
  void receive(Envelope envelope, StoreId store = {});
  void on_peer(const PeerReport& report);
  /// May `peer` join the conversation? Errors: peer_not_found, store_mismatch, protocol_mismatch,
  /// cluster_mismatch.
  [[nodiscard]] Result<void> admit(const Introduction& peer);
  /// Returns whether a forced recovery has left `sender` behind.
  [[nodiscard]] bool is_fenced(NodeId sender, Term term) const;
  void persisted(PersistId id, const Result<void>& outcome);
  void log_is_full(const Error& error);
  void log_has_room();
  void fetched(FetchId id, Result<std::vector<Entry>> entries);
  void applied(ApplyBatch batch, const Result<void>& outcome);
  void restored(const SnapshotMeta& snapshot, const Result<void>& outcome);
  void snapshot_saved(const SnapshotMeta& snapshot, const Result<void>& outcome);
  void snapshot_sent(NodeId peer, const Result<void>& outcome);
  void compacted(Index keep_from, const Result<void>& outcome);

  void flush();

  /// No new requests from now on; leadership is handed over if it is held. `done` is called when
  /// that is settled, at the latest after one election timeout.
  enum class HandOver : std::uint8_t { if_possible, skip };
  void begin_stop(base::UniqueFunction<void()> done, HandOver hand_over = HandOver::if_possible);
  /// Answers all callers that still wait. Nothing is sent or written any more.
  void end_stop();

  /// Stops the node with a fatal error.
  void fail(Error error);
  /// As fail(), and stores `record` of data_loss.hpp first.
  void fail_for_good(Error error, NodeId record);
  /// Answers the callers that wait for the log or the state machine.
  void fail_callers(Errc reason);

  // --- the parts that take requests of their own

  [[nodiscard]] MembershipRequests& membership_requests() { return membership_requests_; }
  [[nodiscard]] ReplicaMoves& moves() { return moves_; }
  [[nodiscard]] Publication& publication() { return publication_; }
  [[nodiscard]] const Publication& publication() const { return publication_; }
  [[nodiscard]] ReportExchange& reports() { return reports_; }
  [[nodiscard]] const ReportExchange& reports() const { return reports_; }
  [[nodiscard]] PayloadLimits& payload_limits() { return payload_limits_; }
  [[nodiscard]] const PayloadLimits& payload_limits() const { return payload_limits_; }
  [[nodiscard]] Failover& failover() { return failover_; }
  [[nodiscard]] const LeaderHandover& handover() const { return handover_; }
  [[nodiscard]] LogRetention& retention() { return retention_; }
  [[nodiscard]] const LogRetention& retention() const { return retention_; }
  [[nodiscard]] Repairs& repairs() { return repairs_; }
  [[nodiscard]] const Repairs& repairs() const { return repairs_; }
  [[nodiscard]] Comparisons& comparisons() { return comparisons_; }
  [[nodiscard]] const Comparisons& comparisons() const { return comparisons_; }

  // --- for a host of many groups

  /// Returns whether no caller, write, snapshot or timer of this node is pending. Such a node needs
  /// ticks only for heartbeats and elections.
  [[nodiscard]] bool is_idle() const;
  [[nodiscard]] bool has_callers() const;
  [[nodiscard]] bool holds_messages() const { return !outgoing_.is_empty(); }
  /// Returns whether committed entries may wait a few milliseconds for more to be applied with.
  [[nodiscard]] bool may_delay_apply() const;
  /// `leader` says that `entry`, which is of its own term, is committed. It expects no reply.
  void on_committed(NodeId leader, StoreId store, EntryId entry);
  /// The node gets no ticks for a while.
  void on_sleep() { outgoing_.on_sleep(); }
  /// Returns whether the node had taken part in no term when it started.
  [[nodiscard]] bool is_new() const { return is_new_; }
  /// Returns the memory of the pending proposals and of the entries.
  [[nodiscard]] std::size_t held_bytes() const {
    return node_.held_bytes() + proposals_.held_bytes();
  }
  /// As RawNode::release_memory().
  void release_memory();
  /// While this is set, the node refuses proposals with `overloaded`, and takes no more entries
  /// before it has applied the committed ones.
  void set_short_of_memory(bool is_short) { is_short_of_memory_ = is_short; }
  [[nodiscard]] bool has_been_member() const { return contacts_.was_member(); }

  // --- queries

  [[nodiscard]] const DriverOptions& options() const { return options_; }
  [[nodiscard]] bool takes_requests() const { return life_.takes_requests(); }
  /// Returns why no request is taken that ends in the log, if so.
  [[nodiscard]] std::optional<Errc> refusal() const;
  /// As refusal(), for the embedder's requests. A witness still publishes itself.
  [[nodiscard]] std::optional<Errc> refusal_of_callers() const;
  [[nodiscard]] bool has_dispatched_this_term() const { return dispatched_.last.term == term(); }
  [[nodiscard]] RaftStatus status() const { return node_.status(); }
  void read_status(RaftStatus& status) const { node_.read_status(status); }
  [[nodiscard]] SoftState soft_state() const { return node_.soft_state(); }
  [[nodiscard]] bool leads() const { return soft_state().role == Role::leader; }
  [[nodiscard]] std::uint64_t now() const { return now_; }  ///< in ticks
  [[nodiscard]] const Life& life() const { return life_; }
  [[nodiscard]] bool is_sound() const { return repairs_.is_sound(); }
  [[nodiscard]] Term term() const { return node_.term(); }
  [[nodiscard]] const MembershipPtr& membership() const { return dispatched_.membership; }
  /// What the state machine holds; behind status().applied while a snapshot is being restored.
  [[nodiscard]] Index applied_index() const { return applied_; }
  /// Returns the state after the last entry that was passed to the state machine.
  [[nodiscard]] const SnapshotMeta& dispatched() const { return dispatched_; }
  /// Returns the highest commit index that a leader has sent with entries, which this log may lack.
  [[nodiscard]] Index heard_commit() const { return heard_commit_; }
  /// Returns the state that the state machine will have after the jobs that the ports have been
  /// given so far. Errors: stopped · damaged · not_caught_up (a joining member has no state yet).
  [[nodiscard]] Result<SnapshotMeta> state_to_capture() const;
  /// This start's publication of the member has been applied.
  [[nodiscard]] bool is_published() const { return publication_.is_done(); }
  [[nodiscard]] bool is_witness() const { return options_.self.is_witness; }
  [[nodiscard]] bool relies_on_witness() const { return node_.relies_on_witness(); }
  [[nodiscard]] bool is_log_full() const { return is_log_full_; }
  [[nodiscard]] bool is_connected(NodeId peer) const {
    return contacts_.connected().contains(peer);
  }
  /// What is committed of the members up to here, this node knows or is about to apply: after a
  /// restart it calls the others before it has.
  [[nodiscard]] Index knows_up_to() const {
    return std::max(dispatched_.last.index, status().commit);
  }

 private:
  struct Transfer {
    NodeId leader;
    std::optional<NodeId> target;
    std::uint64_t deadline = 0;  // in ticks
    TransferHandler handler;
  };
  /// What was seen or reported last, to notice what is new.
  struct Seen {
    Term term;  // as of the last Ready
    std::optional<NodeId> leader;
    std::size_t pending_proposals = 0;
    bool relies_on_witness = false;
    bool leads = false;
  };

  Driver(const DriverOptions& options,
         const Recovered& recovered,
         RawNode node,
         Ports& ports,
         MetricsSink& metrics);

  // driver.cpp
  [[nodiscard]] Ready& take_ready();
  void carry_out(Ready& ready);
  void on_soft_state(const SoftState& state);
  void write(PersistBatch&& batch, std::optional<SnapshotMeta> restore);
  void complete_next_write();
  /// Whether the core took it in.
  bool step(Envelope&& envelope);
  /// Returns whether the message is not for the core, because of a promise or a blocked leader.
  [[nodiscard]] bool withholds(const Envelope& envelope);
  void on_forwarded(const Envelope& envelope, ProposeRequest& request);
  /// For the reads that come next. A process that was stopped meanwhile finds its lease over.
  void check_lease() {
    if (!lease_.is_used()) return;
    lease_.limit_to(handover_.was_blocked() ? 0 : reports_.shortest_lease());
    node_.hold_lease(lease_.is_held(ports_.now()));
  }
  void reveal_failure();
  void report_requests();

  // peers.cpp
  void announce(const MembershipPtr& membership);
  /// Whether this is not the data directory that the node's ID stands for.
  [[nodiscard]] bool is_another(NodeId node, StoreId store) const;
  void settle_strangers();
  void on_rejected(const PeerReport& report);
  void send_now(std::vector<Envelope>& envelopes);
  void answer(const Envelope& request, Message response);
  void send_due();
  void send_outgoing(Outgoing::Urgency least);
  void send_after_write(std::vector<Envelope>& envelopes);

  // leadership.cpp
  void settle_transfers();

  // apply.cpp
  /// Stops the node, and returns false, if its state machine is too old for `members`.
  [[nodiscard]] bool follows_level(const Membership& members);
  void dispatch(std::vector<Entry>& entries);
  /// Returns false if nothing more may be applied.
  [[nodiscard]] bool dispatch_batch(std::span<Entry> entries);
  /// Takes the outcome of a job of the state machine. Returns whether the node goes on.
  [[nodiscard]] bool survives(const Result<void>& outcome);

  DriverOptions options_;
  RawNode node_;
  Ports& ports_;
  MetricsSink& metrics_;
  std::unique_ptr<Ready> ready_;  // kept for its memory, until release_memory()

  std::uint64_t now_ = 0;  // in ticks
  Life life_;
  HardState written_;  // the newest that was given to the log
  Seen seen_;
  SnapshotMeta dispatched_;  // the state after the last entry handed to the state machine
  Index applied_;            // what the state machine has reported
  Index heard_commit_;
  EntryId noticed_commit_;                  // from on_committed()
  std::size_t newly_dispatched_bytes_ = 0;  // since the state machine last reported

  Contacts contacts_;
  Strangers strangers_;
  Outgoing outgoing_;
  Writes writes_;
  Proposals proposals_;
  Reads reads_;

  LogRetention retention_;
  SnapshotSends snapshot_sends_;

  Lease lease_;
  Promise promise_;
  HistoryChecks history_checks_;
  ReportExchange reports_{*this, history_checks_, snapshot_sends_, ports_};
  PayloadLimits payload_limits_{*this, proposals_, outgoing_, ports_};
  Failover failover_{*this, node_, promise_, proposals_, ports_};
  std::vector<Transfer> transfers_;
  Publication publication_;

  LeaderHandover handover_{options_, node_, ports_, contacts_.connected(), reports_};
  MembershipRequests membership_requests_{*this, proposals_, contacts_, ports_};
  MembershipUpkeep upkeep_{*this, node_, contacts_, proposals_, ports_};
  ReplicaMoves moves_{*this};
  AppliedWaits applied_waits_{options_.max_pending_reads};
  bool is_short_of_memory_ = false;
  bool is_log_full_ = false;
  bool lacks_lineage_;
  bool is_new_ = seen_.term <= Term{1};

  Comparisons comparisons_{*this, proposals_};
  Repairs repairs_;
};

}  // namespace raftkit::driver
