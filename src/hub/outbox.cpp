#include "hub/outbox.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace raftkit::hub {

namespace {

/// A group's share of one round, unless its next message is larger.
constexpr std::size_t kQuantumBytes = std::size_t{64} << 10;
constexpr std::size_t kCongestedWindows = 4;
constexpr std::size_t kMostWindowsPerGroup = 64;

std::size_t bulk_bytes(const Envelope& envelope) {
  std::size_t bytes = sizeof(Envelope);
  if (const auto* append = std::get_if<AppendRequest>(&envelope.message)) {
    for (const Entry& entry : append->entries)
      bytes += entry.size_bytes();
  } else if (const auto* request = std::get_if<ProposeRequest>(&envelope.message)) {
    for (const Proposal& proposal : request->proposals)
      bytes += proposal.payload.size() + Entry::kOverheadBytes;
  }
  return bytes;
}

}  // namespace

std::size_t& Outbox::room(NodeId host) {
  for (auto& [known, bytes] : rooms_) {
    if (known == host) return bytes;
  }
  // A single Node has only one group, which has no need to take turns.
  const std::size_t bytes = ports_.carries_groups(host)
                                ? window_bytes_ - std::min(window_bytes_, ports_.queued_bytes(host))
                                : static_cast<std::size_t>(-1);
  return rooms_.emplace_back(host, bytes).second;
}

void Outbox::serve(NodeId host, Backlog& backlog) {
  std::size_t& left = room(host);
  while (left > 0 && !backlog.groups.empty()) {
    auto at = backlog.groups.lower_bound(backlog.next);
    if (at == backlog.groups.end()) at = backlog.groups.begin();
    Queue& queue = at->second;
    std::size_t taken = 0;
    for (; taken < kQuantumBytes && !queue.envelopes.empty(); queue.envelopes.pop_front()) {
      taken += bulk_bytes(queue.envelopes.front());
      leaving_.push_back(std::move(queue.envelopes.front()));
    }
    queue.bytes -= taken;
    backlog.bytes -= taken;
    left -= std::min(left, taken);
    backlog.next = GroupId{at->first.value + 1};
    if (queue.envelopes.empty()) backlog.groups.erase(at);
  }
}

bool Outbox::passes(const Envelope& envelope) {
  if (message_class(envelope.message) == MessageClass::control) return true;
  std::size_t& left = room(envelope.to);
  if (left == 0 || backlogs_.contains(envelope.to)) return false;
  left -= std::min(left, bulk_bytes(envelope));
  return true;
}

bool Outbox::hold(Envelope envelope) {
  const std::size_t bytes = bulk_bytes(envelope);
  Backlog& backlog = backlogs_[envelope.to];
  Queue& queue = backlog.groups[envelope.group];
  if (queue.bytes > kMostWindowsPerGroup * window_bytes_) return false;
  queue.bytes += bytes;
  backlog.bytes += bytes;
  queue.envelopes.push_back(std::move(envelope));
  return true;
}

std::vector<Outbox::Overflow> Outbox::send(bool has_notices) {
  std::vector<Overflow> overflows;
  if (!has_notices && leaving_.empty() && backlogs_.empty()) return overflows;
  rooms_.clear();
  auto end = leaving_.begin();
  for (auto at = end; at != leaving_.end(); ++at) {
    if (passes(*at)) {
      if (at != end) *end = std::move(*at);
      ++end;
    } else if (const Overflow overflow{at->group, at->to}; !hold(std::move(*at))) {
      overflows.push_back(overflow);
    }
  }
  leaving_.erase(end, leaving_.end());
  for (auto& [host, backlog] : backlogs_)
    serve(host, backlog);
  std::erase_if(backlogs_, [](const auto& each) { return each.second.groups.empty(); });
  if (has_notices || !leaving_.empty()) ports_.send(leaving_);
  leaving_.clear();
  for (const auto& [host, backlog] : backlogs_)
    ports_.report_when_drained(host);
  return overflows;
}

void Outbox::drop(GroupId group) {
  for (auto& [host, backlog] : backlogs_) {
    const auto queue = backlog.groups.extract(group);
    if (!queue.empty()) backlog.bytes -= queue.mapped().bytes;
  }
}

bool Outbox::is_congested(NodeId host) const {
  const auto at = backlogs_.find(host);
  return at != backlogs_.end() && at->second.bytes >= kCongestedWindows * window_bytes_;
}

}  // namespace raftkit::hub
