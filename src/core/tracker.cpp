#include "core/tracker.hpp"

#include <algorithm>

#include "base/assert.hpp"

namespace raftkit::core {

namespace {

bool before(const Progress& progress, NodeId node) {
  return progress.node() < node;
}

}  // namespace

Tracker::Tracker(MembershipPtr membership, Index next, Inflights::Limits limits)
    : membership_(std::move(membership)), limits_(limits) {
  for (const NodeId node : membership_->all()) {
    all_.emplace_back(Progress::Start{node, next, membership_->is_learner(node), limits_});
  }
  mark_witnesses();
}

void Tracker::update(MembershipPtr membership, Index next, std::span<const NodeId> renewed) {
  membership_ = std::move(membership);
  std::erase_if(all_, [&](const Progress& progress) {
    return !membership_->contains(progress.node()) ||
           std::ranges::contains(renewed, progress.node());
  });
  for (const NodeId node : membership_->all()) {
    if (Progress* known = find(node)) {
      known->set_learner(membership_->is_learner(node));
      // A converted member was silent until now, so it is treated like the newcomers below.
      if (!known->is_witness() && membership_->is_witness(node)) known->set_recently_active(true);
      continue;
    }
    const auto place = std::lower_bound(all_.begin(), all_.end(), node, before);
    const auto added = all_.insert(
        place, Progress(Progress::Start{node, next, membership_->is_learner(node), limits_}));
    // Otherwise a leader whose quorum just grew would step down at the next check.
    added->set_recently_active(true);
  }
  mark_witnesses();
}

void Tracker::mark_witnesses() {
  has_witness_ = membership_->has_witness();
  for (Progress& progress : all_)
    progress.set_witness(has_witness_ && membership_->is_witness(progress.node()));
}

const Progress& Tracker::at(NodeId node) const {
  const Progress* found = find(node);
  RAFTKIT_ASSERT(found != nullptr, "INV-TRACKER-COMPLETE", node);
  return *found;
}

Index Tracker::quorum_match() const {
  return Index{
      reached_by_quorum(*membership_, [&](NodeId node) { return at(node).match().value; })};
}

std::uint64_t Tracker::quorum_read_round(NodeId self) const {
  return reached_by_quorum(*membership_, [&](NodeId node) {
    return node == self ? kNoLimit : at(node).acked_read_round;
  });
}

bool Tracker::is_quorum(NodeId one, NodeId other) const {
  const auto outcome = quorum_vote(
      *membership_, [&](NodeId node) { return std::optional<bool>(node == one || node == other); });
  return outcome == VoteOutcome::won;
}

bool Tracker::take_quorum_active(NodeId self) {
  const auto outcome = quorum_vote(*membership_, [&](NodeId node) {
    return std::optional<bool>(node == self || at(node).recently_active());
  });
  for (Progress& progress : all_) {
    if (progress.node() != self) progress.set_recently_active(false);
  }
  return outcome == VoteOutcome::won;
}

Index Tracker::quorum_match_with(std::uint64_t of_witnesses) const {
  return Index{reached_by_quorum(*membership_, [&](NodeId node) {
    const Progress& voter = at(node);
    return voter.is_witness() ? of_witnesses : voter.match().value;
  })};
}

Index Tracker::data_quorum_match() const {
  return quorum_match_with(0);
}

Index Tracker::match_if_witnesses_follow() const {
  return quorum_match_with(kNoLimit);
}

Index Tracker::best_data_match(const Membership& membership) const {
  Index best;
  for (const Progress& progress : all_) {
    if (membership.is_voter(progress.node()) && !membership.is_witness(progress.node()))
      best = std::max(best, progress.match());
  }
  return best;
}

bool Tracker::hears_quorum(NodeId self, std::uint32_t ticks) const {
  return core::is_quorum(
      *membership_, [&](NodeId node) { return node == self || at(node).silent_ticks < ticks; });
}

bool Tracker::hears_data_quorum(NodeId self, std::uint32_t ticks) const {
  return core::is_quorum(*membership_, [&](NodeId node) {
    return node == self || (!at(node).is_witness() && at(node).silent_ticks < ticks);
  });
}

}  // namespace raftkit::core
