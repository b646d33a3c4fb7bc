#include "driver/reports/payload_limits.hpp"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "driver/log/log_retention.hpp"
#include "driver/reports/report_exchange.hpp"

namespace raftkit::driver {

std::size_t PayloadLimits::limit_of(NodeId member) const {
  const ReportExchange::Known* known = reports_.find(member);
  const Member* published = state_.membership()->find(member);
  std::uint64_t limit = published == nullptr ? 0 : published->settings.max_payload_bytes;
  if (known != nullptr && known->max_payload_bytes > 0) limit = known->max_payload_bytes;
  if (member == state_.options().self.id) limit = state_.options().self.settings.max_payload_bytes;
  return limit == 0 ? std::numeric_limits<std::size_t>::max() : limit;
}

void PayloadLimits::review() {
  const std::size_t own = limit_of(state_.options().self.id);
  std::size_t for_commands = own;
  are_unequal_ = false;
  for (const Member& member : state_.membership()->members) {
    const std::size_t limit = limit_of(member.id);
    are_unequal_ = are_unequal_ || limit < own;
    if (!member.is_witness) for_commands = std::min(for_commands, limit);
  }
  proposals_.set_payload_limit(for_commands);
}

void PayloadLimits::send(Envelope envelope) {
  auto& rest = std::get<AppendRequest>(envelope.message);
  const std::size_t limit = std::min(limit_of(envelope.to), limit_of(envelope.from));
  EntryList entries = std::exchange(rest.entries, {});
  std::size_t bytes = 0;
  for (Entry& entry : entries) {
    if (entry.payload.size() > limit) {
      bypass_log(envelope.to, entry);
      if (rest.entries.empty()) return;
      break;
    }
    bytes += entry.size_bytes();
    if (bytes > limit && !rest.entries.empty()) {
      Envelope part = envelope;
      outgoing_.add(std::move(part));
      rest.previous = rest.entries.back().id;
      rest.entries.clear();
      bytes = entry.size_bytes();
    }
    rest.entries.push_back(std::move(entry));
  }
  outgoing_.add(std::move(envelope));
}

/// Node 3 was down while a large command was committed, and returns with a lower limit.
void PayloadLimits::bypass_log(NodeId follower, const Entry& entry) {
  if (state_.now() < next_bypass_) return;
  next_bypass_ = state_.now() + state_.options().raft.election_timeout_ticks;
  if (entry.id.index <= state_.dispatched().last.index) retention_.bypass(follower, entry.id.index);
  if (std::exchange(reported_, entry.id.index) == entry.id.index) return;
  ports_.own().observe_health(
      {HealthReport::Kind::entry_too_large,
       "entry " + to_string(entry.id.index) + " has " + std::to_string(entry.payload.size()) +
           " bytes; the follower's limit is " + std::to_string(limit_of(follower)) +
           ", and the leader's " + std::to_string(limit_of(state_.options().self.id)),
       follower});
}

}  // namespace raftkit::driver
