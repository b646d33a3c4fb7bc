#include "driver/proposals.hpp"

#include <algorithm>
#include <iterator>

#include "base/session_use.hpp"
#include "driver/erase.hpp"
#include "driver/requests/peer_urls.hpp"

namespace raftkit::driver {

namespace {

/// Whether the core would say the same again.
bool is_final(const Error& error) {
  return error == Errc::invalid_argument || error == Errc::command_too_large ||
         error == Errc::already_exists;
}

/// What it counts for in a message.
std::size_t size_of(const Proposal& proposal) {
  return proposal.payload.size() + Entry::kOverheadBytes;
}

}  // namespace

void Proposals::add(Proposal proposal, ProposeHandler handler, const ProposalTerms& terms) {
  const std::size_t bytes = proposal.payload.size() + kMemoryBytes;
  const bool is_command = proposal.type == EntryType::normal;
  const std::size_t taken = is_command ? command_bytes_ : pending_bytes_ - command_bytes_;
  if (taken > 0 && taken + bytes > limits_.pending_bytes) {
    refuse(std::move(handler), Errc::overloaded);
    return;
  }
  ++pending_;
  pending_bytes_ += bytes;
  if (is_command) command_bytes_ += bytes;
  enqueue({std::move(proposal),
           {std::move(handler),
            bytes,
            now_ + limits_.timeout_ticks,
            now_ + terms.patience_ticks,
            is_command},
           terms});
}

void Proposals::enqueue(Queued queued) {
  if (queued.terms.version > level_) return above_level_.push_back(std::move(queued));
  if (const auto term = queued.terms.only_in)
    oldest_only_in_ = std::min(*term, oldest_only_in_.value_or(*term));
  queue_.push_back(std::move(queued));
}

void Proposals::set_level(std::uint32_t level) {
  if (std::exchange(level_, level) == level) return;
  for (Queued& queued : std::exchange(above_level_, {}))
    enqueue(std::move(queued));
}

void Proposals::refuse_above_level(Errc reason) {
  for (Queued& queued : std::exchange(above_level_, {}))
    answer(queued.waiter, reason);
}

void Proposals::refuse(ProposeHandler handler, error_code code) {
  ++failed_;
  handler(code, {});
}

/// A leader queues proposals while it transfers leadership or has too much uncommitted. Without
/// this it would forward them to its successor, or append them when it is elected again.
void Proposals::refuse_other_terms(const RawNode& node) {
  if (!oldest_only_in_) return;
  std::optional<Term> leads_in;
  if (node.soft_state().role == Role::leader) leads_in = node.term();
  if (oldest_only_in_ == leads_in) return;
  oldest_only_in_ = leads_in;
  for (Queued& queued : queue_) {
    if (queued.terms.only_in && queued.terms.only_in != leads_in)
      answer(queued.waiter, Errc::not_leader);
  }
  std::erase_if(queue_, [](const Queued& queued) { return !queued.waiter.handler; });
}

std::vector<Proposals::Queued> Proposals::take_batch(bool is_leader) {
  std::vector<Queued> batch;
  std::size_t bytes = 0;
  while (!queue_.empty()) {
    if (is_leader && stamp_) stamp_(queue_.front().proposal);
    bytes += size_of(queue_.front().proposal);
    // What is about members travels alone, so that nothing else is refused with it.
    const bool is_change = queue_.front().proposal.type != EntryType::normal;
    if (!batch.empty() && (is_change || bytes > std::min(limits_.batch_bytes, payload_limit_)))
      break;
    Queued& next = queue_.front();
    if (!fits(next.proposal.payload)) {
      answer(next.waiter, Errc::command_too_large);
      bytes = 0;
    } else if (next.terms.call == nullptr || next.terms.call->begin()) {
      batch.push_back(std::move(next));
    } else {
      answer(next.waiter, Errc::proposal_dropped);
    }
    queue_.pop_front();
    if (is_change) break;
  }
  return batch;
}

void Proposals::put_back(std::vector<Queued> batch) {
  std::erase_if(batch, [](const Queued& queued) { return !queued.waiter.handler; });
  for (const Queued& queued : batch) {
    if (queued.terms.call != nullptr) queued.terms.call->take_back();
  }
  queue_.insert(
      queue_.begin(), std::make_move_iterator(batch.begin()), std::make_move_iterator(batch.end()));
}

void Proposals::place(EntryId first, std::vector<Queued> batch) {
  Index index = first.index;
  for (Queued& queued : batch) {
    const bool is_waiting = static_cast<bool>(queued.waiter.handler);  // else its time was up
    if (is_waiting && index <= settled_) {
      // The leader's answer came after the entry itself: committed, most likely, but the result is
      // gone.
      answer(queued.waiter, Errc::commit_unknown);
    } else if (first.term < applied_term_) {
      answer(queued.waiter, Errc::proposal_dropped);
    } else if (is_waiting) {
      queued.waiter.is_placed = true;
      placed_bytes_ += queued.waiter.bytes;
      placed_.emplace_hint(placed_.end(), index, Placed{first.term, std::move(queued.waiter)});
    }
    ++index;
  }
}

void Proposals::answer(Waiter& waiter, error_code code, Proposed proposed) {
  if (!waiter.handler) return;
  --pending_;
  pending_bytes_ -= waiter.bytes;
  if (waiter.is_command) command_bytes_ -= waiter.bytes;
  if (waiter.is_placed) placed_bytes_ -= waiter.bytes;
  if (waiter.bars_others) is_barred_ = false;
  if (code) ++failed_;
  waiter.handler(code, std::move(proposed));
}

void Proposals::submit(RawNode& node, const std::set<NodeId>& connected) {
  if (queue_.empty()) return;
  refuse_other_terms(node);
  const auto [leader, role] = node.soft_state();
  if (!leader) return;
  const bool is_forwarding = role != Role::leader;
  if (is_forwarding && (now_ < refused_until_ || !connected.contains(*leader))) return;
  while (!queue_.empty()) {
    if (is_forwarding && (is_barred_ || forwarded_bytes_ >= kMaxForwardedBytes)) return;
    std::vector<Queued> batch = take_batch(!is_forwarding);
    if (batch.empty()) return;
    SmallVector<Proposal, 1> proposals;
    proposals.reserve(batch.size());
    for (const Queued& queued : batch)
      proposals.push_back(queued.proposal);
    const ForwardTag tag{limits_.incarnation, next_sequence_};
    // While a change was queued, another one may have taken its address.
    const bool is_outdated =
        !is_forwarding && proposals[0].type == EntryType::membership &&
        is_overtaken_change(*node.status().membership, proposals, limits_.may_share_urls);
    const auto outcome =
        is_outdated ? Errc::already_exists : node.propose(std::move(proposals), tag);
    if (!outcome && is_final(outcome.error())) {
      for (Queued& queued : batch)
        answer(queued.waiter, outcome.error().code());
      continue;
    }
    if (!outcome) {
      put_back(std::move(batch));  // the core took nothing: it can be offered again
      return;
    }
    if (outcome->first) {
      place(*outcome->first, std::move(batch));
    } else {
      std::size_t bytes = 0;
      for (const Queued& queued : batch)
        bytes += size_of(queued.proposal);
      forwarded_bytes_ += bytes;
      is_barred_ = batch.front().waiter.bars_others = batch.front().terms.is_barrier;
      forwarded_.emplace(next_sequence_++, Forwarded{*leader, std::move(batch), bytes});
    }
  }
}

bool Proposals::is_new(NodeId from, const ForwardTag& tag) {
  ForwardTag& newest = last_taken_[from];
  if (newest.incarnation == tag.incarnation && newest.sequence >= tag.sequence) return false;
  newest = tag;
  return true;
}

void Proposals::on_response(const ProposeResponse& response) {
  if (response.tag.incarnation != limits_.incarnation) return;
  auto node = forwarded_.extract(response.tag.sequence);
  if (node.empty()) return;
  forwarded_bytes_ -= node.mapped().bytes;
  if (response.first) {
    pause_ = 1;
    place(*response.first, std::move(node.mapped().batch));
  } else {
    // Refused, so that it certainly was not appended. A change of the membership may be one that
    // the leader will never take.
    auto& batch = node.mapped().batch;
    if (batch.front().proposal.type == EntryType::membership) {
      for (Queued& queued : batch)
        answer(queued.waiter, Errc::proposal_dropped);
      return;
    }
    // Whatever the reason is, it will not be over within a round trip: offered again at once, the
    // batch would go to and fro without end.
    put_back(std::move(batch));
    if (now_ < refused_until_) return;
    refused_until_ = now_ + pause_;
    pause_ = std::min(2 * pause_, kLongestPause);
  }
}

void Proposals::on_leader_changed(std::optional<NodeId> leader) {
  refused_until_ = 0;
  pause_ = 1;
  for (auto& [sequence, forwarded] : forwarded_) {
    if (leader.value_or(forwarded.leader) == forwarded.leader) continue;
    for (Queued& queued : forwarded.batch) {
      if (queued.terms.is_repeatable) answer(queued.waiter, Errc::commit_unknown);
    }
  }
}

void Proposals::on_disconnected(NodeId leader) {
  for (auto at = forwarded_.begin(); at != forwarded_.end();) {
    if (at->second.leader != leader) {
      ++at;
      continue;
    }
    for (Queued& queued : at->second.batch)
      answer(queued.waiter, Errc::commit_unknown);
    forwarded_bytes_ -= at->second.bytes;
    at = forwarded_.erase(at);
  }
}

void Proposals::on_applied(const ApplyBatch& batch) {
  settled_ = std::max(settled_, batch.last.index);
  auto result_of = [&, next = std::size_t{0}](EntryId id) mutable -> std::optional<Bytes> {
    while (next < batch.commands.size() && batch.commands[next].id.index < id.index)
      ++next;
    if (next < batch.commands.size() && batch.commands[next].id == id) return batch.results[next];
    const bool is_own = std::ranges::contains(batch.own, id);
    return is_own ? std::optional<Bytes>(Bytes{}) : std::nullopt;
  };
  while (!placed_.empty() && placed_.begin()->first <= batch.last.index) {
    auto placed = placed_.extract(placed_.begin());
    const Index index = placed.key();
    auto result = result_of({placed.mapped().term, index});
    if (result && result->data() == base::skipped_result().data()) {
      answer(placed.mapped().waiter, Errc::malformed);
    } else if (result) {
      answer(placed.mapped().waiter, {}, Proposed{index, *std::move(result)});
    } else {
      // Another leader's entry was committed in this place, so ours never can be.
      answer(placed.mapped().waiter, Errc::proposal_dropped);
    }
  }
  // In an idle group, the new leader's log would never reach the places of its predecessor's.
  if (std::exchange(applied_term_, batch.last.term) == batch.last.term) return;
  erase_over(placed_, [this](auto& item) {
    if (item.second.term >= applied_term_) return false;
    answer(item.second.waiter, Errc::proposal_dropped);
    return true;
  });
}

void Proposals::on_skipped(Index to) {
  settled_ = std::max(settled_, to);
  while (!placed_.empty() && placed_.begin()->first <= to) {
    auto placed = placed_.extract(placed_.begin());
    answer(placed.mapped().waiter, Errc::commit_unknown);
  }
}

void Proposals::tick(bool has_leader) {
  ++now_;
  const auto expire = [&](Queued& queued) {
    const bool is_abandoned = queued.terms.call != nullptr && queued.terms.call->has_ended();
    if (queued.waiter.deadline > now_ && !is_abandoned) return false;
    answer(queued.waiter, has_leader ? Errc::proposal_dropped : Errc::no_leader);
    return true;
  };
  erase_over(queue_, expire);
  erase_over(above_level_, expire);
  erase_over(forwarded_, [&](auto& item) {
    // Those answered keep their place: the leader's answer counts from the first of the batch.
    // The batch may also be lost, so it gets only the time that a thin link needs for it.
    const std::uint64_t travel = item.second.bytes / kThinLinkBytesPerTick;
    bool is_over = true;
    for (Queued& queued : item.second.batch) {
      const Waiter& waiter = queued.waiter;
      if (now_ >=
          std::max(waiter.deadline, std::min(waiter.deadline + travel, waiter.patient_until)))
        answer(queued.waiter, Errc::commit_unknown);
      if (queued.waiter.handler) is_over = false;
    }
    if (is_over) forwarded_bytes_ -= item.second.bytes;
    return is_over;
  });
  erase_over(placed_, [&](auto& item) {
    const Waiter& waiter = item.second.waiter;
    if (now_ < std::max(waiter.deadline, waiter.patient_until)) return false;
    answer(item.second.waiter, Errc::commit_unknown);
    return true;
  });
}

bool Proposals::has_commands_under_way(bool has_leader) const {
  const auto is_command = [](const auto& each) { return each.waiter.is_command; };
  return (has_leader && std::ranges::any_of(queue_, is_command)) ||
         std::ranges::any_of(placed_, [&](const auto& each) { return is_command(each.second); }) ||
         std::ranges::any_of(
             forwarded_, [&](const auto& each) { return is_command(each.second.batch.front()); });
}

void Proposals::refuse_queued(Errc reason) {
  refuse_above_level(reason);
  for (Queued& item : std::exchange(queue_, {}))
    answer(item.waiter, reason);
}

void Proposals::fail_all(Errc queued) {
  refuse_queued(queued);
  forwarded_bytes_ = 0;
  for (auto& [sequence, forwarded] : std::exchange(forwarded_, {})) {
    for (Queued& item : forwarded.batch)
      answer(item.waiter, Errc::commit_unknown);
  }
  for (auto& [index, placed] : std::exchange(placed_, {}))
    answer(placed.waiter, Errc::commit_unknown);
}

}  // namespace raftkit::driver
