#include "driver/stalls.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/quorum.hpp"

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
  const auto outcome = core::quorum_vote(
      *status.membership, [&](NodeId voter) { return std::optional(electors.contains(voter)); });
  if (outcome != core::VoteOutcome::won) return {};
  std::stable_sort(fit.begin(), fit.end(), [](const auto& left, const auto& right) {
    return left.match > right.match;
  });
  std::vector<NodeId> successors;
  successors.reserve(fit.size());
  for (const ProgressStatus& member : fit)
    successors.push_back(member.node);
  return successors;
}

}  // namespace

std::optional<StallReport> StallWatch::tick(StallReport::Part part, bool has_work) {
  const std::uint64_t before = waited_;
  if (std::exchange(has_progressed_, false)) {
    recent_wait_ = std::max(waited_, recent_wait_ * 7 / 8);
    waited_ = 0;
  }
  if (!has_work && recent_wait_ > 0) --recent_wait_;
  waited_ = has_work ? waited_ + 1 : 0;
  const bool is_stalled = waited_ > std::clamp(4 * recent_wait_, timeout_, 5 * timeout_);
  if (is_stalled == std::exchange(is_stalled_, is_stalled)) return std::nullopt;
  return StallReport{
      part, is_stalled ? StallReport::Stage::began : StallReport::Stage::ended, before};
}

std::optional<NodeId> Succession::tick(const RaftStatus& status,
                                       const std::set<NodeId>& connected,
                                       const StallWatch& log,
                                       const StallWatch& state_machine) {
  const auto successors = possible_successors(status, connected, log.is_late());
  // When all disks are slow alike, the others are ahead for a moment now and then.
  electable_ticks_ = successors.empty() ? 0 : electable_ticks_ + 1;
  if (pause_ticks_ > 0) --pause_ticks_;
  if (!log.is_stalled() && !state_machine.is_stalled()) return std::nullopt;
  if (electable_ticks_ <= election_timeout_ / 2 || pause_ticks_ > 0 || status.transfer_target)
    return std::nullopt;
  for (const NodeId successor : successors) {
    if (tried_.insert(successor).second) return successor;
  }
  // All have declined, and proposals wait during each attempt.
  tried_.clear();
  pause_ticks_ = 3 * election_timeout_;
  return std::nullopt;
}

void Succession::reset() {
  electable_ticks_ = 0;
  pause_ticks_ = 0;
  tried_.clear();
}

std::optional<NodeId> SlowLeaderWatch::tick(const RaftStatus& status,
                                            const std::set<NodeId>& connected,
                                            std::uint32_t election_timeout_ticks) {
  if (status.stable >= goal_) {
    if (waited_ > 0) was_slow_ = std::exchange(waited_, 0) >= election_timeout_ticks;
    for (const ProgressStatus& member : status.progress)
      goal_ = std::max(goal_, member.match);
    if (status.stable >= goal_) return std::nullopt;
  }
  if (++waited_ != election_timeout_ticks || !was_slow_ || status.transfer_target)
    return std::nullopt;
  const auto successors = possible_successors(status, connected, true);
  return successors.empty() ? std::nullopt : std::optional(successors.front());
}

}  // namespace raftkit::driver
