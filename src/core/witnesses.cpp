// What leaders, candidates and followers do in a group with a witness. docs/protocol.md states the
// rules W1 to W12.
#include <algorithm>

#include "core/raft.hpp"

namespace raftkit::core {

// --- the leader

void Raft::tick_witnesses(Leader& self) {
  const std::uint32_t timeout = options_.election_timeout_ticks;
  for (Progress& progress : self.tracker.all())
    progress.silent_ticks = std::min(progress.silent_ticks + 1, timeout);
  self.reliance.tick({.last = log_.last(),
                      .commit = log_.commit(),
                      .stored = self.tracker.data_quorum_match(),
                      .hears_data_quorum = self.tracker.hears_data_quorum(options_.id, timeout)},
                     timeout);
  feed_witnesses(self);
}

/// The predecessor was probably lost with its site, and the election has taken long enough. (W5)
void Raft::expect_first_answers(Leader& self) const {
  const std::uint32_t timeout = options_.election_timeout_ticks;
  const std::uint32_t patience = std::max(timeout / 3, 2U);
  for (Progress& progress : self.tracker.all())
    progress.silent_ticks = timeout - patience;
}

void Raft::report_disconnected(NodeId peer) {
  report_unreachable(peer);
  auto* self = std::get_if<Leader>(&state_);
  Progress* progress = self == nullptr ? nullptr : self->tracker.find(peer);
  if (progress == nullptr || !self->tracker.has_witness()) return;
  progress->silent_ticks = options_.election_timeout_ticks;
  if (self->tracker.hears_data_quorum(options_.id, options_.election_timeout_ticks)) return;
  self->reliance.lean();
  feed_witnesses(*self);
}

void Raft::feed_witnesses(Leader& self) {
  // A firewall lets node 1 send but not receive. Entries that it gave to the witness could not be
  // committed, and would make the witness refuse its vote to node 2. (W6)
  const std::uint32_t recently = std::max(options_.election_timeout_ticks / 2, 2U);
  if (self.reliance.is_leaning() && self.tracker.hears_quorum(options_.id, recently)) {
    // Node 2 acknowledges an entry and is lost. Node 1 leads, and restarts before it has synced the
    // entry. A witness that had the entry would never vote for node 1 again.
    const Progress* own = self.tracker.find(options_.id);
    const Index synced = own != nullptr ? own->match() : log_.stable();
    Index safe = std::min(synced, self.tracker.match_if_witnesses_follow());  // W6
    if (self.membership_to_come != nullptr)
      safe = std::min(safe, self.tracker.best_data_match(*self.membership_to_come));  // W7
    if (safe > log_.commit() && log_.term_at(safe) == ballot_.term) self.reliance.release(safe);
  }
  for (Progress& progress : self.tracker.all()) {
    while (progress.is_witness() && send_append(progress, IfEmpty::skip)) {
    }
  }
}

/// Node 1 has applied the removal of node 2, and refuses it. Node 2 does not know that the removal
/// is committed, and the witness elects it. W7 lets node 2 commit nothing without node 1. As long
/// as node 2 leads, the witness does not vote for node 1.
bool Raft::blocks_remaining_voters(const Leader& self) const {
  const MembershipPtr& to_come = self.membership_to_come;
  if (to_come == nullptr || !self.reliance.is_leaning()) return false;
  if (log_.term_at(log_.commit()) == ballot_.term) return false;
  return std::ranges::none_of(self.tracker.all(), [&](const Progress& progress) {
    const bool is_heard =
        progress.node() == options_.id || progress.silent_ticks < options_.election_timeout_ticks;
    return is_heard && !progress.is_witness() && to_come->is_voter(progress.node());
  });
}

Index Raft::last_for(const Progress& progress) const {
  return progress.is_witness() ? std::get<Leader>(state_).reliance.limit() : log_.last();
}

// --- candidates. After the loss of a site they need every remaining vote. (W10)

/// A voter ignores a request that comes a moment before its own election timeout has passed.
void Raft::repeat_pre_votes(const PreCandidate& self) {
  for (const NodeId node : membership_->all()) {
    if (node == options_.id || !membership_->is_voter(node) || self.tally.has_answered(node))
      continue;
    ask_for_pre_vote(node);
  }
}

void Raft::ask_for_pre_vote(NodeId voter) {
  send(voter,
       Term{ballot_.term.value + 1},
       VoteRequest{VoteKind::pre_vote, log_.last_id(), options_.priority});
}

void Raft::break_tie(NodeId rival, const VoteRequest& request) {
  constexpr std::uint32_t ticks_for_the_result = 2;
  const EntryId last = log_.last_id();
  if (last < request.last || (last == request.last && rival < options_.id)) return;
  timer_.elapsed = std::max(timer_.elapsed, timer_.randomized_timeout - ticks_for_the_result);
}

// --- learners (W12)

/// A witness may be the only survivor that knows of this learner's promotion. Its answer to a
/// pre-vote request carries its commit index, and binds it to nothing.
void Raft::ask_witnesses_for_commit() {
  if (options_.is_witness || !membership_->is_learner(options_.id) || log_.commit() == log_.last())
    return;
  for (const NodeId node : membership_->all()) {
    if (membership_->is_witness(node)) ask_for_pre_vote(node);
  }
}

// --- followers (W3)

bool Raft::awaits_conversion() const {
  return options_.is_witness && !is_treated_as_witness_ && !membership_->is_witness(options_.id);
}

/// Returns whether the leader's message is meant for a member of this node's role.
bool Raft::fits_role(const Message& message) {
  const WitnessRole role{options_.id, options_.is_witness};
  if (const auto* append = std::get_if<AppendRequest>(&message)) {
    return !awaits_conversion() &&
           std::all_of(append->entries.begin(), append->entries.end(), [&](const Entry& entry) {
             return role.may_store(entry);
           });
  }
  if (const auto* heartbeat = std::get_if<HeartbeatRequest>(&message)) {
    if (heartbeat->to_witness != options_.is_witness) return false;
    is_treated_as_witness_ = heartbeat->to_witness;
    return true;
  }
  const MembershipPtr& membership = std::get<SnapshotRequest>(message).snapshot.membership;
  return membership == nullptr || membership->is_witness(options_.id) == options_.is_witness;
}

Result<void> Raft::on_other_role(NodeId leader) {
  if (options_.is_witness) return {};  // The leader has not applied the conversion yet.
  // The error ends this node, and a stranger may say anything. To a newcomer, all are strangers.
  if (membership_->contains(options_.id) && !is_member(leader)) return Errc::peer_not_found;
  return Error(Errc::is_witness,
               "member " + to_string(options_.id) +
                   " was added as a witness, but was started as a data member. Start it as a "
                   "witness, with an empty data directory");
}

}  // namespace raftkit::core
