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
#include "driver/driver_calls.hpp"
#include "driver/driver_state.hpp"
#include "driver/leadership/failover.hpp"
#include "driver/leadership/leader_handover.hpp"
#include "driver/lease.hpp"
#include "driver/life.hpp"
#include "driver/log/log_retention.hpp"
#include "driver/log/writes.hpp"
#include "driver/peers/contacts.hpp"
#include "driver/peers/founders_roll.hpp"
#include "driver/peers/outgoing.hpp"
#include "driver/peers/strangers.hpp"
#include "driver/ports.hpp"
#include "driver/proposals.hpp"
#include "driver/reads.hpp"
#include "driver/repair/comparisons.hpp"
#include "driver/repair/repairs.hpp"
#include "driver/repair/result_checks.hpp"
#include "driver/reports/data_loss.hpp"
#include "driver/reports/distances.hpp"
#include "driver/reports/history_checks.hpp"
#include "driver/reports/payload_limits.hpp"
#include "driver/reports/report_exchange.hpp"
#include "driver/requests/applied_waits.hpp"
#include "driver/requests/cuts.hpp"
#include "driver/requests/membership_requests.hpp"
#include "driver/requests/membership_upkeep.hpp"
#include "driver/requests/publication.hpp"
#include "driver/requests/replica_moves.hpp"
#include "driver/snapshot_sends.hpp"

namespace raftkit::driver {

/// Owns the core, decides when its effects may happen, and answers all callers. Pure like the core:
/// no clock, no thread, no I/O; the same object runs under Asio and in a simulation.
///
/// Inputs only take note; flush() then carries out everything that follows from them. So the
/// runtime calls flush() once after a burst of inputs, and all of them share one Ready and one
/// write.
///
/// Owner: node strand.
class Driver final : public DriverState,
                     private FailurePort,
                     private RequestPort,
                     private ReportExchange::Listener {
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
  void read_membership(ReadHandler handler) override;
  void contest(NodeId accuser, const std::string& why) override;
  /// Answered with the applied index once it has reached `index`. Errors: timed_out · overloaded ·
  /// stopped.
  void wait_applied(Index index,
                    std::uint64_t timeout_ticks,
                    AppliedWaits::Handler handler,
                    detail::CallPtr call = {});
  void transfer_leadership(std::optional<NodeId> target, TransferHandler handler) override;
  /// The same for the sake of balance, so only if LeaderHandover::is_good_successor().
  void offer_leadership(NodeId target, TransferHandler handler);
  /// As Node::async_request_leadership().
  void request_leadership(TransferHandler handler);
  void set_priority(std::uint32_t priority) {
    node_.set_priority(options_.raft.priority = priority);
  }
  void hold_level(std::optional<std::uint32_t> level) {
    options_.held_level = level;
    publication_.hold_level(options_.lowest_hold());
  }
  void set_cluster_hold(std::optional<std::uint32_t> level) {
    options_.cluster_hold = level;
    publication_.hold_level(options_.lowest_hold());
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
  /// Meanwhile the node takes no commands. It hands over as with any stalled state machine.
  void set_state_full(bool is_full);
  /// Meanwhile the node takes no commands, neither its own nor forwarded ones.
  void set_shortage(Shortage shortage);
  /// The state machine has been asked for a state to send, or has given it.
  void set_capturing(bool is_capturing) { is_capturing_ = is_capturing; }
  void fetched(FetchId id, Result<std::vector<Entry>> entries);
  void applied(ApplyBatch batch, const Result<void>& outcome);
  void restored(const SnapshotMeta& snapshot, const Result<void>& outcome);
  void snapshot_saved(const SnapshotMeta& snapshot, const Result<void>& outcome);
  void snapshot_advanced(NodeId peer, std::uint64_t bytes_left) {
    snapshot_sends_.advanced(peer, now_, bytes_left);
  }
  void snapshot_sent(NodeId peer, const Result<void>& outcome);
  void compacted(Index keep_from, const Result<void>& outcome);

  void flush();

  /// No new requests from now on; leadership is handed over if it is held. `done` is called when
  /// that is settled, at the latest after one election timeout. Only commands that are in a working
  /// group's log, or on their way there, get a request timeout more.
  enum class HandOver : std::uint8_t { if_possible, skip };
  void begin_stop(base::UniqueFunction<void()> done, HandOver hand_over = HandOver::if_possible);
  /// Answers all callers that still wait. Nothing is sent or written any more.
  void end_stop();

  void fail(Error error) override;
  void stop_with_verdict(Error error, base::Verdict verdict) override;

  // --- the parts that take requests of their own

  [[nodiscard]] MembershipRequests& membership_requests() { return membership_requests_; }
  [[nodiscard]] Cuts& cuts() { return cuts_; }
  [[nodiscard]] ReplicaMoves& moves() { return moves_; }
  [[nodiscard]] Publication& publication() { return publication_; }
  [[nodiscard]] const Publication& publication() const { return publication_; }
  [[nodiscard]] ReportExchange& reports() { return reports_; }
  [[nodiscard]] const ReportExchange& reports() const { return reports_; }
  [[nodiscard]] const PayloadLimits& payload_limits() const { return payload_limits_; }
  [[nodiscard]] const Probation& probation() const { return probation_; }
  [[nodiscard]] Failover& failover() { return failover_; }
  [[nodiscard]] const Distances& distances() const { return distances_; }
  [[nodiscard]] LeaderHandover& handover() { return handover_; }
  [[nodiscard]] const LeaderHandover& handover() const { return handover_; }
  [[nodiscard]] const SnapshotSends& snapshot_sends() const { return snapshot_sends_; }
  [[nodiscard]] LogRetention& retention() { return retention_; }
  [[nodiscard]] const LogRetention& retention() const { return retention_; }
  [[nodiscard]] Repairs& repairs() { return repairs_; }
  [[nodiscard]] const Repairs& repairs() const { return repairs_; }
  [[nodiscard]] Comparisons& comparisons() { return comparisons_; }
  [[nodiscard]] const Comparisons& comparisons() const { return comparisons_; }
  [[nodiscard]] ResultChecks& results() { return results_; }

  // --- for a host of many groups

  /// Returns whether no caller, write, snapshot or timer of this node is pending. Such a node needs
  /// ticks only for heartbeats and elections.
  [[nodiscard]] bool is_idle() const;
  [[nodiscard]] bool has_callers() const { return proposals_.pending() > 0 || has_other_callers(); }
  /// Leaves the proposals out.
  [[nodiscard]] bool has_other_callers() const;
  [[nodiscard]] bool holds_messages() const { return !outgoing_.is_empty(); }
  /// `is_watched` says that a watch or the application may notice a command by itself.
  [[nodiscard]] ApplyDelay apply_delay(bool is_watched) const;
  /// `leader` says that `entry`, which is of its own term, is committed. It expects no reply.
  void on_committed(NodeId leader, StoreId store, EntryId entry);
  /// The node gets no ticks for a while.
  void on_sleep() {
    outgoing_.on_sleep();
    slept_at_ = dispatched_.last.index;
  }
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

  /// Returns the highest commit index that a leader has told, whose entry this log may lack.
  [[nodiscard]] Index heard_commit() const { return heard_commit_; }
  /// As NodeStatus::differing_peers.
  [[nodiscard]] std::size_t differing_peers() const {
    return std::max<std::size_t>(reports_.differing_peers(),
                                 now_ < refuses_directory_until_ ? 1 : 0);
  }
  /// This start's publication of the member has been applied.
  [[nodiscard]] bool is_published() const { return publication_.is_done(); }

 private:
  /// A refused peer calls again within so many election timeouts.
  static constexpr std::uint64_t kTimeoutsBetweenCalls = 30;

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
    std::uint64_t changed_at = 0;  // the tick at which the term or the leader last changed
    std::size_t differing_peers = 0;
    std::uint32_t uncounted_votes = 0;  // since it last had a leader
  };

  Driver(const DriverOptions& options,
         const Recovered& recovered,
         RawNode node,
         Ports& ports,
         MetricsSink& metrics);

  // driver.cpp
  void mark_unsound() override;
  void add_read(ReadHandler handler, detail::CallPtr call, Reads::Subject subject);
  void mark_sound() override { is_sound_ = true; }
  void on_settings_changed() override { payload_limits_.review(); }
  /// If the peer is started again before the next tick, its next report hides the failure. (C2)
  void on_peer_failed() override { membership_requests_.tick_promotions(); }
  /// Answers the callers that wait for the log or the state machine.
  void fail_callers(Errc reason);
  [[nodiscard]] Ready& take_ready();
  void carry_out(Ready& ready);
  void on_soft_state(const SoftState& state);
  void write(PersistBatch&& batch, std::optional<SnapshotMeta> restore);
  void complete_next_write();
  void settle_stop();
  void maybe_stop_as_removed();
  [[nodiscard]] bool is_leaving(NodeId member) const;
  [[nodiscard]] bool may_submit() const;
  [[nodiscard]] bool awaits_time() const;
  void stamp(Proposal& proposal);
  /// Whether the core took it in.
  bool step(Envelope&& envelope);
  /// Returns whether the message is not for the core, because of a promise or a blocked leader.
  [[nodiscard]] bool withholds(const Envelope& envelope);
  [[nodiscard]] bool awaits_founders(const Envelope& envelope);
  void on_forwarded(Envelope& envelope);
  /// For the reads that come next. A process that was stopped meanwhile finds its lease over.
  void check_lease() {
    if (!lease_.is_used()) return;
    lease_.limit_to(handover_.was_blocked() ? 0 : reports_.shortest_lease());
    node_.hold_lease(lease_.is_held(ports_.now()));
  }
  void report_requests();

  // peers.cpp
  void ask_for_progress(NodeId learner) override;
  void announce(const MembershipPtr& membership);
  /// Whether this is not the data directory that the node's ID stands for.
  [[nodiscard]] bool is_another(NodeId node, StoreId store) const;
  void settle_strangers();
  void send_now(std::vector<Envelope>& envelopes);
  void answer(const Envelope& request, Message response);
  void send_due();
  void send_outgoing(Outgoing::Urgency least);
  void send_after_write(std::vector<Envelope>& envelopes);

  // verdicts.cpp
  void on_rejected(const PeerReport& report);
  void on_other_directory(const PeerReport& report);
  void on_older_copy(NodeId accuser) override;
  /// Otherwise a leader's next heartbeat would rely on the peer's old acknowledgements again. (H4)
  void on_peer_waits(NodeId peer) override { node_.report_lost_entries(peer); }
  void wait_with_verdict(const Error& error, base::Verdict verdict);
  void write_vote(PersistId id, std::optional<NodeId> vote);
  void reveal_failure();
  void start_probation();
  void tick_probation();
  void maybe_lift_verdict();
  [[nodiscard]] bool counts_vote(const VoteResponse& vote);

  // leadership.cpp
  void settle_transfers();

  // apply.cpp
  /// Stops the node, and returns false, if its state machine is too old for `members`, or differs
  /// from them in its sessions.
  [[nodiscard]] bool can_follow(const Membership& members);
  void dispatch(std::vector<Entry>& entries);
  /// Returns false if nothing more may be applied.
  [[nodiscard]] bool dispatch_batch(std::span<Entry> entries);
  /// Takes the outcome of a job of the state machine. Returns whether the node goes on.
  [[nodiscard]] bool survives(const Result<void>& outcome);

  Ports& ports_;
  MetricsSink& metrics_;
  std::unique_ptr<Ready> ready_;  // kept for its memory, until release_memory()

  HardState written_;  // the newest that was given to the log
  Seen seen_;
  Index heard_commit_;
  std::uint64_t heard_at_ = 0;                 // the tick of the last message during a stop
  std::uint64_t refuses_directory_until_ = 0;  // in ticks; so long a refusal shows as a difference
  bool is_dismissed_ = false;                  // The others have removed this member.
  bool is_capturing_ = false;
  EntryId noticed_commit_;  // from on_committed()
  Index slept_at_;
  std::size_t newly_dispatched_bytes_ = 0;  // since the state machine last reported

  Strangers strangers_;
  Outgoing outgoing_;
  Writes writes_;
  Proposals proposals_;
  Reads reads_;

  LogRetention retention_;
  SnapshotSends snapshot_sends_;

  Lease lease_;
  Promise promise_;
  Probation probation_;
  HistoryChecks history_checks_;
  ReportExchange reports_{*this,
                          {history_checks_,
                           snapshot_sends_,
                           handover_,
                           repairs_,
                           results_,
                           retention_,
                           probation_,
                           *this,
                           ports_}};
  PayloadLimits payload_limits_{*this, {proposals_, outgoing_, reports_, retention_, ports_}};
  FoundersRoll founders_;
  Failover failover_{
      *this, {node_, promise_, proposals_, handover_, reports_, retention_, probation_, ports_}};
  std::vector<Transfer> transfers_;
  Publication publication_;

  Distances distances_{*this, reports_, ports_};
  LeaderHandover handover_{options_, node_, ports_, contacts_.connected(), {reports_, distances_}};
  MembershipRequests membership_requests_{*this, {proposals_, handover_, reports_, *this, ports_}};
  MembershipUpkeep upkeep_{*this,
                           {node_, contacts_, proposals_, membership_requests_, reports_, ports_}};
  ReplicaMoves moves_{*this, membership_requests_, reports_, *this};
  AppliedWaits applied_waits_{options_.max_pending_reads};
  Cuts cuts_;
  bool lacks_lineage_;
  const bool was_published_;  // as in Recovered

  Comparisons comparisons_{*this, proposals_, publication_, repairs_};
  ResultChecks results_{*this, comparisons_, repairs_};
  Repairs repairs_;
};

}  // namespace raftkit::driver
