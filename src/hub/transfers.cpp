#include "hub/transfers.hpp"

#include <algorithm>
#include <utility>

#include "driver/erase.hpp"

namespace raftkit::hub {

// --- snapshots

void SnapshotSlots::add(const Wish& wish) {
  Queues& queues = waiting_[wish.host];
  (wish.is_for_voter ? queues.voters : queues.learners).push_back({wish, next_number_++});
}

std::optional<SnapshotSlots::Wish> SnapshotSlots::take_next(
    const std::function<bool(NodeId)>& admits) {
  if (slots_.size() >= options_.max_snapshots) return std::nullopt;
  const auto order = [](const std::list<Waiting>& queue) {
    return std::pair(!queue.front().wish.is_for_voter, queue.front().number);
  };
  std::list<Waiting>* first = nullptr;
  for (auto& [host, queues] : waiting_) {
    if (admits && !admits(host)) continue;
    auto& queue = queues.voters.empty() ? queues.learners : queues.voters;
    if (!slots_.contains(host) && (first == nullptr || order(queue) < order(*first)))
      first = &queue;
  }
  if (first == nullptr) return std::nullopt;
  const Wish wish = first->front().wish;
  first->pop_front();
  if (const Queues& left = waiting_.at(wish.host); left.voters.empty() && left.learners.empty())
    waiting_.erase(wish.host);
  slots_.emplace(wish.host, Slot{wish});
  return wish;
}

bool SnapshotSlots::needs_place_at(NodeId host) const {
  const auto at = slots_.find(host);
  if (at == slots_.end()) return waiting_.contains(host) && slots_.size() < options_.max_snapshots;
  // Both stages run the embedder's code, which may never return.
  constexpr std::uint64_t capture_timeouts = 10;
  constexpr std::uint64_t transfer_timeouts = 300;
  const Slot& slot = at->second;
  return slot.ticks <=
         (slot.has_begun ? transfer_timeouts : capture_timeouts) * options_.election_timeout_ticks;
}

bool SnapshotSlots::begin(GroupId group, NodeId host) {
  const auto at = slots_.find(host);
  if (at == slots_.end() || at->second.wish.group != group) return false;
  if (at->second.ticks <= options_.election_timeout_ticks) doublings_ = 0;
  return !std::exchange(at->second.has_begun, true);
}

bool SnapshotSlots::is_wanted(NodeId host) const {
  return std::any_of(waiting_.begin(), waiting_.end(), [&](const auto& each) {
    return each.first == host || !slots_.contains(each.first);
  });
}

std::optional<SnapshotSlots::Wish> SnapshotSlots::end(NodeId host) {
  const auto slot = slots_.extract(host);
  if (slot.empty() || slot.mapped().is_orphan) return std::nullopt;
  return slot.mapped().wish;
}

std::vector<SnapshotSlots::Wish> SnapshotSlots::tick() {
  constexpr std::uint32_t most_doublings = 6;
  const std::uint64_t limit = (std::uint64_t{2} * options_.election_timeout_ticks) << doublings_;
  std::vector<Wish> expired;
  driver::erase_over(slots_, [&](auto& each) {
    Slot& slot = each.second;
    const bool is_late = ++slot.ticks > limit;
    if (slot.has_begun || !is_late || !is_wanted(each.first)) return false;
    doublings_ = std::min(doublings_ + 1, most_doublings);
    expired.push_back(slot.wish);
    return true;
  });
  return expired;
}

void SnapshotSlots::drop(GroupId group) {
  driver::erase_over(waiting_, [group](auto& each) {
    const auto is_its = [group](const Waiting& waiting) { return waiting.wish.group == group; };
    each.second.voters.remove_if(is_its);
    each.second.learners.remove_if(is_its);
    return each.second.voters.empty() && each.second.learners.empty();
  });
  driver::erase_over(slots_, [group](auto& each) {
    Slot& slot = each.second;
    if (slot.wish.group != group) return false;
    slot.is_orphan = true;
    return !slot.has_begun;
  });
}

// --- entries

std::optional<FetchQueue::Wish> FetchQueue::take_next(const Outbox& outbox) {
  if (waiting_.empty() || running_ >= kMostRunning) return std::nullopt;
  auto at = waiting_.upper_bound(last_host_);
  for (std::size_t tried = 0; tried < waiting_.size(); ++tried, ++at) {
    if (at == waiting_.end()) at = waiting_.begin();
    if (outbox.is_congested(at->first)) continue;
    const Wish wish = at->second.front();
    at->second.pop_front();
    last_host_ = at->first;
    if (at->second.empty()) waiting_.erase(at);
    ++running_;
    return wish;
  }
  return std::nullopt;
}

void FetchQueue::drop(GroupId group) {
  driver::erase_over(waiting_, [group](auto& each) {
    each.second.remove_if([group](const Wish& wish) { return wish.group == group; });
    return each.second.empty();
  });
}

}  // namespace raftkit::hub
