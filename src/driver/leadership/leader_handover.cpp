#include "driver/leadership/leader_handover.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/quorum.hpp"
#include "driver/options.hpp"
#include "driver/reports/distances.hpp"
#include "driver/reports/report_exchange.hpp"

namespace raftkit::driver {

namespace {

bool is_responding(const ProgressStatus& member, const std::set<NodeId>& connected) {
  // The quorum check clears recently_active once per election timeout.
  return connected.contains(member.node) &&
         (member.recently_active || member.fetching || member.state != ProgressState::probe);
}

/// Whether the member has stored what the leader's log is still writing.
bool has_overtaken(const ProgressStatus& member, const RaftStatus& leader) {
  return member.match >= std::min(leader.stable + 1, leader.last);
}

/// Whether the member's next data must come from the leader's disk. A member that needs compacted
/// entries may still be waiting for the leader to save a snapshot that lists it.
bool waits_for_leaders_disk(const ProgressStatus& member, const RaftStatus& leader) {
  return member.fetching || member.state == ProgressState::snapshot ||
         (member.recently_active && member.next < leader.first);
}

/// The voters that could take over, the one with the longest log first; none if they could not be
/// elected. A leader whose log is late cannot store a vote, so the others must be a quorum without
/// it, and their disks must have proved faster.
std::vector<NodeId> possible_successors(const RaftStatus& status,
                                        const std::set<NodeId>& connected,
                                        bool is_log_late) {
  std::set<NodeId> electors;
  if (!is_log_late) electors.insert(status.id);
  std::vector<ProgressStatus> fit;
  for (const ProgressStatus& member : status.progress) {
    if (member.node == status.id || !is_responding(member, connected)) continue;
    const bool has_disk = !is_log_late || has_overtaken(member, status);
    // A member that waits for data from the leader's disk has had no chance to prove its own.
    // Nor has a witness, which gets no uncommitted entry that the leader has not synced.
    if (has_disk || member.witness || waits_for_leaders_disk(member, status))
      electors.insert(member.node);
    if (has_disk && status.membership->is_voter(member.node) && !member.witness)
      fit.push_back(member);
  }
  // Node 1 hangs while it syncs the addition of voter 4, and so never calls it. Nodes 2 and 3 have
  // applied the addition, and can be elected with node 4.
  const auto may_elect = [&](NodeId voter) {
    return electors.contains(voter) ||
           !std::ranges::contains(status.progress, voter, &ProgressStatus::node);
  };
  if (!core::is_quorum(*status.membership, may_elect)) return {};
  std::stable_sort(fit.begin(), fit.end(), [](const auto& left, const auto& right) {
    return left.match > right.match;
  });
  std::vector<NodeId> successors;
  successors.reserve(fit.size());
  for (const ProgressStatus& member : fit)
    successors.push_back(member.node);
  return successors;
}

/// Returns whether the followers that hold the leader's whole log are a quorum with the connected
/// witnesses. They cannot commit it, because a witness gets nothing that the leader has not synced.
bool can_elect_with_witness(const RaftStatus& leader, const std::set<NodeId>& connected) {
  if (!leader.membership->has_witness()) return false;
  return core::is_quorum(*leader.membership, [&](NodeId voter) {
    const auto member = std::ranges::find(leader.progress, voter, &ProgressStatus::node);
    if (voter == leader.id || member == leader.progress.end()) return false;
    return member->witness ? connected.contains(voter) : member->match == leader.last;
  });
}

}  // namespace

LeaderHandover::LeaderHandover(const DriverOptions& options,
                               RawNode& node,
                               Ports& ports,
                               const std::set<NodeId>& connected,
                               const Others& others)
    : options_(options),
      node_(node),
      ports_(ports),
      connected_(connected),
      reports_(others.reports),
      distances_(others.distances),
      log_(options.stall_timeout_ticks),
      state_machine_(options.stall_timeout_ticks) {}

/// Returns the time of Ports::now() after so many election timeouts.
std::uint64_t LeaderHandover::in_timeouts(std::uint64_t count) const {
  return ports_.now() +
         count * options_.raft.election_timeout_ticks * options_.tick_milliseconds * 1'000'000;
}

/// A failed attempt holds all proposals for an election timeout, so the pause after it doubles from
/// 8 to 512 of them.
void LeaderHandover::transfer_to(NodeId target) {
  Tries& tries = transfers_[target];
  tries.pause_ends_at = in_timeouts(std::uint64_t{8} << std::min<std::int64_t>(tries.count++, 6));
  node_.transfer_leadership(target);
}

void LeaderHandover::leave_to(NodeId target) {
  if (ports_.now() < may_leave_at_ || !reports_.health_of(target).works()) return;
  may_leave_at_ = in_timeouts(3);
  transfer_to(target);
}

bool LeaderHandover::avoids(NodeId voter) const {
  const auto tries = transfers_.find(voter);
  return (tries != transfers_.end() && ports_.now() < tries->second.pause_ends_at) ||
         !distances_.is_quick(voter);
}

bool LeaderHandover::is_good_successor(NodeId voter) const {
  if (avoids(voter) || !connected_.contains(voter) || !distances_.is_current(voter)) return false;
  const RaftStatus status = node_.status();
  return !status.transfer_target && !status.membership->is_joint() &&
         status.membership->is_voter(voter) && !status.membership->is_witness(voter);
}

void LeaderHandover::report_fitness(const Membership& members) {
  for (const Member& each : members.members)
    node_.report_fitness(each.id, reports_.health_of(each.id).works());
}

/// Node 1 has a full disk, and its messages do not reach node 2, which has the whole log. Node 2
/// would look best at every attempt: its host's beats arrive, and the quorum check that ends a
/// failed transfer forgets which voters have answered.
std::tuple<std::int64_t, bool, Index> LeaderHandover::rank(const ProgressStatus& voter) const {
  const auto failed = transfers_.find(voter.node);
  return {failed == transfers_.end() ? 0 : -failed->second.count,
          distances_.is_near(voter.node),
          voter.match};
}

std::optional<NodeId> LeaderHandover::best_successor(const Membership* after) const {
  const RaftStatus status = node_.status();
  const auto is_better = [this](const ProgressStatus& left, const ProgressStatus& right) {
    return std::pair(left.recently_active, rank(left)) >
           std::pair(right.recently_active, rank(right));
  };
  const ProgressStatus* best = nullptr;
  for (const ProgressStatus& progress : status.progress) {
    // The quorum check forgets who was heard of; whoever takes entries was there a moment ago.
    const bool is_there = progress.recently_active || progress.state == ProgressState::replicate;
    const bool may_lead =
        progress.node != status.id && is_there && status.membership->is_voter(progress.node);
    if ((after != nullptr && !after->is_voter(progress.node)) || progress.witness) continue;
    if (!reports_.health_of(progress.node).works()) continue;
    if (may_lead && (best == nullptr || is_better(progress, *best))) best = &progress;
  }
  return best == nullptr ? std::nullopt : std::optional(best->node);
}

std::optional<NodeId> LeaderHandover::successor_among(const std::set<NodeId>& writable) const {
  RaftStatus status = node_.status();
  const auto can_write = [&](NodeId member) { return writable.contains(member); };
  if (!core::is_quorum(*status.membership, can_write)) return std::nullopt;
  std::erase_if(status.progress, [&](const ProgressStatus& each) {
    return !status.membership->is_voter(each.node) || each.witness || !can_write(each.node) ||
           !reports_.health_of(each.node).has_state();
  });
  return best_of(status.progress);
}

std::optional<NodeId> LeaderHandover::best_of(const std::vector<ProgressStatus>& voters) const {
  const auto best = std::ranges::max_element(
      voters, {}, [this](const ProgressStatus& each) { return rank(each); });
  return best == voters.end() ? std::nullopt : std::optional(best->node);
}

void LeaderHandover::tick(const View& view, const Writes& writes) {
  const bool is_leader = node_.soft_state().role == Role::leader;
  if (!is_leader) {
    transfers_.clear();
    may_leave_at_ = 0;
  }
  if (is_leader && view.is_stopping) leave_before_stop();
  const bool leads = is_leader && view.takes_requests;
  if (leads && view.is_log_full && view.now % options_.raft.election_timeout_ticks == 0)
    leave_full_disk();
  if (is_unsound_) update_hold_back();
  if (leads && is_unsound_) leave_damage();
  watch_workers(view, writes);
  watch_quorum(writes);
  if (leads && (log_.is_late() || state_machine_.is_late())) {
    leave_stall(writes);
  } else {
    attempts_ = {};
  }
  if (leads && (view.has_witness || options_.is_hosted) && !view.is_log_full) {
    leave_slow_disk();
  } else {
    lag_ = {};
  }
}

void LeaderHandover::watch_workers(const View& view, const Writes& writes) {
  // A full log has rules of its own, which do not cover a commit index that cannot be synced.
  const bool log_has_work = view.is_log_full ? writes.is_syncing_change() : !writes.is_idle();
  // A wait begins only while a leader is known. At the start all nodes may be restoring their
  // state, and the runtime adds ticks to shorten the first election.
  const bool state_machine_has_work =
      view.is_applying && (node_.soft_state().leader || state_machine_.waited() > 0);
  for (const auto& report :
       {log_.tick(StallReport::Part::log, log_has_work),
        state_machine_.tick(StallReport::Part::state_machine, state_machine_has_work)}) {
    if (!report) continue;
    update_hold_back();
    ports_.own().observe_stall(*report);
    ports_.own().status_changed();
  }
}

std::vector<NodeId> LeaderHandover::working(std::vector<NodeId> members) const {
  std::erase_if(members, [this](NodeId each) { return !reports_.health_of(each).works(); });
  return members;
}

/// The disk of node 1 hangs, and its link to node 3 is cut. It sees no quorum that could elect a
/// successor, although nodes 2 and 3 are one.
void LeaderHandover::watch_quorum(const Writes& writes) {
  const std::uint32_t before = std::exchange(blocked_ticks_, 0);
  if (node_.soft_state().role != Role::leader || !reports_.knows_one_that_cannot_write()) return;
  // As in leave_stall(), the followers may have applied a change that this node is still syncing.
  RaftStatus status = node_.status();
  if (auto next = writes.membership_being_synced()) status.membership = std::move(next);
  const auto find = [&](NodeId voter) -> const ProgressStatus* {
    const auto member = std::ranges::find(status.progress, voter, &ProgressStatus::node);
    return member != status.progress.end() && is_responding(*member, connected_) ? &*member
                                                                                 : nullptr;
  };
  const auto can_write = [this](NodeId voter) { return !reports_.health_of(voter).cannot_write(); };
  // A link that drops only this leader's messages still counts as connected.
  const auto helps = [&](NodeId voter) {
    const ProgressStatus* member = find(voter);
    return (voter == status.id || (member != nullptr && member->recently_active)) &&
           can_write(voter);
  };
  if (core::is_quorum(*status.membership, helps)) return;
  may_have_successor_ = core::is_quorum(*status.membership, [&](NodeId voter) {
    return voter != status.id && (find(voter) == nullptr || can_write(voter));
  });
  blocked_ticks_ = std::min(before + 1, options_.raft.election_timeout_ticks);
  if (!is_blocked()) return;
  blocked_in_ = status.term;
  if (before == blocked_ticks_) return;
  ports_.own().observe_health({HealthReport::Kind::leader_blocked, {}, status.id});
}

bool LeaderHandover::is_blocked() const {
  return blocked_ticks_ == options_.raft.election_timeout_ticks;
}

/// A stop waits for the disk and the state machine, which may hang. Meanwhile the leader refuses
/// all proposals, and its heartbeats keep the others from electing another one.
void LeaderHandover::leave_before_stop() {
  if (node_.status().transfer_target) return;
  if (const auto target = best_successor()) transfer_to(*target);
}

/// When the others have committed all there is, and so what this node could not write, they can do
/// without it: one of them should lead. As long as too many are full for that, nobody could be
/// elected either.
void LeaderHandover::leave_full_disk() {
  const RaftStatus status = node_.status();
  const auto target = best_successor();
  if (!target || status.transfer_target) return;
  if (status.stable == status.last) {
    // A commit index or a compaction found no space, and no proposal will be accepted. An empty
    // entry shows whether the others can write. Hosts learn that from each other's notices.
    if (!options_.is_hosted) static_cast<void>(node_.propose({Proposal{}}));
    return;
  }
  if (status.commit < status.last && !can_elect_with_witness(status, connected_)) return;
  transfer_to(*target);
}

void LeaderHandover::set_unsound(bool is_unsound) {
  is_unsound_ = is_unsound;
  update_hold_back();
}

/// A damaged replica may have the only complete log. Without pre-votes, each vain campaign of
/// another voter would restart its delay, so it lets only the first election pass.
void LeaderHandover::update_hold_back() {
  node_.hold_back(is_stalled() || (is_unsound_ && node_.soft_state().leader));
}

void LeaderHandover::leave_damage() {
  RaftStatus status = node_.status();
  const auto successors = working(possible_successors(status, connected_, false));
  std::erase_if(status.progress, [&](const ProgressStatus& each) {
    return !std::ranges::contains(successors, each.node);
  });
  if (const auto best = best_of(status.progress)) leave_to(*best);
}

void LeaderHandover::leave_stall(const Writes& writes) {
  const std::uint64_t timeout = options_.raft.election_timeout_ticks;
  // Node 1 hangs while it syncs the removal of node 4, which is then shut down. Nodes 2 and 3 have
  // applied the removal, and are a quorum without node 1.
  RaftStatus status = node_.status();
  if (auto next = writes.membership_being_synced()) status.membership = std::move(next);
  const auto successors = working(possible_successors(status, connected_, log_.is_late()));
  // When all disks are slow alike, the others are ahead for a moment now and then.
  attempts_.electable_ticks = successors.empty() ? 0 : attempts_.electable_ticks + 1;
  if (attempts_.pause_ticks > 0) --attempts_.pause_ticks;
  if (!is_stalled() || status.transfer_target) return;
  if (attempts_.electable_ticks <= timeout / 2 || attempts_.pause_ticks > 0) return;
  for (const NodeId successor : successors) {
    if (!attempts_.tried.insert(successor).second) continue;
    if (log_.is_stalled()) return hand_over(successor, StallReport::Part::log, log_.waited());
    return hand_over(successor, StallReport::Part::state_machine, state_machine_.waited());
  }
  // All have declined, and proposals wait during each attempt.
  attempts_.tried.clear();
  attempts_.pause_ticks = 3 * timeout;
}

/// A witness gets only what the leader has synced, so the healthy site cannot commit without the
/// leader's disk, even if that is always slow. Without a witness, such a leader still refuses
/// commands whenever max_uncommitted_bytes wait for its own disk. The leader hands over when two
/// writes in a row have been on a follower's disk for an election timeout, but not on its own, or
/// when one has waited twice as long behind others. (W11)
void LeaderHandover::leave_slow_disk() {
  const std::uint32_t timeout = options_.raft.election_timeout_ticks;
  const RaftStatus status = node_.status();
  if (status.stable >= lag_.goal) {
    if (lag_.ticks > 0) lag_.was_slow = std::exchange(lag_.ticks, 0) >= timeout;
    for (const ProgressStatus& member : status.progress)
      lag_.goal = std::max(lag_.goal, member.match);
    if (status.stable >= lag_.goal) return;
  }
  // A disk that has finished nothing meanwhile may hang only once. leave_stall() deals with that.
  const bool is_second = ++lag_.ticks == timeout && lag_.was_slow;
  const bool has_queued = lag_.ticks == 2 * timeout && log_.waited() < lag_.ticks;
  if (!is_second && !has_queued) return;
  for (const NodeId successor : possible_successors(status, connected_, true)) {
    if (is_good_successor(successor)) return hand_over(successor, StallReport::Part::log, timeout);
  }
}

void LeaderHandover::hand_over(NodeId successor,
                               StallReport::Part part,
                               std::uint64_t waited_ticks) {
  ports_.own().observe_stall({part, StallReport::Stage::handing_over, waited_ticks, successor});
  transfer_to(successor);
}

}  // namespace raftkit::driver
